"""An export describes the cluster exactly, whatever the names are; --update preserves what users wrote by hand."""

import yaml
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from kcli.client.model import Broker, Partition
from kcli.client.model.acls import OPERATIONS, Acl, AclEntry, ResourcePattern
from kcli.commands.manifest import render
from kcli.commands.manifest.plan.document import document_of
from kcli.manifests.cluster_state import read_state
from kcli.manifests.configs_catalog import catalog
from kcli.manifests.kinds.quotas import ENTITY_TYPES, parse_entity
from kcli.manifests.model import Severity
from kcli.manifests.notation import acl_sentences
from kcli.manifests.plan import diff
from tests.support.fake_admin.world import World
from tests.support.sample_data.manifest_texts import SCHEMA, read
from tests.support.thorough import tries

WORDS = ["*", "**", "a*", "no", "null", "~", "1.10", "007", "1e3", "0x1F", "7d", "<<", "<default>", "${HOME}", "$${a}"]
WORDS += [
    "cluster",
    "group",
    "from",
    "deny",
    "kafka-cluster",
    "user=a",
    "CN=a b,O=c",
    "a:b",
    "User:a",
    '"a"',
    "'",
    "!a",
]
WORDS += ["- a", "a #b", "a: b", "{a}", " a ", "\\", "\n", "\u2028", "\x85", "\ufeff", "😀", "é" * 1100]
NAMES = st.sampled_from(WORDS) | st.text(min_size=1, max_size=6)
TOPIC_NAMES = st.sampled_from(["no", "null", "1.10", "007", "1e3", "1_000", "-", "-1", "...", ".inf", "7d", "0b1", "a"])
NUMBERS = st.integers(1, 2**63 - 1) | st.builds(
    int.__mul__, st.integers(1, 999), st.sampled_from([1000, 60_000, 1 << 20])
)
CONFIGS = st.fixed_dictionaries(
    {},
    optional={
        "retention.ms": (NUMBERS | st.just(-1)).map(str),
        "retention.bytes": (NUMBERS | st.just(-1)).map(str),
        "cleanup.policy": st.sampled_from(["compact", "compact,delete", ""]),
        "min.cleanable.dirty.ratio": st.sampled_from(["0.5", "1.0E-4", "1.0"]),
        "preallocate": st.sampled_from(["true", "false"]),
        "confluent.placement.constraints": NAMES,
    },
)
ACLS = st.builds(
    Acl,
    st.builds(ResourcePattern, st.sampled_from([*OPERATIONS]), NAMES, st.sampled_from(["LITERAL", "PREFIXED"])),
    st.builds(
        AclEntry,
        st.builds("{}:{}".format, st.sampled_from(["User", "Group", "user"]), NAMES | st.just("")),
        st.sampled_from(["*", "10.0.0.7", "0:0:0:0:0:0:0:1", ""]) | NAMES,
        st.sampled_from(acl_sentences.ALL_OPERATIONS),
        st.sampled_from(["ALLOW", "DENY"]),
    ),
)
ENTITIES = st.sampled_from(ENTITY_TYPES[:3]).flatmap(
    lambda kinds: st.tuples(*(st.tuples(st.just(kind), st.none() | NAMES) for kind in kinds))
)
RATES = st.dictionaries(
    st.sampled_from(["producer_byte_rate", "request_percentage", "controller_mutation_rate"]),
    NUMBERS.map(float) | st.floats(1e-9, 1e9),
    min_size=1,
)
EVERYTHING = dict.fromkeys(("topics", "users", "quotas"), ("*",))


@st.composite
def clusters(draw):
    world = World()
    world.brokers[1] = Broker(1, "localhost", 9092)
    for name, factors in draw(
        st.dictionaries(TOPIC_NAMES, st.lists(st.integers(2, 3), min_size=1, max_size=2))
    ).items():
        world.add(name, [Partition(index, 1, (1, 2, 3)[:factor], (1,)) for index, factor in enumerate(factors)])
        world.configs[name] = draw(CONFIGS)
    world.acls = draw(st.sets(ACLS, max_size=6))
    world.quotas = draw(st.dictionaries(ENTITIES, RATES, max_size=3))
    credentials = st.dictionaries(st.sampled_from(["SCRAM-SHA-256", "SCRAM-SHA-512"]), st.sampled_from([4096, 8192]))
    world.passwords = draw(st.dictionaries(NAMES, credentials, max_size=3))
    return world


@settings(max_examples=tries(20, thorough=60), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(clusters())
def test_an_export_applied_again_changes_nothing(world):
    state = read_state(world, (), EVERYTHING)
    document = document_of(state, EVERYTHING, catalog().releases)
    text = render.yaml_text(document)
    manifest = read(text)
    assert [problem for problem in manifest.problems if problem.severity > Severity.WARNING] == []
    plan = diff.make_plan(manifest, state, prune=True)
    assert (plan.changes, plan.unowned) == ((), ())
    # Comparing the ACL strings is not enough: two different ACLs might be exported as the same string.
    assert {*acl_sentences.all_acls(manifest.resources)} == world.acls
    assert {parse_entity(name) for section, name in manifest.resources if section == "quotas"} == {*world.quotas}
    assert yaml.safe_load(text) == document  # editors read the same
    SCHEMA.validate(document)


WRITTEN = """\
# The topics of the shop.
manages: {topics: ["orders.*"], users: ["*"]}
defaults: {replicas: 1, retention.ms: 1d}
topics:
  orders.state:   # the newest first
    partitions: "${PARTITIONS}"
    retention.ms: 604800000  # a week
    segment.ms: 1h
  orders.gone: {partitions: 1}
  # Nothing special.
  orders.plain:
  orders.short: {segment.ms: 1h, retention.ms: 2d, flush.ms: 1s, flush.messages: 5}

acls:
  User:billing:
    - Read Topic orders.*  # since March
    - read+write audit
"""
UPDATED = """\
# The topics of the shop.
manages: {topics: ["orders.*"], users: ["*"]}
defaults: {replicas: 1, retention.ms: 1d}
topics:
  orders.state:   # the newest first
    partitions: "${PARTITIONS}"
    retention.ms: 604800000  # a week
    segment.ms: 2h
    cleanup.policy: compact
  # Nothing special.
  orders.plain: {retention.ms: null}
  orders.short: {segment.ms: 1h}
  orders.new: {partitions: 1, replicas: 2}

quotas:
  billing: {consumer: 20MB/s}
acls:
  User:billing:
    - Read Topic orders.*  # since March
    - read audit
  shop: [write orders.state]
"""


def test_update_changes_only_what_differs(place, monkeypatch):
    monkeypatch.setenv("PARTITIONS", "1")
    place.script("""topic orders.state 1:1:1
        set orders.state retention.ms=604800000 segment.ms=7200000 cleanup.policy=compact
        topic orders.plain 1:1:1
        topic orders.short 1:1:1
        set orders.short segment.ms=3600000 retention.ms=86400000
        topic orders.new 1:12:12
        set orders.new retention.ms=86400000
        topic other 1:1:1
        acl TOPIC orders. User:billing READ PREFIXED
        acl TOPIC audit User:billing READ
        acl TOPIC orders.state User:shop WRITE""")
    place.world.quotas[(("user", "billing"),)] = {"consumer_byte_rate": 2e7}
    for encoding, line_end in (("utf-8", "\n"), ("utf-16", "\r\n")):
        place.write(WRITTEN.replace("\n", line_end).encode(encoding))
        assert place.data("export", "--update", "kafka.yaml")["changed"]
        assert (place.home / "kafka.yaml").read_bytes().decode(encoding) == UPDATED.replace("\n", line_end)
    assert place.data("diff", "kafka.yaml")["equal"]
    assert not place.data("export", "--update", "kafka.yaml")["changed"]


def test_export_update_keeps_and_reports_a_variable_whose_value_differs(place, monkeypatch):
    monkeypatch.setenv("N", "5")
    place.script("topic a 1:1:1")
    place.write('topics:\n  a: {partitions: "${N}"}\n')
    assert place.manifest("export", "--update", "kafka.yaml") == (
        "kafka.yaml is unchanged.\n",
        "topic a: partitions differs, but is set by a variable and was not updated\n",
        1,
    )


def test_updating_an_exported_manifest_gives_the_same_file_as_a_new_export(place):
    place.script("topic a 1:1:1")
    place.write(place.manifest("export")[0])
    place.script("acl TOPIC a User:ann READ")
    place.manifest("export", "--update", "kafka.yaml")
    assert (place.home / "kafka.yaml").read_text() == place.manifest("export")[0]


def test_export_warns_if_a_topic_wildcard_pattern_looks_intended_as_a_regex(place):
    place.script("topic orders 1:1:1\ntopic orders.eu 1:1:1")
    assert place.manifest("export", "--topic", "orders.*")[1] == (
        "Not exported: orders. Patterns are not regexes: * is the only wildcard.\n"
    )


def test_diff_ignores_the_order_of_cleanup_policies(place):
    place.script("topic a 1:1:1\nset a cleanup.policy=delete,compact")
    place.write("topics: {a: {cleanup.policy: 'compact,delete'}}")
    assert place.data("diff", "kafka.yaml")["equal"]
