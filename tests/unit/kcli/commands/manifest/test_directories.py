"""The files of a directory mean together what they mean alone, or they are rejected with the places that conflict."""

import json
import random
import re

import pytest
import yaml

from kcli.client.model import Partition
from kcli.errors import ConfigurationError
from kcli.manifests import files, render
from kcli.manifests.initial_manifest import InitialManifest
from tests.support.thorough import seeds

TEAMS = ("billing", "shop", "stock")
TWO_TEAMS = """topic billing.due 1:1:1
    topic billing.paid 1:1:1
    topic shop.carts 1:1:1 1:1:1
    topic shop.clicks 1:1:1 1:1:1"""
BASE = "defaults: {partitions: 1}\ntopics: {a: {}, b: {retention.ms: 1d}}"
PLACES = re.compile(r"(\S+), line (\d+): the default (\w+): \d+ would also apply to (.+) of (\S+), line (\d+)\.")


def export(place, team, *options):
    return place.manifest("export", "--topic", f"{team}.*", *options)[0]


def strimzi_import(place, topics):
    """Return the import of KafkaTopic resources with these names and specs."""
    resources = ({"kind": "KafkaTopic", "metadata": {"name": name}, "spec": spec} for name, spec in topics.items())
    place.write("\n---\n".join(map(json.dumps, resources)), "strimzi.yaml")
    return place.manifest("import", "strimzi", "strimzi.yaml")[0]


def write_directory(place, **texts):
    for name, text in texts.items():
        place.write(text, f"kafka/{name}.yaml")


def partition_counts(place):
    return {topic.name: len(topic.partitions) for topic in place.world.describe_topics(None)}


def generate_team(place, rng, team, *, is_imported):
    """Add the topics of a team to the cluster, and return their export or import."""
    usual_count = rng.randint(1, 3)
    usual_factor = rng.randint(1, 2)
    specs = {}
    for name in (f"{team}.{number}" for number in range(rng.randint(1, 4))):
        factors = [rng.choice([usual_factor] * 4 + [3])] * rng.choice([usual_count] * 3 + [4])
        factors[0] = rng.choice([factors[0]] * 7 + [3])
        place.world.add(name, [Partition(index, 1, (1, 2, 3)[:factor], (1,)) for index, factor in enumerate(factors)])
        configs = rng.sample([("cleanup.policy", "compact,delete"), ("retention.ms", "604800000")], rng.randint(0, 2))
        place.world.configs[name] = dict(configs)
        specs[name] = {"partitions": len(factors), "config": dict(configs)}
        specs[name] |= {"replicas": factors[0]} if len(set(factors)) == 1 else {}
    if is_imported:
        return strimzi_import(place, specs)
    return export(place, team, "--output", rng.choice(["text", "text", "json", "yaml"]))


def respell(rng, text):
    """Return the same manifest as another person or editor would write it."""
    comments = "".join(re.findall(r"(?m)^#.*\n", text))
    if rng.random() < 0.5:
        text = comments + yaml.safe_dump(yaml.safe_load(text), default_flow_style=rng.random() < 0.5, sort_keys=False)
    for old, new in (("replicas:", "replication.factor:"), ("partitions:", "num.partitions:"), ("\n", "\r\n")):
        text = text.replace(old, new) if rng.random() < 0.3 else text
    return text


def line_of(place, file, number):
    return (place.home / file).read_text().splitlines()[int(number) - 1]


@pytest.mark.parametrize("seed", seeds(20, thorough=400))
def test_a_cluster_that_is_split_into_files_plans_no_change_or_is_rejected_with_both_places(place, seed):
    rng = random.Random(seed)
    for team, position in zip(TEAMS[: rng.randint(2, 3)], rng.sample(range(3), 3), strict=False):
        text = generate_team(place, rng, team, is_imported=rng.random() < 0.4)
        place.write(respell(rng, text), f"kafka/{position}-{team}.yaml")
        place.script(f"acl TOPIC {team}.0 User:audit READ")
        rule = rng.choice(["read {}.0", "[read {}.0]", "\n    - Read Topic {}.0"]).format(team)
        place.write(f"acls:\n  {rng.choice(['audit', 'User:audit'])}: {rule}\n", f"kafka/{position}-acls.yaml")
    place.write(f"manages: {{topics: [{'.*, '.join(TEAMS)}.*], users: [audit]}}\n", "kafka/scope.yaml")

    problems, _, code = place.manifest("check", "kafka")
    plan = None if code else place.data("apply", "kafka", "--prune", "--dry-run")

    rejected_topics = set()
    for rejection in filter(None, map(PLACES.match, plan["refusals"] if plan else problems.splitlines())):
        default_file, default_line, field, topics, own_file, own_line = rejection.groups()
        stem = field.removesuffix("s")  # as in replicas and replication.factor
        assert default_file != own_file
        assert stem in line_of(place, default_file, default_line)
        assert re.search(rf"{stem}|{topics.split(', ')[0]}", line_of(place, own_file, own_line))
        assert all(f"-{topic.partition('.')[0]}.yaml" in own_file for topic in topics.split(", "))
        rejected_topics.update(topics.split(", "))
    if plan:
        assert {change["name"] for change in plan["changes"]} == rejected_topics
    else:
        assert rejected_topics, problems


def test_two_exports_do_not_change_each_others_topics_and_can_be_fixed_as_the_guide_says(place):
    place.script(TWO_TEAMS)
    before = partition_counts(place)
    write_directory(place, billing=export(place, "billing"), shop=export(place, "shop"))
    _, error, code = place.manifest("apply", "kafka", "--yes")
    assert (code, partition_counts(place)) == (1, before)
    assert (
        "kafka/shop.yaml, line 3: the default partitions: 2 would also apply to billing.due, billing.paid of "
        "kafka/billing.yaml, line 3. To exempt these topics, specify the partitions of each."
    ) in error

    write_directory(place, billing=export(place, "billing").replace("partitions: 1", "partitions: 2"))
    place.manifest("export", "--update", "kafka/billing.yaml")
    assert place.data("diff", "kafka")["equal"]


@pytest.mark.parametrize("keeps_scope", [True, False])
def test_an_export_of_the_whole_cluster_does_not_change_the_topics_of_a_later_export(place, keeps_scope):
    place.script("topic shop.carts 1:1:1 1:1:1\ntopic shop.clicks 1:1:1 1:1:1")
    whole = place.manifest("export")[0]
    place.script("topic billing.due 1:1:1\ntopic billing.paid 1:1:1")
    texts = {"billing": export(place, "billing"), "whole": whole}
    write_directory(
        place, **{name: text if keeps_scope else text.split("\nmanages")[0] + "\n" for name, text in texts.items()}
    )
    _, error, code = place.manifest("apply", "kafka", "--dry-run")
    assert ("would also apply to billing.due, billing.paid of kafka/billing.yaml" in error, code) == (True, 1)


def test_only_a_new_topic_takes_a_count_that_its_import_lacks_from_another_import(place):
    shop = strimzi_import(place, {"shop.carts": {"partitions": 2}, "shop.clicks": {"partitions": 2}})
    write_directory(place, billing=strimzi_import(place, {"billing.due": {"replicas": 1}}), shop=shop)
    assert place.data("apply", "kafka", "--dry-run")["refusals"] == []
    place.script(TWO_TEAMS)
    (rejection,) = place.data("apply", "kafka", "--dry-run")["refusals"]
    assert "would also apply to billing.due of kafka/billing.yaml, line 3." in rejection


def test_uneven_replicas_do_not_take_the_default_of_another_export(place):
    place.script(f"{TWO_TEAMS}\ntopic stock.levels 1:1:1 1:12:12")
    write_directory(place, shop=export(place, "shop"), stock=export(place, "stock"))
    (rejection,) = place.data("apply", "kafka", "--dry-run")["refusals"]
    assert "the default replicas: 1 would also apply to stock.levels of kafka/stock.yaml" in rejection


def test_an_export_without_its_defaults_shares_only_those_of_a_file_without_topics(place):
    place.script(TWO_TEAMS)
    billing = export(place, "billing")
    write_directory(place, billing=re.sub("defaults.*\n", "", billing), shop=export(place, "shop"))
    assert (place.manifest("apply", "kafka", "--yes")[2], partition_counts(place)["billing.due"]) == (1, 1)
    write_directory(place, usual="defaults: {partitions: 2}")
    assert place.manifest("apply", "kafka", "--yes")[2] == 0
    assert set(partition_counts(place).values()) == {2}


OVERLAYS_WITH_TOPICS = [
    "defaults: {partitions: 5}\ntopics: {shop.new: {}}",
    "defaults: {partitions: 5}\ntopics: {shop.new: {}}\nmanages: {topics: [shop.*]}",
    "# Converted from our wiki.\ndefaults: {partitions: 5}\ntopics: {shop.new: {}}",
]


@pytest.mark.parametrize(
    ("overlay", "paths"),
    [
        ("defaults: {partitions: 5}", ["kafka"]),
        ("defaults: {partitions: 5}", ["kafka/base.yaml", "kafka/prod.yaml"]),
        (
            "defaults: {partitions: 5}\ntopics: {shop.carts: {}, shop.clicks: {}}",
            ["kafka/base.yaml", "kafka/prod.yaml"],
        ),
    ],
)
def test_the_defaults_of_an_overlay_apply_to_an_export(place, overlay, paths):
    place.script(TWO_TEAMS)
    write_directory(place, base=export(place, "shop"), prod=overlay)
    assert place.manifest("apply", *paths, "--yes")[2] == 0
    assert partition_counts(place)["shop.carts"] == 5


@pytest.mark.parametrize("overlay", OVERLAYS_WITH_TOPICS)
def test_the_defaults_of_a_further_argument_with_topics_change_no_existing_topic_of_another(place, overlay):
    """The shell turns kafka/* into these arguments."""
    place.script(TWO_TEAMS)
    before = partition_counts(place)
    write_directory(place, base=export(place, "shop"), prod=overlay)
    _, error, code = place.manifest("apply", "kafka/base.yaml", "kafka/prod.yaml", "--yes")
    assert (code, partition_counts(place)) == (1, before)
    assert "partitions: 5 would also apply to shop.carts, shop.clicks of kafka/base.yaml" in error
    write_directory(place, shared="defaults: {partitions: 5}")
    assert place.manifest("apply", "kafka/base.yaml", "kafka/prod.yaml", "kafka/shared.yaml", "--yes")[2] == 0
    assert partition_counts(place)["shop.carts"] == 5


@pytest.mark.parametrize(
    ("advice", "fixed_files", "counts"),
    [
        ("specify the partitions of each", {"base": BASE.replace("a: {}", "a: {partitions: 2}")}, {"a": 2, "b": 3}),
        (
            "move it to a last file without topics",
            {"prod": "topics: {b: {retention.ms: 7d}}", "shared": "defaults: {partitions: 3}"},
            {"a": 3, "b": 3},
        ),
    ],
)
def test_the_advice_for_the_default_of_an_overlay_keeps_what_the_overlay_has_set(place, advice, fixed_files, counts):
    overlay = "defaults: {partitions: %d}\ntopics: {b: {retention.ms: 7d}}"
    write_directory(place, base=BASE, prod=overlay % 2)
    assert place.manifest("apply", "kafka/base.yaml", "kafka/prod.yaml", "--yes")[2] == 0
    write_directory(place, prod=overlay % 3)
    _, error, code = place.manifest("apply", "kafka/base.yaml", "kafka/prod.yaml", "--yes")
    assert (code, advice in error, "separately" in error) == (1, True, False)

    write_directory(place, **fixed_files)
    paths = [f"kafka/{name}.yaml" for name in sorted({"base", "prod", *fixed_files})]
    assert place.manifest("apply", *paths, "--yes")[2] == 0
    assert (partition_counts(place), place.script.world.configs["b"]["retention.ms"]) == (counts, "604800000")


def test_an_overlay_with_topics_creates_the_topics_of_its_base_and_can_be_repeated(place):
    write_directory(place, base=FIRST, prod=LAST)
    assert [place.manifest("apply", "kafka/base.yaml", "kafka/prod.yaml", "--yes")[2] for _ in range(2)] == [0, 0]
    assert partition_counts(place) == {"a": 3, "b": 3}


@pytest.mark.parametrize("name", ["earlier", "later"])
def test_an_existing_topic_without_a_count_does_not_take_the_default_of_a_neighbor(place, name):
    place.script("topic a 1:1:1")
    write_directory(place, **{name: "topics: {a: {}}"}, its_neighbor=LAST)
    _, error, code = place.manifest("apply", "kafka", "--yes")
    assert (code, f"would also apply to a of kafka/{name}.yaml" in error) == (1, True)
    assert partition_counts(place) == {"a": 1}


@pytest.mark.parametrize(
    "neighbor", [*OVERLAYS_WITH_TOPICS, '{"defaults": {"num.partitions": 5}, "topics": {"b": {}}}']
)
def test_a_neighboring_file_with_topics_adds_no_partitions(place, neighbor):
    place.script(TWO_TEAMS)
    before = partition_counts(place)
    write_directory(place, base=export(place, "shop"), prod=neighbor)
    for command in (("check", "kafka"), ("apply", "kafka", "--yes")):
        out, error, code = place.manifest(*command)
        assert "partitions: 5 would also apply to shop.carts, shop.clicks of kafka/base.yaml" in out + error
        assert code == 1
    assert partition_counts(place) == before
    assert [place.manifest("apply", f"kafka/{name}.yaml", "--yes")[2] for name in ("base", "prod")] == [0, 0]
    assert partition_counts(place)["shop.carts"] == 2


def test_conflicting_exports_cannot_start_a_local_cluster(place):
    place.script(TWO_TEAMS)
    write_directory(place, billing=export(place, "billing"), shop=export(place, "shop"))
    with pytest.raises(ConfigurationError, match="would also apply to billing"):
        InitialManifest([str(place.home / "kafka" / f"{team}.yaml") for team in ("billing", "shop")])


FIRST = "{defaults: {partitions: 1}, topics: {a: {}}}"
LAST = "{defaults: {partitions: 3}, topics: {b: {}}}"


@pytest.mark.parametrize(
    "texts",
    [
        ["topics: {a: {}}", LAST],
        [FIRST.replace("1", "3"), LAST],
        [FIRST.replace("a: {}", "a: {partitions: 3}"), LAST],
        [FIRST, LAST.replace("b:", "a:")],
        [FIRST, "defaults: {partitions: 3}", LAST],
        [FIRST, LAST.replace("3", "2"), "defaults: {partitions: 3}"],
        [f"{FIRST}\n---\n{LAST}"],
    ],
    ids=["no own default", "equal", "own count", "same topics", "shared before", "shared last", "one file"],
)
def test_defaults_that_are_shared_on_purpose_do_not_conflict(place, texts):
    manifest, problems = read_directory(place, **{f"file{index}": text for index, text in enumerate(texts)})
    assert (manifest.resources["topics", "a"]["partitions"], problems) == ("3", [])


def test_a_shared_default_excuses_no_other_count_in_a_later_file_with_topics(place):
    _, (problem,) = read_directory(place, first=FIRST, general="defaults: {partitions: 2}", last=LAST)
    assert "partitions: 3 would also apply to a of first.yaml" in problem


def read_directory(place, **texts):
    """Return the manifest of a directory with these files, and its problems without the directory's path."""
    write_directory(place, **texts)
    manifest = files.read([str(place.home / "kafka")])
    return manifest, [re.sub(r"\S*kafka.", "", line) for line in render.problems(manifest.problems)]


@pytest.mark.parametrize("first", ["read a", "[read a]"])
@pytest.mark.parametrize("second", ["read b", "[read b]"])
def test_a_single_acl_rule_adds_to_those_of_other_files(place, first, second):
    manifest, problems = read_directory(place, a=f"acls: {{ann: {first}}}", b=f"acls: {{ann: {second}}}")
    assert ([*manifest.resources["acls", "User:ann"]], problems) == (["read a", "read b"], [])


def test_a_single_pattern_still_narrows_manages_and_null_still_withdraws_acls_with_warnings(place):
    base = "acls: {debug: [all *]}\nmanages: {topics: ['*'], users: [debug]}"
    manifest, problems = read_directory(place, base=base, prod="acls: {debug: null}\nmanages: {topics: shop.*}")
    assert (manifest.resources["acls", "User:debug"], manifest.scope["topics"]) == ({}, ("shop.*",))
    assert problems == [
        "prod.yaml, line 1: warning: acls.debug: this empty value removes the list in base.yaml, line 1",
        "prod.yaml, line 2: warning: manages.topics: this replaces the patterns in base.yaml, line 2. "
        "To add them up, write both in brackets.",
    ]


def test_a_directory_whose_files_specify_different_clusters_is_rejected(place):
    write_directory(place, dev="cluster: one\ntopics: {a: {}}", prod="topics: {b: {}}\ncluster: two")
    _, error, code = place.manifest("apply", "kafka", "--yes")
    assert code == 1
    assert error.splitlines()[0] == (
        "kafka/prod.yaml, line 2: cluster: kafka/dev.yaml, line 1 specifies another cluster. "
        "Specify a file or directory that describes only one cluster."
    )


def test_a_later_argument_overrides_the_cluster_and_a_directory_may_repeat_it(place, monkeypatch):
    monkeypatch.setenv("CLUSTER", "two")
    place.write("cluster: one", "base.yaml")
    write_directory(place, a="cluster: two", b="cluster: '${CLUSTER}'")
    manifest = files.read([str(place.home / "base.yaml"), str(place.home / "kafka")])
    assert (manifest.cluster_id, manifest.problems) == ("two", ())
