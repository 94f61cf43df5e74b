"""Offsets over sockets: requests go to leaders, which are looked up again if they have moved."""

import pytest

from kcli.client.admin import routing
from kcli.client.admin.retries import ELECTION_S
from kcli.client.model import TopicPartition
from kcli.client.model.offsets import LogPosition
from kcli.errors import BrokerError, Unreachable
from kcli_protocol.messages import delete_records as deleting
from kcli_protocol.messages import fetch as fetching
from kcli_protocol.messages import list_offsets as listing
from kcli_protocol.messages import metadata
from kcli_protocol.special_timestamps import MAX_TIMESTAMP
from tests.support.fake_brokers.hasty import Hasty
from tests.support.fake_brokers.scripted import HANG_UP, SILENCE, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin


def led(broker: ScriptedBroker, *leaders: int, alive: int = 1) -> metadata.MetadataResponse:
    """Build Metadata for one broker, and topic t whose partitions have these leaders (-1 for none)."""
    host, port = broker.address
    partitions = tuple(
        metadata.MetadataResponsePartition(partition_index=index, leader_id=leader)
        for index, leader in enumerate(leaders)
    )
    topic = metadata.MetadataResponseTopic(name="t", partitions=partitions)
    return metadata.MetadataResponse(
        brokers=(metadata.MetadataResponseBroker(node_id=alive, host=host, port=port),), topics=(topic,)
    )


def led_by(*brokers: ScriptedBroker) -> metadata.MetadataResponse:
    """Build Metadata for topic t, with one partition led by each of these brokers."""
    partitions = tuple(
        metadata.MetadataResponsePartition(partition_index=i, leader_id=i) for i, _ in enumerate(brokers)
    )
    nodes = tuple(metadata.MetadataResponseBroker(index, *broker.address) for index, broker in enumerate(brokers))
    return metadata.MetadataResponse(
        brokers=nodes, topics=(metadata.MetadataResponseTopic(name="t", partitions=partitions),)
    )


def offsets_response(*partitions: listing.ListOffsetsPartitionResponse) -> listing.ListOffsetsResponse:
    return listing.ListOffsetsResponse(topics=(listing.ListOffsetsTopicResponse("t", partitions),))


def partition_result(
    index: int, code: int = 0, *, time: int = -1, offset: int = -1
) -> listing.ListOffsetsPartitionResponse:
    return listing.ListOffsetsPartitionResponse(index, code, time, offset, 7)


def codes_of(results: object) -> object:
    assert isinstance(results, dict)
    return {
        partition: result.code if isinstance(result, BrokerError) else result for partition, result in results.items()
    }


def test_timestamp_lookups_are_batched_to_fit_the_tiered_storage_queue() -> None:
    queue_capacity = 30

    def look_up(request):
        indexes = [partition.partition_index for partition in request.topics[0].partitions]
        accepted = [partition_result(index, offset=5) for index in indexes[:queue_capacity]]
        return offsets_response(*accepted, *(partition_result(index, -1) for index in indexes[queue_capacity:]))

    partitions = [TopicPartition("t", index) for index in range(110)]
    with (
        ScriptedBroker({"ListOffsets": look_up}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, *[1] * len(partitions))}) as first,
        admin(first) as kafka,
    ):
        assert kafka.list_offsets(dict.fromkeys(partitions, 1000)) == dict.fromkeys(partitions, LogPosition(5, -1, 7))
    requests = [request for name, _, request in leader.requests if name == "ListOffsets"]
    assert [len(request.topics[0].partitions) for request in requests] == [50, 50, 10, 40, 10]


def test_list_offsets_returns_a_result_or_error_for_each_partition() -> None:
    with (
        ScriptedBroker(
            {
                "ListOffsets": offsets_response(
                    partition_result(0, offset=5), partition_result(1, 1), partition_result(2)
                )
            }
        ) as leader,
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
    request = leader.requests[-1][2]
    assert (request.replica_id, request.isolation_level) == (-1, 0)
    assert [(r.partition_index, r.timestamp) for r in request.topics[0].partitions] == [(0, -1), (1, -1), (2, 9)]


def test_list_offsets_refreshes_metadata_after_the_leader_moved() -> None:
    responses = [offsets_response(partition_result(0, 6)), offsets_response(partition_result(0, offset=3))]
    with (
        ScriptedBroker({"ListOffsets": lambda _: responses.pop(0)}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1)}) as first,
        admin(first) as kafka,
    ):
        assert codes_of(kafka.list_offsets({TopicPartition("t", 0): -1})) == {("t", 0): LogPosition(3, -1, 7)}
    assert [name for name, *_ in first.requests].count("Metadata") == 2


def test_list_offsets_waits_once_for_a_leaderless_partition() -> None:
    """The client waits as long as an election takes, and does not wait again on the next call."""
    time = Hasty()
    with (
        ScriptedBroker({"ListOffsets": offsets_response(partition_result(0, offset=5))}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, -1)}) as first,
        admin(first, time=time) as kafka,
    ):
        for _ in range(2):
            assert codes_of(kafka.list_offsets({TopicPartition("t", 0): -1, TopicPartition("t", 1): -1})) == {
                ("t", 0): LogPosition(5, -1, 7),
                ("t", 1): 5,
            }
            waited = sum(time.slept)
    assert [name for name, *_ in leader.requests].count("ListOffsets") == 2
    assert ELECTION_S <= waited < 2 * ELECTION_S


def test_list_offsets_does_not_wait_when_all_replicas_are_offline() -> None:
    """An election cannot give the partition a leader; its broker must be started."""
    time = Hasty()
    with ScriptedBroker({"ListOffsets": offsets_response(partition_result(0, offset=5))}) as leader:
        known = led(leader, 1, -1)
        partitions = known.topics[0].partitions
        partitions[1].replica_nodes = partitions[1].offline_replicas = [7]
        with ScriptedBroker({"Metadata": known}) as first, admin(first, time=time) as kafka:
            assert codes_of(kafka.list_offsets({TopicPartition("t", 0): -1, TopicPartition("t", 1): -1})) == {
                ("t", 0): LogPosition(5, -1, 7),
                ("t", 1): 5,
            }
    assert not time.slept


def test_several_lookups_do_not_wait_when_all_replicas_are_offline() -> None:
    time = Hasty()
    lookups = [(TopicPartition("t", 1), -1), (TopicPartition("t", 1), -2)]
    with ScriptedBroker({}) as leader:
        known = led(leader, 1, -1)
        partitions = known.topics[0].partitions
        partitions[1].replica_nodes = partitions[1].offline_replicas = [7]
        with ScriptedBroker({"Metadata": known}) as first, admin(first, time=time) as kafka:
            assert codes_of(kafka.look_up_offsets(lookups)) == dict.fromkeys(lookups, 5)
    assert not time.slept


def test_a_silent_broker_holds_up_only_its_own_partitions() -> None:
    with (
        ScriptedBroker({"ListOffsets": offsets_response(partition_result(0, offset=5))}) as well,
        ScriptedBroker({"ListOffsets": SILENCE}) as mute,
        ScriptedBroker({"Metadata": lambda _: led_by(well, mute)}) as first,
        admin(first, configs={"request.timeout.ms": "1000"}) as kafka,
    ):
        offsets = kafka.list_offsets({TopicPartition("t", 0): -1, TopicPartition("t", 1): -1})
    assert codes_of(offsets) == {("t", 0): LogPosition(5, -1, 7), ("t", 1): 13}
    assert "did not answer ListOffsets" in offsets["t", 1].message


def test_error_for_an_unreachable_advertised_address_says_which_broker_has_it() -> None:
    with ScriptedBroker({}) as gone:
        pass
    with (
        ScriptedBroker({"Metadata": lambda _: led(gone, 1)}) as first,
        admin(first) as kafka,
        pytest.raises(
            Unreachable, match=f"the address of broker 1, as the broker at .*:{first.address[1]} reports it"
        ) as raised,
    ):
        kafka.list_offsets({TopicPartition("t", 0): -1})
    assert "advertised.listeners" in (raised.value.advice or "")


def test_list_offsets_splits_many_partitions_into_several_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(routing, "MAX_PARTITIONS", 2)

    def respond(request: listing.ListOffsetsRequest) -> listing.ListOffsetsResponse:
        return offsets_response(
            *(partition_result(partition.partition_index, offset=9) for partition in request.topics[0].partitions)
        )

    with (
        ScriptedBroker({"ListOffsets": respond}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, 1, 1, 1, 1)}) as first,
        admin(first) as kafka,
    ):
        assert len(kafka.list_offsets({TopicPartition("t", index): -1 for index in range(5)})) == 5
    assert [len(request.topics[0].partitions) for _, _, request in leader.requests[1:]] == [2, 2, 1]


def test_max_timestamp_lookup_is_not_sent_to_a_broker_that_lacks_it() -> None:
    with (
        ScriptedBroker({"ListOffsets": offsets_response(partition_result(0))}, {"ListOffsets": (1, 6)}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1)}) as first,
        admin(first) as kafka,
    ):
        assert codes_of(kafka.list_offsets({TopicPartition("t", 0): MAX_TIMESTAMP})) == {("t", 0): 35}
    assert [name for name, *_ in leader.requests] == ["ApiVersions"]


def test_records_are_deleted_at_leaders() -> None:
    partitions = (deleting.DeleteRecordsPartitionResult(0, 4, 0), deleting.DeleteRecordsPartitionResult(1, -1, 1))
    result = deleting.DeleteRecordsResponse(topics=(deleting.DeleteRecordsTopicResult("t", partitions),))
    with (
        ScriptedBroker({"DeleteRecords": result}) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1, 1)}) as first,
        admin(first) as kafka,
    ):
        assert codes_of(kafka.delete_records({TopicPartition("t", 0): 4, TopicPartition("t", 1): 9})) == {
            ("t", 0): 4,
            ("t", 1): 1,
        }
    assert [(r.partition_index, r.offset) for r in leader.requests[-1][2].topics[0].partitions] == [(0, 4), (1, 9)]


def test_delete_records_retry_does_not_delete_records_written_since_the_first_try() -> None:
    """Records that were written after the first request are not included."""
    result = deleting.DeleteRecordsPartitionResult(0, 7, 0)
    replies = [HANG_UP, deleting.DeleteRecordsResponse(topics=(deleting.DeleteRecordsTopicResult("t", (result,)),))]
    ends = iter([7, 8, 9])
    responses = {
        "DeleteRecords": lambda _: replies.pop(0),
        "ListOffsets": lambda _: offsets_response(partition_result(0, offset=next(ends))),
    }
    with (
        ScriptedBroker(responses) as leader,
        ScriptedBroker({"Metadata": lambda _: led(leader, 1)}) as first,
        admin(first) as kafka,
    ):
        assert kafka.delete_records({TopicPartition("t", 0): -1}) == {("t", 0): 7}
    requests = [message for name, _, message in leader.requests if name == "DeleteRecords"]
    assert [request.topics[0].partitions[0].offset for request in requests] == [7, 7]


def fetched(request: fetching.FetchRequest) -> fetching.FetchResponse:
    """Respond to a Fetch with each partition's offset as its data. Partition 1 fails; 2 has data only if first."""

    def data(at: int, partition: fetching.FetchPartition) -> fetching.PartitionData:
        text = b"" if partition.partition == 1 or (partition.partition == 2 and at) else b"%d" % partition.fetch_offset
        return fetching.PartitionData(partition.partition, int(partition.partition == 1), records=text)

    partitions = tuple(data(at, partition) for at, partition in enumerate(request.topics[0].partitions))
    return fetching.FetchResponse(responses=(fetching.FetchableTopicResponse("t", partitions=partitions),))


def test_recent_leaders_are_looked_up_only_if_they_are_not_remembered() -> None:
    with_leader, offline = TopicPartition("t", 0), TopicPartition("t", 1)
    with ScriptedBroker({"Metadata": lambda _: led(broker, 1, -1)}) as broker, admin(broker) as kafka:
        assert kafka.recent_leaders([with_leader, offline]) == {with_leader: 1}
        broker.requests.clear()
        assert (kafka.recent_leaders([with_leader]), broker.requests) == ({with_leader: 1}, [])


def test_read_records_fetches_each_offset_from_the_leader() -> None:
    positions = [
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
        assert codes_of(kafka.read_records(positions)) == dict(zip(positions, [b"7", 1, b"9", b"5"], strict=True))
    requests = [request for name, _, request in leader.requests if name == "Fetch"]
    assert [
        [(partition.partition, partition.fetch_offset) for partition in request.topics[0].partitions]
        for request in requests
    ] == [
        [(0, 7), (1, 8), (2, 5)],
        [(0, 9)],  # a request has only one offset per partition
        [(2, 5)],  # a batch that exceeds its share of a response is returned only if it comes first
    ]
    assert (requests[0].max_wait_ms, requests[0].session_epoch) == (0, -1)


@pytest.mark.parametrize(("lagging_responses", "result"), [(3, LogPosition(0, -1, 7)), (1000, 3)])
def test_list_offsets_waits_briefly_and_once_for_a_leader_that_does_not_know_its_partition(lagging_responses, result):
    time = Hasty()
    codes = iter([3] * lagging_responses)
    ends = {TopicPartition("t", 0): -1, TopicPartition("t", 1): -1}
    with (
        ScriptedBroker({"ListOffsets": offsets_response(partition_result(0, offset=5))}) as current,
        ScriptedBroker(
            {"ListOffsets": lambda _: offsets_response(partition_result(1, next(codes, 0), offset=0))}
        ) as lagging,
        ScriptedBroker({"Metadata": lambda _: led_by(current, lagging)}) as first,
        admin(first, time=time) as kafka,
    ):
        for _ in range(2):
            assert codes_of(kafka.list_offsets(ends)) == {("t", 0): LogPosition(5, -1, 7), ("t", 1): result}
    assert sum(time.slept) < ELECTION_S + 1


def test_list_offsets_does_not_wait_for_a_partition_that_the_metadata_lacks() -> None:
    time = Hasty()
    with ScriptedBroker({"Metadata": lambda _: led(broker, 1)}) as broker, admin(broker, time=time) as kafka:
        assert codes_of(kafka.list_offsets({TopicPartition("t", 1): -1})) == {("t", 1): 3}
    assert time.slept == []


def test_each_replica_reports_its_own_log_end_although_another_address_is_not_a_broker() -> None:
    partition = TopicPartition("t", 0)
    responses = {"Metadata": lambda _: led_by(leader, follower, stranger)}
    with (
        ScriptedBroker(responses | {"ListOffsets": offsets_response(partition_result(0, offset=0))}) as leader,
        ScriptedBroker(responses | {"ListOffsets": offsets_response(partition_result(0, offset=500))}) as follower,
        ScriptedBroker({"ApiVersions": b"HTTP/1.1 400 Bad Request\r\n\r\n"}) as stranger,
        admin(leader) as client,
    ):
        ends = client.log_end_offsets({broker: [partition] for broker in range(3)})
    assert [ends[broker][partition].offset for broker in (0, 1)] == [0, 500]
    assert isinstance(ends[2], Unreachable)
    assert [request.replica_id for name, _, request in follower.requests if name == "ListOffsets"] == [-2]
