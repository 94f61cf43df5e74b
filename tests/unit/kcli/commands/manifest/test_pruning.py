"""`manifest apply --prune` deletes nothing that the user cannot have intended to delete."""

import pytest

from kcli.errors import ConfigurationError
from kcli.manifests import files, kinds, yaml_nodes
from kcli.manifests.cluster_state import read_state
from kcli.manifests.plan import diff, pruning
from kcli.manifests.plan.pruning import Authentication
from tests.support.sample_data.manifest_texts import read

CLUSTER = """topic _schemas 1:1:1
    set _schemas cleanup.policy=compact
    topic orders 1:1:1
    topic orders.new 1:1:1
    set orders.new retention.ms=123456789
    topic orders.old 1:1:1
    topic stock 1:1:1
    acl TOPIC stock User:ann READ
    acl TOPIC stock User:bob READ"""
RELEASED_EXPORT = """\
# What `manages` matches and this file lacks is extra: `kcli manifest apply --prune` deletes it.
manages: {topics: ["*"], users: ["*"], groups: ["*"], quotas: ["*"]}
defaults: {partitions: 1, replicas: 1}
topics:
  _schemas: {cleanup.policy: compact}
  orders: {}
  orders.new: {retention.ms: 123456789}
  orders.old: {}
  stock: {}
acls:
  ann: [read stock]
  bob: [read stock]
"""
PRUNE = ("apply", "kafka.yaml", "--prune", "--yes")
ANONYMOUS = Authentication(None)


@pytest.fixture
def place(place):
    place.script(CLUSTER)
    return place


def pruned(place, *names):
    """List the resources that a prune with these manifest files would delete."""
    try:
        manifest = files.load([str(place.home / name) for name in names])
    except ConfigurationError:
        return []
    if not manifest.scope:
        return []
    plan = diff.make_plan(manifest, read_state(place.world, manifest.resources, manifest.scope), prune=True)
    plan = pruning.with_safeguards(plan, manifest, ANONYMOUS, ANONYMOUS)
    return [] if plan.rejections else [kinds.title(change.resource) for change in plan.changes]


@pytest.mark.parametrize("output", ["text", "json", "yaml"])
@pytest.mark.parametrize("patterns", [(), ("orders.*", "stock", "x" * 100, "!*.old")])
@pytest.mark.slow
def test_export_truncated_at_any_byte_prunes_nothing(place, output, patterns):
    text = place.manifest("export", "--output", output, *(f"--topic={pattern}" for pattern in patterns))[0]
    place.script("topic orders.extra 1:1:1")
    for length in range(len(text.rstrip())):
        place.write(text[:length])
        assert pruned(place, "kafka.yaml") == [], text[:length]
    place.write(text)
    assert pruned(place, "kafka.yaml") == ["topic orders.extra"]


def test_export_truncated_inside_a_value_is_not_applied(place):
    place.write(f"# {pruning.EXPORT_COMMENT}\ntopics:\n  orders.new:\n    retention.ms: 123")
    assert (
        "kafka.yaml is an export that is truncated in the middle of a line" in place.manifest("apply", "kafka.yaml")[1]
    )


def test_truncated_manifest_prunes_nothing_even_when_merged_with_a_complete_manifest(place):
    text = place.manifest("export", "--topic", "orders*")[0]
    place.write("topics: {stock: {}}\nmanages: {topics: ['*']}\n", "kafka/base.yaml")
    for length in range(len(text)):
        place.write(text[:length], "kafka/orders.yaml")
        assert pruned(place, "kafka") == pruned(place, "kafka/orders.yaml", "kafka/base.yaml") == [], text[:length]


def test_an_export_that_has_lost_its_beginning_or_a_section_prunes_nothing(place):
    lines = place.manifest("export")[0].splitlines(keepends=True)
    topics, acls, users = (next(i for i, line in enumerate(lines) if line.startswith(s)) for s in ("top", "acl", "use"))
    remains = [lines[start:] for start in range(len(lines))]
    remains += [lines[:start] + lines[end:] for start, end in ((topics, acls), (topics + 1, acls), (acls, users))]
    for remaining in remains:
        place.write("".join(remaining))
        assert pruned(place, "kafka.yaml") == [], remaining


def test_pruning_with_an_old_format_export_warns_that_the_file_may_be_truncated(place):
    place.write(RELEASED_EXPORT)
    assert place.data("diff", "kafka.yaml")["equal"]
    place.script("topic tmp 1:1:1")
    data = place.data(*PRUNE)
    assert ([change["name"] for change in data["made"]], data["notes"]) == (["tmp"], [pruning.MAY_BE_CUT])


def test_old_export_truncated_before_its_last_section_prunes_nothing(place):
    for length in range(RELEASED_EXPORT.index("  ann")):
        place.write(RELEASED_EXPORT[:length])
        assert pruned(place, "kafka.yaml") == [], RELEASED_EXPORT[:length]


def test_pruning_a_whole_section_requires_an_explicit_empty_mapping(place):
    place.write("manages: {topics: [stock], users: [ann]}")
    assert place.data(*PRUNE)["refusals"] == [
        "The files have no topics, so they may be incomplete: --prune would delete topic stock. "
        "If there should be none, write topics: {}",
        "The files have no acls, so they may be incomplete: --prune would delete acl ann. "
        "If there should be none, write acls: {}",
    ]
    place.write("topics: {}\nmanages: {topics: ['*']}")
    assert place.data(*PRUNE)["refusals"][0].endswith("To delete all topics, use kcli topics delete.")
    place.write("topics: {}\nacls: {}\nmanages: {topics: [stock], users: [ann]}")
    assert [change["name"] for change in place.data(*PRUNE)["made"]] == ["User:ann", "stock"]


def test_schemas_topic_is_never_exported_pruned_or_altered_unsafely(place):
    place.write(place.manifest("export")[0])
    assert "_schemas" not in (place.home / "kafka.yaml").read_text()
    assert place.data(*PRUNE)["equal"]
    for fields in ("{partitions: 6}", "{cleanup.policy: delete}"):
        place.write(f"defaults: {fields}\ntopics: {{_schemas: {{}}}}")
        (rejection,) = place.data("apply", "kafka.yaml", "--yes")["refusals"]
        assert rejection.startswith("_schemas is an internal topic")


def test_undo_keeps_the_schemas_topic_even_with_prune(place):
    del place.world.topics["_schemas"]
    place.write("topics: {_schemas: {partitions: 1, cleanup.policy: compact}}")
    place.manifest("apply", "kafka.yaml", "--yes")
    place.script("log _schemas 0 0 2")
    assert place.data("undo", "--prune", "--yes")["notes"][0].startswith("Stays: topic _schemas.")
    assert "_schemas" in place.world.topics


CI = Authentication("User:ci", "SCRAM-SHA-512")
PASSWORD = "{scram-sha-512: x}"


@pytest.mark.parametrize(
    ("authentication", "before", "after", "expected"),
    [
        (CI, f"users: {{ci: {PASSWORD}}}", "users: {}", "You are authenticated as ci"),
        (CI, f"users: {{node: {PASSWORD}}}", "users: {}", "The brokers authenticate as node"),
        (CI, f"users: {{ann: {PASSWORD}, ci: {{scram-sha-256: x}}}}", "users: {}", None),
        (CI, "acls: {ci: [describe a]}", "acls: {}", "acl ci: your principal has the permission 'describe a'"),
        (CI, "acls: {ci: [describe a], ann: [alter cluster]}", "acls: {ci: [all *]}", None),
        (CI, "acls: {'*': [alter cluster]}", "acls: {}", "acl *: your principal may depend on"),
        (CI, "acls: {'*': [alter cluster, read a]}", "acls: {ci: [alter cluster]}", None),
        (CI, "acls: {kafka: [cluster-action cluster]}", "acls: {}", "acl kafka: brokers may need"),
        (ANONYMOUS, "acls: {'CN=ci': [alter cluster]}", "acls: {}", "acl CN=ci: your principal may depend on"),
        (ANONYMOUS, "acls: {ann: [read a]}", "acls: {}", None),
    ],
)
def test_prune_keeps_the_credentials_of_the_current_user_and_the_brokers(authentication, before, after, expected):
    manifest = read(f"{after}\nmanages: {{users: ['*']}}")
    plan = diff.make_plan(manifest, read(before).resources, prune=True)
    rejections = pruning.with_safeguards(
        plan, manifest, authentication, Authentication("User:node", "SCRAM-SHA-512")
    ).rejections
    assert [rejection[: len(expected or "")] for rejection in rejections] == ([expected] if expected else [])


@pytest.fixture
def linked_directory(place):
    place.write('topics:\n  orders.new: {}\nmanages: {topics: ["orders.*"]}\n', "kafka/base.yaml")
    place.write("topics:\n  orders.old: {}\n", "shop/topics.yaml")
    (place.home / "kafka/shop").symlink_to("../shop")
    return place.home / "shop"


def test_topics_declared_in_a_linked_directory_are_not_pruned(place, linked_directory):
    assert place.manifest("apply", "kafka", "--prune", "--yes")[2] == 0
    assert "orders.old" in place.world.topics


def test_a_directory_is_read_once_however_many_links_lead_to_it(place, linked_directory):
    (linked_directory / "back").symlink_to("../kafka")
    (place.home / "kafka/twice").symlink_to("../shop")
    kafka = place.home / "kafka"
    assert yaml_nodes.files_of(str(kafka)) == [f"{kafka}/base.yaml", f"{kafka}/shop/topics.yaml"]


def test_apply_with_prune_fails_if_the_manifest_directory_has_a_broken_symlink(place, linked_directory):
    linked_directory.rename(place.home / "moved")
    _, err, code = place.manifest("apply", "kafka", "--prune", "--yes")
    assert (code, "kafka/shop is a symlink to ../shop, which does not exist" in err) == (1, True)
