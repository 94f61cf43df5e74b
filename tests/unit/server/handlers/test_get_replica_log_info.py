"""GetReplicaLogInfo: the log end offset and leader epochs of replicas. Source: KIP-966, part 2."""

from uuid import UUID

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.get_replica_log_info import (
    GetReplicaLogInfoRequest,
    GetReplicaLogInfoResponse,
    PartitionLogInfo,
    TopicPartitionLogInfo,
    TopicPartitions,
)
from kcli_server.log.partition_log import AppendOrigin
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.unit.server.handlers.worlds import plane


async def tell(p: DataPlane, *indexes: int) -> list[PartitionLogInfo]:
    response = await p.call(GetReplicaLogInfoRequest([TopicPartitions(topic_id("a"), indexes)]), 0)
    (topic,) = response.topic_partition_log_info_list
    assert topic.topic_id == topic_id("a")
    assert response.broker_epoch == p.broker.broker_epoch
    return list(topic.partition_log_info)


def append(p: DataPlane) -> None:
    p.partition("a").append(p.batch(b"v"), all_replicas=False, origin=AppendOrigin.COORDINATOR)


async def test_replica_log_info_has_last_written_epoch_even_without_a_leader() -> None:
    p = plane(a=1)
    assert await tell(p, 0) == [PartitionLogInfo(0, 0, 0, 0)]
    append(p)
    p.publish(p.registration("a", epoch=4, partition_epoch=1))
    assert await tell(p, 0) == [PartitionLogInfo(0, 0, 4, 1)]
    append(p)
    leaderless = p.registration("a", leader=-1, epoch=5, isr=(), partition_epoch=2)
    p.publish(leaderless)
    assert await tell(p, 0) == [PartitionLogInfo(0, 4, 5, 2)]


async def test_replica_log_info_of_an_unknown_partition_has_an_error() -> None:
    p = plane(a=1)
    assert await tell(p, 7) == [PartitionLogInfo(7, -1, -1, -1, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)]


async def test_replica_log_info_response_is_truncated_at_1000_partitions() -> None:
    p = plane(a=1)
    topics = [TopicPartitions(topic_id("a"), range(999)), TopicPartitions(UUID(int=1), (5, 6, 7))]
    response = await p.call(GetReplicaLogInfoRequest(topics), 0)
    assert response.truncated
    assert [len(topic.partition_log_info) for topic in response.topic_partition_log_info_list] == [999, 1]


def test_get_replica_log_info_encoding_matches_kafkas_schema() -> None:
    """The bytes were written by hand from the schema in Kafka's development branch; no release has the API yet."""
    id_ = UUID(int=0x0102030405060708090A0B0C0D0E0F10)
    request = GetReplicaLogInfoRequest([TopicPartitions(id_, (1, 2))])
    wire = "02 0102030405060708090a0b0c0d0e0f10 03 00000001 00000002 00 00"
    assert api.encode_request(ApiKey.GET_REPLICA_LOG_INFO, 0, request) == bytes.fromhex(wire)
    assert api.encode_request(ApiKey.GET_REPLICA_LOG_INFO, 0, GetReplicaLogInfoRequest(None)) == b"\0\0"
    partitions = (PartitionLogInfo(1, 5, 6, 1 << 32, 0),)
    response = GetReplicaLogInfoResponse(3, 9, True, (TopicPartitionLogInfo(id_, partitions),))
    expected = "00000003 0000000000000009 01 02 0102030405060708090a0b0c0d0e0f10"
    expected += "02 00000001 00000005 00000006 0000000100000000 0000 00 00 00"
    assert api.encode_response(ApiKey.GET_REPLICA_LOG_INFO, 0, response) == bytes.fromhex(expected)
    assert (
        api.decode_response(
            ApiKey.GET_REPLICA_LOG_INFO, 0, api.encode_response(ApiKey.GET_REPLICA_LOG_INFO, 0, response)
        )
        == response
    )
