"""Where and why a group is stuck."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.groups import GroupMember
from kcli.doctor.model import GroupProgress, Snapshot, UnreadPartition
from kcli.doctor.plan import consumer_groups, run_checks
from kcli.groups.plan.stuck import (
    JSON,
    NULL,
    OTHER,
    STILL_MS,
    GroupOffsets,
    RecordOutline,
    SchemaId,
    Standstill,
    Surroundings,
    diagnose,
    standstills,
)
from kcli.groups.render import stuck as render

NOW_MS = 1_800_000_000_000
AVRO = SchemaId(2)
PLACE = Standstill("billing", 1, TopicPartition("orders", 4), 20, 40, watched_ms=1000, ahead=5, standing=0)
WATCHED = PLACE._replace(watched_ms=STILL_MS)
STANDS = "Group G is stuck at offset 20 of P, with a lag of 20, while it has made progress in 5 other partitions. "


def log(changes=(), usual=AVRO, age_ms=60_000):
    """Return records at offsets 10 to 39; `changes` has the fields that differ, by offset."""
    records = [RecordOutline(offset, NOW_MS - age_ms, 100, OTHER, usual) for offset in range(10, 40)]
    return Surroundings([record._replace(**dict(changes).get(record.offset, {})) for record in records], 40)


def member(name, *partitions):
    return GroupMember(f"{name}-1", None, name, "/10.0.3.17", partitions)


def explained(place, surroundings):
    stuck = diagnose(place, surroundings, NOW_MS)
    return stuck and render.message(stuck, "G", "P", "20").removeprefix(STANDS)


def commands(place, surroundings):
    return [" ".join(words) for words in render.remedy(diagnose(place, surroundings, NOW_MS))[1]]


@pytest.mark.parametrize(
    ("change", "usual", "sentence"),
    [
        ({"value": JSON}, AVRO, "The value of that record has no schema; its neighbors have schema ID 2."),
        (
            {"value": SchemaId(7)},
            AVRO,
            "The value of that record has schema ID 7; its neighbors have schema ID 2.",
        ),
        ({"value": AVRO}, JSON, "The value of that record has schema ID 2; its neighbors have none."),
        ({"value": OTHER}, JSON, "The value of that record is not JSON, unlike its neighbors."),
        ({"key": NULL}, AVRO, "The key of that record is null, unlike its neighbors."),
        ({"size": 900_000}, AVRO, "The size of that record is 900.0 kB; its neighbors are about 100 bytes."),
    ],
)
def test_stuck_group_diagnosis_explains_how_a_record_differs_from_its_neighbors(change, usual, sentence):
    assert explained(PLACE, log({20: change}, usual)) == sentence


def test_skipping_an_ordinary_record_is_advised_only_after_observing_the_group_stuck():
    assert explained(PLACE, log()).startswith("Group G may be stuck at offset 20")
    assert commands(PLACE, log()) == ["lag --group billing --interval 10"]
    assert explained(WATCHED, log()) == "That record is similar to its neighbors in schema and size."
    assert commands(WATCHED, log()) == [
        "copy --topic orders --partition 4 --from-offset 20 --until-offset 21 --to-topic orders-skipped --create",
        "groups reset --group billing --topic orders:4 --to-offset 21",
    ]


def test_advice_for_a_stuck_group_copies_and_skips_through_the_suspect_record():
    surroundings = log({23: {"value": JSON}})
    assert explained(WATCHED, surroundings).startswith("The value of the record at offset 23 has no schema")
    copy, skip = commands(WATCHED, surroundings)
    assert ("--from-offset 20 --until-offset 24" in copy, "--to-offset 24" in skip) == (True, True)


def test_skipping_is_not_advised_for_a_new_schema_or_an_open_transaction():
    new_schema = log({offset: {"value": SchemaId(3)} for offset in range(20, 40)})
    assert explained(PLACE, new_schema).endswith("The same is true of later records, so skipping it will not help.")
    assert commands(PLACE, new_schema) == ["console-consumer --topic orders --partition 4 --offset 20 --max-messages 1"]
    for blocked in (log()._replace(stable_offset=20), Surroundings(None, 20, "no right")):
        assert commands(PLACE, blocked) == ["transactions describe-producers --topic orders --partition 4"]


def test_stuck_diagnosis_reports_missing_read_permission():
    forbidden = Surroundings(None, 40, "this user has no Read permission on the topic")
    expected = "That record cannot be compared with its neighbors: this user has no Read permission on the topic."
    assert explained(WATCHED, forbidden) == expected


def test_ordinary_records_are_not_reported_as_the_cause():
    mixed = log({offset: {"value": SchemaId(3)} for offset in range(10, 40, 2)})
    stopped = PLACE._replace(members=0, ahead=0, standing=5)
    assert explained(stopped, mixed) is None
    assert explained(PLACE, log({20: {"value": JSON}}, age_ms=STILL_MS - 1)) is None
    # Only the marker of a transaction is left.
    for surroundings in (Surroundings(log().records[:10]), Surroundings(None)):
        assert explained(WATCHED._replace(end=21), surroundings) is None


def test_doctor_severity_of_a_stuck_group_depends_on_the_evidence():
    def severities(place, surroundings, named=()):
        group = GroupProgress("billing", "Stable", place.members, stuck=(diagnose(place, surroundings, NOW_MS),))
        snapshot = Snapshot(NOW_MS, groups=(group,))
        return [finding.severity for finding in run_checks(snapshot, ["groups"], named) if finding.check == "groups"]

    assert severities(PLACE, log({20: {"value": JSON}})) == ["critical"]
    assert severities(WATCHED, log()) == ["warning"]
    assert (severities(PLACE, log()), severities(PLACE, log(), ["groups"])) == ([], ["note"])
    assert severities(PLACE._replace(members=0), log(), ["groups"]) == []


def test_a_group_that_is_stuck_and_lags_behind_gets_one_finding():
    unread = UnreadPartition("orders", 4, 20, 0, 40, is_old=True, since_ms=NOW_MS - 3_600_000)
    for surroundings, severity in ((log({20: {"value": JSON}}), "critical"), (log(), "warning")):
        group = GroupProgress("billing", "Stable", 1, unread=(unread,), stuck=(diagnose(PLACE, surroundings, NOW_MS),))
        findings = run_checks(Snapshot(NOW_MS, groups=(group,)), ["groups"])
        assert [(finding.severity, finding.facts["offset"]) for finding in findings] == [(severity, 20)]


def test_group_without_members_is_never_advised_to_skip_a_record():
    stopped = PLACE._replace(members=0)
    assert explained(stopped, log()) == "Group G has no members, and has stopped at offset 20 of P, with a lag of 20."
    assert render.remedy(diagnose(stopped, log(), NOW_MS)) == ("Start its consumers.", ())
    assert commands(stopped, log({20: {"value": JSON}})) == [
        "console-consumer --topic orders --partition 4 --offset 20 --max-messages 1"
    ]


def test_skipping_a_record_is_not_advised_if_the_group_is_stuck_on_all_partitions():
    everywhere = PLACE._replace(ahead=0, standing=5)
    assert explained(everywhere, log()) is None
    assert commands(everywhere, log({20: {"value": JSON}})) == ["lag --group billing --interval 10"]


def test_only_partitions_without_commit_progress_can_be_stuck():
    partitions = [TopicPartition("orders", index) for index in range(4)]
    ends, committed = dict(zip(partitions, (9, 9, 9, 0), strict=True)), dict(zip(partitions, (9, 5, 5, 0), strict=True))
    offsets = GroupOffsets("billing", [member("a", *partitions)], committed, committed | {partitions[1]: 4}, 1000)
    assert standstills(offsets, ends, dict.fromkeys(partitions, (9,))) == [
        Standstill("billing", 1, partitions[2], 5, 9, 1000, ahead=2, standing=0)
    ]


def test_stuck_partition_is_identified_by_having_much_older_unread_records_than_others():
    fresh, slow, stuck = partitions = [TopicPartition("orders", index) for index in range(3)]
    offsets = GroupOffsets("billing", [member("a", *partitions)], dict.fromkeys(partitions, 5))
    old_ends = {fresh: (3,), slow: (8, 4), stuck: (9, 9, 9, 9, 0)}
    places = standstills(offsets, dict.fromkeys(partitions, 10), old_ends)
    assert [(place.partition, place.ahead, place.stands_out) for place in places] == [
        (slow, 1, False),
        (stuck, 2, True),
    ]


SIX = [TopicPartition("orders", index) for index in range(6)]
HUNG = member("hung", *SIX[:4])


def stuck_with_members(*members, moved=SIX[4:], caught_up=(), watched_ms=STILL_MS, changes=()):
    """Diagnose a group that is at offset 20 of 40, except where it has caught up."""
    committed = dict.fromkeys(SIX, 20) | dict.fromkeys([*moved, *caught_up], 40)
    earlier = committed | dict.fromkeys(moved, 30) if watched_ms else {}
    offsets = GroupOffsets("billing", members, committed, earlier, watched_ms)
    places = standstills(offsets, dict.fromkeys(SIX, 40), dict.fromkeys(SIX, (40, 40)))
    logs = [log(changes if place.partition == SIX[0] else ()) for place in places]
    return [stuck for pair in zip(places, logs, strict=True) if (stuck := diagnose(*pair, NOW_MS))]


def test_a_member_that_is_stuck_in_all_its_partitions_is_named_once():
    assert render.text(stuck_with_members(HUNG, member("well", *SIX[4:])), (), None).splitlines() == [
        "",
        "Member hung at 10.0.3.17 of group 'billing' has committed nothing in any of its 4 partitions for 10 s.",
        "Check that process. To see its partitions:",
        "  kcli groups describe billing",
    ]


def test_a_member_that_was_not_watched_may_be_stuck():
    stuck = stuck_with_members(HUNG, member("well", *SIX[4:]), watched_ms=0)
    assert render.text(stuck, (), None).splitlines()[1:3] == [
        "Member hung at 10.0.3.17 of group 'billing' may be stuck in all of its 4 partitions, while the group has made "
        "progress in 2 other partitions.",
        "To confirm, watch it for longer:",
    ]


def test_a_group_that_is_behind_everywhere_is_not_stuck_until_it_was_watched():
    assert stuck_with_members(member("only", *SIX), moved=(), watched_ms=0) == []
    assert len(stuck_with_members(member("only", *SIX), moved=())) == 6


def test_an_idle_partition_does_not_show_that_a_member_works():
    stuck = stuck_with_members(HUNG, member("well", *SIX[4:]), caught_up=SIX[3:4])
    assert [partition.stuck_member for partition in stuck] == [HUNG] * 3


def test_a_member_that_commits_in_one_partition_is_not_stuck():
    stuck = stuck_with_members(HUNG, member("well", *SIX[4:]), moved=SIX[2:])
    assert [partition.stuck_member for partition in stuck] == [None, None]


def test_an_odd_record_is_reported_beside_the_member_that_it_may_have_stopped():
    stuck = stuck_with_members(HUNG, member("well", *SIX[4:]), changes={20: {"value": OTHER}})
    assert [(render.cause_name(cause), cause.stuck_member) for cause in render.once_for_each_member(stuck)] == [
        ("no-schema", None),
        ("none", HUNG),
    ]


def test_the_doctor_names_a_stuck_member_once():
    stuck = stuck_with_members(HUNG, member("well", *SIX[4:]))
    snapshot = Snapshot(NOW_MS, groups=(GroupProgress("billing", "Stable", 2, stuck=tuple(stuck)),))
    (finding,) = consumer_groups.groups(snapshot)
    assert (finding.severity, finding.facts["member"]) == ("warning", "hung at 10.0.3.17")
