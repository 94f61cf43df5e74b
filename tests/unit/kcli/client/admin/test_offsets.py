"""Offsets over sockets: requests go to leaders, which are looked up again if they have moved."""

import pytest

from kcli.client.admin import routing
from kcli.client.admin.retries import ELECTION_S
from kcli.client.model import TopicPartition
from kcli.client.model.offsets import LogPosition
from kcli.errors import Refused, Unreachable
from kcli_protocol.messages import delete_records as deleting
from kcli_protocol.messages import fetch as fetching
from kcli_protocol.messages import list_offsets as listing
from kcli_protocol.messages import metadata
from kcli_protocol.special_timestamps import MAX_TIMESTAMP
from tests.support.hasty import Hasty
from tests.support.scripted import HANG_UP, SILENCE, ScriptedBroker
from tests.support.scripted_admin import admin


def led(broker: ScriptedBroker, *leaders: int, alive: int = 1) -> metadata.MetadataResponse:
    """A cluster of one broker, and topic t whose partitions have these leaders; -1: none."""
    host, port = broker.address
    rows = tuple(
        metadata.MetadataResponsePartition(partition_index=index, leader_id=leader)
        for index, leader in enumerate(leaders)
    )
    topic = metadata.MetadataResponseTopic(name="t", partitions=rows)
    return metadata.MetadataResponse(
        brokers=(metadata.MetadataResponseBroker(node_id=alive, host=host, port=port),), topics=(topic,)
    )


def led_by(*brokers: ScriptedBroker) -> metadata.MetadataResponse:
    """A topic with a partition for each of these brokers."""
    rows = tuple(metadata.MetadataResponsePartition(partition_index=i, leader_id=i) for i, _ in enumerate(brokers))
    nodes = tuple(metadata.MetadataResponseBroker(index, *broker.address) for index, broker in enumerate(brokers))
    return metadata.MetadataResponse(brokers=nodes, topics=(metadata.MetadataResponseTopic(name="t", partitions=rows),))


def answer(*rows: listing.ListOffsetsPartitionResponse) -> listing.ListOffsetsResponse:
    return listing.ListOffsetsResponse(topics=(listing.ListOffsetsTopicResponse("t", rows),))


def row(index: int, code: int = 0, *, time: int = -1, offset: int = -1) -> listing.ListOffsetsPartitionResponse:
    return listing.ListOffsetsPartitionResponse(index, code, time, offset, 7)


def codes_of(answers: object) -> object:
    assert isinstance(answers, dict)
    return {partition: found.code if isinstance(found, Refused) else found for partition, found in answers.items()}


def test_times_are_looked_up_in_portions_that_fit_the_queue_for_tiered_logs() -> None:
    free_places = 30

    def look_up(request):
        indexes = [partition.partition_index for partition in request.topics[0].partitions]
        accepted = [row(index, offset=5) for index in indexes[:free_places]]
        return answer(*accepted, *(row(index, -1) for index in indexes[free_places:]))

    keys = [TopicPartition("t", index) for index in range(110)]
    with (
        ScriptedBroker({"ListOffsets": look_up}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, *[1] * len(keys))}) as first,
        admin(first) as kafka,
    ):
        assert kafka.list_offsets(dict.fromkeys(keys, 1000)) == dict.fromkeys(keys, LogPosition(5, -1, 7))
    requests = [request for name, _, request in leader.asked if name == "ListOffsets"]
    assert [len(request.topics[0].partitions) for request in requests] == [50, 20, 50, 20, 10]


def test_each_partition_is_answered_for() -> None:
    with (
        ScriptedBroker({"ListOffsets": answer(row(0, offset=5), row(1, 1), row(2))}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, 1, 1)}) as first,
        admin(first) as kafka,
    ):
        offsets = kafka.list_offsets(
            {
                TopicPartition("t", 0): -1,
                TopicPartition("t", 1): -1,
                TopicPartition("t", 2): 9,
                TopicPartition("t", 3): -1,
            }
        )
    assert codes_of(offsets) == {
        ("t", 0): LogPosition(5, -1, 7),
        ("t", 1): 1,
        ("t", 2): LogPosition(-1, -1, 7),
        ("t", 3): 3,
    }
    asked = leader.asked[-1][2]
    assert (asked.replica_id, asked.isolation_level) == (-1, 0)
    assert [(r.partition_index, r.timestamp) for r in asked.topics[0].partitions] == [(0, -1), (1, -1), (2, 9)]


def test_a_leader_that_moved_is_asked_for_again() -> None:
    turns = [answer(row(0, 6)), answer(row(0, offset=3))]
    with (
        ScriptedBroker({"ListOffsets": lambda _: turns.pop(0)}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1)}) as first,
        admin(first) as kafka,
    ):
        assert codes_of(kafka.list_offsets({TopicPartition("t", 0): -1})) == {("t", 0): LogPosition(3, -1, 7)}
    assert [name for name, *_ in first.asked].count("Metadata") == 2


def test_a_partition_without_leader_is_waited_for_alone_and_once() -> None:
    """As long as an election takes; at the next poll the missing leader is not reported again."""
    time = Hasty()
    with (
        ScriptedBroker({"ListOffsets": answer(row(0, offset=5))}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, -1)}) as first,
        admin(first, time=time) as kafka,
    ):
        for _ in range(2):
            assert codes_of(kafka.list_offsets({TopicPartition("t", 0): -1, TopicPartition("t", 1): -1})) == {
                ("t", 0): LogPosition(5, -1, 7),
                ("t", 1): 5,
            }
            waited = sum(time.slept)
    assert [name for name, *_ in leader.asked].count("ListOffsets") == 2
    assert ELECTION_S <= waited < 2 * ELECTION_S


def test_a_partition_whose_replicas_are_all_away_is_not_waited_for() -> None:
    """An election cannot give it a leader; its broker must be started."""
    time = Hasty()
    with ScriptedBroker({"ListOffsets": answer(row(0, offset=5))}) as leader:
        known = led(leader, 1, -1)
        partitions = known.topics[0].partitions
        partitions[1].replica_nodes = partitions[1].offline_replicas = [7]
        with ScriptedBroker({"Metadata": known}) as first, admin(first, time=time) as kafka:
            assert codes_of(kafka.list_offsets({TopicPartition("t", 0): -1, TopicPartition("t", 1): -1})) == {
                ("t", 0): LogPosition(5, -1, 7),
                ("t", 1): 5,
            }
    assert not time.slept


def test_a_silent_broker_holds_up_only_its_own_partitions() -> None:
    with (
        ScriptedBroker({"ListOffsets": answer(row(0, offset=5))}) as well,
        ScriptedBroker({"ListOffsets": SILENCE}) as mute,
        ScriptedBroker({"Metadata": lambda _: led_by(well, mute)}) as first,
        admin(first, settings={"request.timeout.ms": "1000"}) as kafka,
    ):
        offsets = kafka.list_offsets({TopicPartition("t", 0): -1, TopicPartition("t", 1): -1})
    assert codes_of(offsets) == {("t", 0): LogPosition(5, -1, 7), ("t", 1): 13}
    assert "did not answer ListOffsets" in offsets["t", 1].message


def test_an_address_that_cannot_be_reached_is_laid_at_its_brokers_door() -> None:
    with ScriptedBroker({}) as gone:
        pass
    with (
        ScriptedBroker({"Metadata": lambda _: led(gone, 1)}) as first,
        admin(first) as kafka,
        pytest.raises(
            Unreachable, match=f"the address of broker 1, as the broker at .*:{first.address[1]} reports it"
        ) as no,
    ):
        kafka.list_offsets({TopicPartition("t", 0): -1})
    assert "advertised.listeners" in (no.value.advice or "")


def test_many_partitions_are_asked_for_in_several_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(routing, "MAX_PARTITIONS", 2)

    def some(request: listing.ListOffsetsRequest) -> listing.ListOffsetsResponse:
        return answer(*(row(partition.partition_index, offset=9) for partition in request.topics[0].partitions))

    with (
        ScriptedBroker({"ListOffsets": some}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, 1, 1, 1, 1)}) as first,
        admin(first) as kafka,
    ):
        assert len(kafka.list_offsets({TopicPartition("t", index): -1 for index in range(5)})) == 5
    assert [len(asked.topics[0].partitions) for _, _, asked in leader.asked[1:]] == [2, 2, 1]


def test_an_old_broker_is_not_asked_for_what_it_does_not_know() -> None:
    with (
        ScriptedBroker({"ListOffsets": answer(row(0))}, {"ListOffsets": (1, 6)}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1)}) as first,
        admin(first) as kafka,
    ):
        assert codes_of(kafka.list_offsets({TopicPartition("t", 0): MAX_TIMESTAMP})) == {("t", 0): 35}
    assert [name for name, *_ in leader.asked] == ["ApiVersions"]


def test_records_are_deleted_at_leaders() -> None:
    rows = (deleting.DeleteRecordsPartitionResult(0, 4, 0), deleting.DeleteRecordsPartitionResult(1, -1, 1))
    result = deleting.DeleteRecordsResponse(topics=(deleting.DeleteRecordsTopicResult("t", rows),))
    with (
        ScriptedBroker({"DeleteRecords": result}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, 1)}) as first,
        admin(first) as kafka,
    ):
        assert codes_of(kafka.delete_records({TopicPartition("t", 0): 4, TopicPartition("t", 1): 9})) == {
            ("t", 0): 4,
            ("t", 1): 1,
        }
    assert [(r.partition_index, r.offset) for r in leader.asked[-1][2].topics[0].partitions] == [(0, 4), (1, 9)]


def test_a_deletion_of_all_records_that_is_asked_for_twice_deletes_no_more() -> None:
    """Records that were written after the first request are not included."""
    result = deleting.DeleteRecordsPartitionResult(0, 7, 0)
    turns = [HANG_UP, deleting.DeleteRecordsResponse(topics=(deleting.DeleteRecordsTopicResult("t", (result,)),))]
    ends = iter([7, 8, 9])
    answers = {"DeleteRecords": lambda _: turns.pop(0), "ListOffsets": lambda _: answer(row(0, offset=next(ends)))}
    with (
        ScriptedBroker(answers) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1)}) as first,
        admin(first) as kafka,
    ):
        assert kafka.delete_records({TopicPartition("t", 0): -1}) == {("t", 0): 7}
    asked = [message for name, _, message in leader.asked if name == "DeleteRecords"]
    assert [request.topics[0].partitions[0].offset for request in asked] == [7, 7]


def fetched(asked: fetching.FetchRequest) -> fetching.FetchResponse:
    """Each partition's data is its offset; partition 1 has none, and 2 has data only if it comes first."""

    def data(at: int, row: fetching.FetchPartition) -> fetching.PartitionData:
        text = b"" if row.partition == 1 or (row.partition == 2 and at) else b"%d" % row.fetch_offset
        return fetching.PartitionData(row.partition, int(row.partition == 1), records=text)

    rows = tuple(data(at, row) for at, row in enumerate(asked.topics[0].partitions))
    return fetching.FetchResponse(responses=(fetching.FetchableTopicResponse("t", partitions=rows),))


def test_records_are_read_where_the_leader_is() -> None:
    places = [
        (TopicPartition("t", 0), 7),
        (TopicPartition("t", 1), 8),
        (TopicPartition("t", 0), 9),
        (TopicPartition("t", 2), 5),
    ]
    with (
        ScriptedBroker({"Fetch": fetched}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, 1, 1)}) as first,
        admin(first) as kafka,
    ):
        assert codes_of(kafka.read_records(places)) == dict(zip(places, [b"7", 1, b"9", b"5"], strict=True))
    asked = [request for name, _, request in leader.asked if name == "Fetch"]
    assert [[(row.partition, row.fetch_offset) for row in request.topics[0].partitions] for request in asked] == [
        [(0, 7), (1, 8), (2, 5)],
        [(0, 9)],  # of one partition there is one place in a request
        [(2, 5)],  # a batch that is larger than its share of an answer comes only where nothing is before it
    ]
    assert (asked[0].max_wait_ms, asked[0].session_epoch) == (0, -1)
