"""What the files of a manifest mean, and how their mistakes are reported."""

import re

import pytest
import yaml

from kcli.errors import ConfigurationError
from kcli.manifests import kinds, render, yaml_nodes
from kcli.manifests.model import CUT_VALUE, Resource, Severity
from kcli.manifests.notation import acl_sentences
from tests.support.sample_data.manifest_texts import SCHEMA, read
from tests.unit.kcli.commands.manifest.conftest import SCHEMAS


def topic(fields):
    manifest = read(f"topics:\n  t: {fields}")
    assert manifest.problems == ()
    return manifest.resources["topics", "t"]


@pytest.mark.parametrize(
    ("written", "exact"),
    [
        ("retention.ms: 7d", {"retention.ms": "604800000"}),
        ("retention.ms: 1h 30m", {"retention.ms": "5400000"}),
        ("cleanup.policy: [delete, compact]", {"cleanup.policy": "compact,delete"}),
        ("retention.ms: 1.5s", {"retention.ms": "1500"}),
        ("retention.ms: forever", {"retention.ms": "-1"}),
        ("retention.ms: 010", {"retention.ms": "10"}),
        ("segment.bytes: 1GiB", {"segment.bytes": "1073741824"}),
        ("retention.bytes: 1.5GB", {"retention.bytes": "1500000000"}),
        ("min.cleanable.dirty.ratio: .50", {"min.cleanable.dirty.ratio": "0.5"}),
        ("preallocate: TRUE", {"preallocate": "true"}),
        ("cleanup.policy: [compact, delete]", {"cleanup.policy": "compact,delete"}),
        ("cleanup.policy: 'compact, delete'", {"cleanup.policy": "compact,delete"}),
        ("replication.factor: 3, num.partitions: '2'", {"replicas": "3", "partitions": "2"}),
    ],
)
def test_topic_config_values_with_units_are_converted_to_canonical_form(written, exact):
    assert topic(f"{{{written}}}") == exact


@pytest.mark.parametrize(
    ("sentence", "parts"),
    [
        ("read orders", ("TOPIC", "orders", "LITERAL", "*", "READ", "ALLOW")),
        ("DescribeConfigs Topic orders.*", ("TOPIC", "orders.", "PREFIXED", "*", "DESCRIBE_CONFIGS", "ALLOW")),
        ("all *", ("TOPIC", "*", "LITERAL", "*", "ALL", "ALLOW")),
        ("group billing-*", ("GROUP", "billing-", "PREFIXED", "*", "READ", "ALLOW")),
        ("transactional-id shop", ("TRANSACTIONAL_ID", "shop", "LITERAL", "*", "WRITE", "ALLOW")),
        ("deny alter cluster from 10.0.0.7", ("CLUSTER", "kafka-cluster", "LITERAL", "10.0.0.7", "ALTER", "DENY")),
        ("read topic cluster", ("TOPIC", "cluster", "LITERAL", "*", "READ", "ALLOW")),
        ("read from", ("TOPIC", "from", "LITERAL", "*", "READ", "ALLOW")),
        ('group "a b"*', ("GROUP", "a b", "PREFIXED", "*", "READ", "ALLOW")),
        ('group "a*"', ("GROUP", "a*", "LITERAL", "*", "READ", "ALLOW")),
    ],
)
def test_acl_shorthand_string_is_parsed_into_an_acl(sentence, parts):
    ((pattern, entry),) = acl_sentences.parse("User:ann", sentence)
    assert (*pattern, *entry[1:]) == parts


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("topic: {}", "line 1: topic: unknown key. Did you mean topics?"),
        ("topics: [a, b]", "line 1: topics: expected a mapping"),
        ("topics:\n  a b: {}", "line 2: topics.a b: a topic name may contain up to 249"),
        ("topics:\n  __consumer_offsets: {}", "are internal"),
        ("topics:\n  a:\n    replicas: 0", "line 3: topics.a.replicas: expected an integer from 1 to 32767"),
        ("topics:\n  a: {retention.ms: 7x}", "topics.a.retention.ms: '7x' is not a duration"),
        ("topics:\n  a: {retention.ms: -5}", "topics.a.retention.ms: Invalid value -5 for configuration"),
        ("topics:\n  a: {retention.ms:7d}", "topics.a.retention.ms:7d: a space is missing after the colon"),
        ("topics:\n  a: {partition: 3}", "Apache Kafka has no such config. Did you mean partitions?"),
        ("topics:\n  a: {config: {retention.ms: 1}}", "topics.a.config: expected a single value"),
        ("topics:\n  a: {replicas: 1, replication.factor: 2}", "already specified on line 2"),
        ("topics:\n  a: {replicas: '${N}'}", "topics.a.replicas: the variable N is not set"),
        ("manages: {topics: ['${EMPTY}*']}", "manages.topics: the variable EMPTY is empty"),
        ("manages: {topics: ['a|b']}", "'a|b' cannot match any topic"),
        ("manages: {topics: [a*]}\ntopics: {b: {}}", "line 2: topics.b: b is outside the scope of this file"),
        ("manages: {topics: [a*]}\nacls: {ann: [read a]}", "Add it to manages.users."),
        (
            "acls:\n  ann:\n    - read a\n    - raed b",
            "line 4: acls.ann: 'raed' is not an operation. Did you mean read?",
        ),
        ("acls: {ann: [read a*b]}", "* must be at the end"),
        ("acls: {ann: [read group]}", "has no resource name"),
        ("acls: {ann: [read a from example.org]}", "warning: acls.ann: 'read a from example.org' has no effect"),
        ("quotas: {ann: {connections: 5}}", "unknown quota. Valid quotas: consumer, mutations, producer, requests."),
        ("quotas: {ip=1 user=a: {}}", "expected a user name, client-id=NAME"),
        ("brokers: {default: {log.retention.mss: 1}}", "Did you mean log.retention.ms?"),
        ("brokers: {1: {ssl.key.password: x}}", "brokers do not report sensitive configs"),
        (
            "require: {replicas: '>= 3'}\ntopics:\n  a: {replicas: 2}",
            "the value is 2, but 1.yaml, line 1 requires >= 3",
        ),
        ("require: {replicas: '>= 3'}\ntopics:\n  a:", "line 3: topics.a.replicas: the value is not set"),
        ("require: {retention.ms: <= 30d}\ntopics: {a: {retention.ms: -1}}", "the value is forever"),
        ("require: {name: team.*}\ntopics: {team.a: {}, b: {}}", "topics.b.name: the value is b"),
    ],
)
def test_manifest_mistake_is_reported_with_its_file_line_and_path(text, message):
    (line,) = render.problems(read(text, EMPTY="").problems)
    assert line.startswith("1.yaml, line ")
    assert message in line


@pytest.mark.parametrize(
    "user",
    ["{scram-sha-512: sesame}", "{sesame}", "sesame", "{scram-sha-512: [sesame]}", "{scram-sha-512: {sesame: 1}}"],
)
def test_manifest_error_messages_never_contain_a_password(user):
    lines = render.problems(read(f"users: {{ann: {user}}}").problems)
    assert lines
    assert "sesame" not in "".join(lines).lower()


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("topics:\n  a: {}\n  a: {}", "line 3: duplicate key a"),
        ("topics:\n  a: {retention.ms: 1,000,000}", "line 2: duplicate key 000: inside braces, a comma ends the value"),
        ("users: {a: {scram-sha-512: @/run/a}}", "line 1: invalid YAML"),
        ("manages:\n  topics:\n    - !old", "line 3: a value that begins with ! needs quotes"),
        ("a: " + "[" * 60, "nested too deeply"),
        ("a: " + "[" * 5000, "nested too deeply|exceeded maximum nesting depth"),  # the latter is PyYAML 6.0.5's limit
        ("a: &a [*a]", "an alias has no anchor"),
        ("\n".join(["a0: &a0 x", *(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}, *a{n}]" for n in range(30))]), "more than"),
        ("\n".join(["a0: &a0 x", *(f"a{n + 1}: &a{n + 1} {'[' * 40}*a{n}{']' * 40}" for n in range(39))]), "deeply"),
        (f"a: &a {'x' * 30_000}\nb: [{'*a,' * 3000}]", "line 2: with its aliases it has more than"),
        ("a: [b,\n<<<<<<< HEAD\n c,\n=======\n d\n>>>>>>> main\n]", "line 2: unresolved merge conflict"),
        ("topics:\n  a:\u00a0{}\n  b: {}", r"a no-break space \(U\+00A0\) must be replaced with a regular space"),
        ("topics:\n  a: {replicas:\u00a03}", "line 2: a no-break space"),
        ("topics:\n\u00a0\u00a0a: {}", "line 2: a no-break space"),
    ],
    ids=range(14),
)
def test_invalid_yaml_file_is_rejected(text, message):
    with pytest.raises(ConfigurationError, match=message):
        read(text)


@pytest.mark.parametrize("name", ["CN=a,O=b", "CN=a, O=b", "Doe, Jane", "User:CN=Jörg Ö,OU=x y,O=b", "CN=a,2.5.4.5=17"])
def test_a_distinguished_name_in_braces_needs_quotes(name):
    last_part = name.rpartition(",")[2].strip()
    with pytest.raises(ConfigurationError, match=f"line 2: inside braces, a comma ends the name before {last_part};"):
        read(f"acls: {{ann: [read a],\n  {name}: [read a]}}")


@pytest.mark.parametrize(
    ("text", "keys"),
    [
        ('{"CN=a,O=b": x}', ["CN=a,O=b"]),
        ("CN=a,O=b: x", ["CN=a,O=b"]),
        ("{CN=old: y, CN=new: x}", ["CN=old", "CN=new"]),
        ('{"CN=old",CN=new: x}', ["CN=old", "CN=new"]),
        ("{CN=old: ,CN=new: x}", ["CN=old", "CN=new"]),
        ("{ann,CN=new: x}", ["ann", "CN=new"]),
        ("{CN=old,ann: x}", ["CN=old", "ann"]),
        ("{team=pay,env=prod}", ["team=pay", "env=prod"]),
    ],
)
def test_other_commas_separate_keys(text, keys):
    (document,) = yaml_nodes.parse(text, "1.yaml")
    assert [*document.value] == keys


@pytest.mark.parametrize(
    "text",
    [
        "acls: {CN=a,\n  O=b: [read a]}",
        "users: {Doe, Jane: {scram-sha-512: '${PASSWORD}'}}",
        "quotas: {CN=a , O=b: {producer: 1MB/s}}",
        "{acls: {Doe, Jane: [read a]}}",
        "x-team: &team {CN=a, O=b: [read a]}\nacls: *team",
    ],
)
def test_half_a_name_gets_no_acl_password_or_quota(text):
    with pytest.raises(ConfigurationError, match="inside braces, a comma ends the name before"):
        read(text)


def test_quoted_names_and_names_outside_braces_may_have_commas():
    first = "x-labels: {team=pay, env=prod}\ntopics: {a, b: {partitions: 2}}\n"
    first += 'acls: {"CN=a, O=b": [read a], "old", CN=c: [read a], CN=d: [read b]}'
    manifest = read(first, "acls:\n  CN=e, O=f: [read a]")
    granted = {name for (section, name), rules in manifest.resources.items() if section == "acls" and rules}
    assert (granted, manifest.problems) == ({"User:CN=a, O=b", "User:CN=c", "User:CN=d", "User:CN=e, O=f"}, ())


def test_later_files_override_earlier_ones():
    base = "defaults: {replicas: 1, retention.ms: 1d}\ntopics: {a: {partitions: 2, segment.ms: 1h}, no: }\n"
    base += "acls: {ann: [read a]}"
    prod = "defaults: {replication.factor: 3}\ntopics: {a: {retention.ms: null}, '${T}': }\nacls: {User:ann: [write a]}"
    manifest = read(base, prod, T="007")
    assert manifest.resources == {
        ("topics", "a"): {"partitions": "2", "replicas": "3", "segment.ms": "3600000"},
        ("topics", "no"): {"replicas": "3", "retention.ms": "86400000"},
        ("topics", "007"): {"replicas": "3", "retention.ms": "86400000"},
        ("acls", "User:ann"): {"write a": "granted"},
    }
    assert render.problems(manifest.problems) == [
        "2.yaml, line 3: warning: acls.ann: this list replaces the one in 1.yaml, line 3"
    ]


def test_lists_of_manifest_files_in_one_directory_are_merged(place):
    place.write("manages: {topics: [a], users: [ann]}\ntopics: {a: }\nacls: {ann: [read a]}", "teams/a.yaml")
    place.write("manages: {topics: [b]}\ntopics: {b: }\nacls: {ann: [read b]}", "teams/b.yml")
    place.write("not a manifest", "teams/README.md")
    assert place.manifest("check", "teams") == ("Valid: 2 topics, 2 ACLs.\n", "", 0)


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("topics:\n  a: {cleanup.policy: compact,delete}", "line 2: topics.a.cleanup.policy"),
        ("topics:\n  a: {cleanup.policy: 'delete', compact , replicas: 1}", "line 2: topics.a.cleanup.policy"),
        ("# Zürich, 東京, 🙂\r\ntopics: {a: {retention.ms: 604,800,000}}", "line 2: topics.a.retention.ms"),
        (
            "topics: {a: {min.cleanable.dirty.ratio: 0,5}}\nbrokers: {5: {}}",
            "line 1: topics.a.min.cleanable.dirty.ratio",
        ),
        ("x-week: &week {retention.ms: 604,800,000}\ntopics: {a: {<<: *week}}", "line 1: topics.a.retention.ms"),
        ("defaults: {retention.bytes: 1,5GB}", "line 1: defaults.retention.bytes"),
        ("require: {cleanup.policy: compact,delete}", "line 1: require.cleanup.policy"),
        ("brokers: {1: {metric.reporters: com.a.B,com.c.D}}", "line 1: brokers.1.metric.reporters"),
        ("brokers: {1: {listeners: A://a:1,B://b:2}}", "line 1: brokers.1.listeners"),
        ("quotas: {ann: {producer: 1,048,576}}", "line 1: quotas.ann.producer"),
        ("acls: {ann: read a, write b}", "line 1: acls.ann"),
        ("acls: {ann: read a, group b:c}", "line 1: acls.ann"),
    ],
)
def test_a_value_that_a_comma_in_braces_would_cut_is_an_error(text, place):
    errors = [problem for problem in read(text).problems if problem.severity == Severity.ERROR]
    assert f"1.yaml, {place}: {CUT_VALUE}" in render.problems(errors)


@pytest.mark.parametrize(
    "text",
    [
        "topics: {a, b}",
        "topics: {a: {partitions: 1}, b}",
        "acls: {ann: [read a], bob}",
        "acls: {ann: read a, bob: }",
        "defaults: {retention.ms: 1d}\ntopics: {a: {partitions: 1, retention.ms}}",
        "defaults: {preallocate: true, replicas: 3}\ntopics: {a: {partitions: 1, preallocate, replicas}}",
        "defaults: {tiering: on}\ntopics: {a: {partitions: 1, tiering: null}, b: {partitions: 1, tiering}}",
        "topics: {a: {tiering: on}}\n---\ntopics: {a: {partitions: 1, tiering}}",
        "# Zürich, 東京, 🙂\r\ntopics: {a: {partitions: 1, tiering: , placement : ~}}",
        "quotas: {ann: {producer: 1MB, consumer}}",
        "features: {group.version: 1, share.version}",
        "x-notes: {owners: ann,bob}\ntopics: {a: {}}",
        "topics:\n  a:\n    cleanup.policy: compact,delete\n  b: {cleanup.policy: 'compact,delete'}",
    ],
)
def test_a_name_without_a_value_is_valid_where_it_cuts_none(text):
    assert [problem for problem in read(text).problems if problem.severity > Severity.WARNING] == []


def test_yaml_anchors_share_configs_between_topics():
    manifest = read(
        "x-state: &state {cleanup.policy: compact, partitions: 1}\ntopics: {a: {<<: *state, partitions: 2}}"
    )
    assert manifest.resources == {("topics", "a"): {"cleanup.policy": "compact", "partitions": "2"}}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be", "utf-32"])
def test_manifest_with_windows_encodings_and_line_endings_is_read(place, encoding):
    place.write("topics:\r\n  a: {replicas: 1}  \r\nacls:\r\n  jürgen:\r\n    - read a\r\n".encode(encoding))
    assert place.manifest("check", "kafka.yaml") == ("Valid: 1 topic, 1 ACL.\n", "", 0)


def test_empty_manifest_file_is_rejected(place):
    place.write("# nothing\n")
    _, error, code = place.manifest("apply", "kafka.yaml", "--yes")
    assert (error.splitlines()[0], code) == ("kafka.yaml is empty", 1)


def test_manifest_check_reports_problems_in_json(place):
    place.write("topics:\n  a: {replicas: x}")
    (problem,) = place.data("check", "kafka.yaml")["problems"]
    assert (problem["file"], problem["line"], problem["path"]) == ("kafka.yaml", 2, "topics.a.replicas")


@pytest.mark.parametrize(
    ("name", "is_managed"),
    [("orders.a", True), ("orders_a", False), ("orders", False), ("orders.a-changelog", False), ("__a", False)],
)
def test_manages_patterns_are_wildcards_not_regular_expressions(name, is_managed):
    scope = {"topics": ("orders.*", "!*-changelog", "_*")}
    assert kinds.is_managed(scope, Resource("topics", name)) is is_managed


def test_schema_accepts_the_manuals_example_and_rejects_an_unknown_section():
    example = re.search(r"```yaml\n(.*?)```", (SCHEMAS.parent / "docs/guides/manifest.md").read_text(), re.DOTALL)[1]
    SCHEMA.validate(yaml.safe_load(example))
    assert read(example).problems == ()
    assert not SCHEMA.is_valid({"topic": {}})
