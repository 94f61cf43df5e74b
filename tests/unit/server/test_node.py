"""A whole node: start, stop, restart, and rejected configs."""

import asyncio
import errno
import struct

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.describe_cluster import DescribeClusterRequest
from kcli_protocol.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource
from kcli_protocol.messages.describe_quorum import DescribeQuorumRequest, RequestPartitionData, RequestTopicData
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_server.listeners import CannotListen
from kcli_server.log.meta_properties import UnusableDirectory
from kcli_server.node import CannotStart
from kcli_server.quorum.metadata_snapshots import SnapshotId, Snapshots
from tests.sim.inodes import Temper
from tests.sim.loop import simulate
from tests.support.server_parts.one_node import OneNode
from tests.support.servers.nodes import CLUSTER_ID

TOPIC = 2
METADATA_DIRECTORY = "/data/__cluster_metadata-0"
LOG = f"{METADATA_DIRECTORY}/00000000000000000000.log"
FREQUENT_SNAPSHOTS = "metadata.log.segment.ms=500\nmetadata.log.max.record.bytes.between.snapshots=500\n"


async def create(world: OneNode, *names: str, partitions: int = 2) -> list[int]:
    request = CreateTopicsRequest([CreatableTopic(name, partitions, 1) for name in names])
    return [topic.error_code for topic in (await world.call(ApiKey.CREATE_TOPICS, request)).topics]


async def leaders(world: OneNode, name: str) -> list[tuple[int, int]]:
    """(leader, leader epoch) of each partition, according to Metadata."""
    response = await world.call(ApiKey.METADATA, MetadataRequest([MetadataRequestTopic(name=name)], False))
    return [(partition.leader_id, partition.leader_epoch) for partition in response.topics[0].partitions]


async def test_metadata_delay_hides_each_change_for_that_long() -> None:
    world = OneNode(properties="metadata.delay.ms=1000\n")
    await world.start()
    assert await create(world, "first") == [0]
    await asyncio.sleep(0.6)
    assert await create(world, "first", "second") == [ErrorCode.TOPIC_ALREADY_EXISTS, 0]
    assert await leaders(world, "first") == []
    await asyncio.sleep(0.6)
    assert await leaders(world, "first") == [(0, 0), (0, 0)]
    assert await leaders(world, "second") == []
    await world.node.stop()
    await world.start()
    assert [leader for leader, _ in await leaders(world, "second")] == [0, 0]
    await world.node.stop()


async def test_created_topics_survive_a_power_cut() -> None:
    world = OneNode()
    await world.start()
    assert await create(world, "first", "second") == [0, 0]
    ids = {name: topic.topic_id for name, topic in world.node.broker.image.topics.items()}
    world.power_cut()
    await world.start()
    assert {name: topic.topic_id for name, topic in world.node.broker.image.topics.items()} == ids
    assert [leader for leader, _ in await leaders(world, "second")] == [0, 0]
    assert await create(world, "first") == [ErrorCode.TOPIC_ALREADY_EXISTS]
    await world.node.stop()


async def test_topic_differing_only_in_case_is_rejected_on_case_insensitive_disk(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world = OneNode()
    has = world.disk.exists
    monkeypatch.setattr(world.disk, "exists", lambda path: has(path) or has(path.lower()))
    await world.start()
    assert await create(world, "orders") == [0]
    assert await create(world, "Orders", "payments") == [ErrorCode.INVALID_TOPIC_EXCEPTION, 0]
    assert await create(world, "Refunds", "refunds") == [0, ErrorCode.INVALID_TOPIC_EXCEPTION]
    await world.node.stop()


async def test_describe_configs_reports_the_actual_port_of_the_metrics_listener() -> None:
    world = OneNode(properties="metrics.listener=node:0\n")
    node = await world.start()
    assert node.metrics is not None
    resource = DescribeConfigsResource(4, "0", ["metrics.listener"])
    response = await world.call(ApiKey.DESCRIBE_CONFIGS, DescribeConfigsRequest([resource]))
    assert [config.value for config in response.results[0].configs] == [f"node:{node.metrics.port}"]
    await node.stop()


@pytest.mark.slow
async def test_concurrent_create_topics_sees_a_large_topic_still_being_created() -> None:
    """The large topic's thousands of metadata records are prepared in small steps."""

    world = OneNode()
    await world.start()
    creations = create(world, "large", partitions=3_000), create(world, "large"), create(world, "other")
    assert await asyncio.gather(*creations) == [[0], [ErrorCode.TOPIC_ALREADY_EXISTS], [0]]
    await world.node.stop()


async def test_corrupt_metadata_log_is_truncated_with_advice_on_recovering_the_rest(
    caplog: pytest.LogCaptureFixture,
) -> None:
    world = OneNode()
    await world.start()
    assert await create(world, "first") == [0]
    size = world.disk.size(LOG)
    assert await create(world, "second") == [0]
    world.power_cut()
    corrupt = world.disk.open(LOG)
    lost = corrupt.size() - size
    corrupt.pwritev([b"x" * 40], size + 30)
    corrupt.sync()
    corrupt.close()
    await world.start()
    assert list(world.node.broker.image.topics) == ["first"]
    messages = next(message for message in caplog.messages if "cannot be read beyond" in message)
    assert messages.startswith(
        "the metadata log in /data/__cluster_metadata-0 cannot be read beyond offset 16: its last "
        f"{lost} bytes are truncated. Keep the other controllers running until this node has fetched them"
    )
    await world.node.stop()


async def test_clean_shutdown_gives_up_leadership_and_a_restart_regains_it() -> None:
    """KIP-841, KIP-966: a stopped replica stays in the ELR, so the next start needs no unclean election."""

    world = OneNode()
    await world.start()
    await create(world, "first", partitions=1)
    assert await leaders(world, "first") == [(0, 0)]
    await world.node.stop()
    stopped = world.node.broker.image.topics["first"].partitions[0]
    assert (stopped.leader, stopped.isr, stopped.elr) == (NO_LEADER, (), (0,))
    epoch = world.node.broker.image.brokers[NodeId(0)].epoch
    await world.start()
    assert await leaders(world, "first") == [(0, 2)]
    assert world.node.logs.clean_epoch == epoch
    started = world.node.broker.image.topics["first"].partitions[0]
    assert (started.isr, started.elr, started.leader_recovery_state) == ((0,), (), 0)
    await world.node.stop()


async def test_metadata_is_restored_from_a_snapshot_and_the_log_after_it() -> None:
    world = OneNode(properties="metadata.log.max.record.bytes.between.snapshots=1000\n")
    await world.start()
    for name in "abcdefgh":
        await create(world, name)
    world.node.quorum.maintain_snapshots()
    image = world.node.broker.image
    await asyncio.sleep(1)
    id_ = SnapshotId(image.offset + 1, image.epoch)
    assert f"/data/__cluster_metadata-0/{id_.file_name}" in [
        f"/data/__cluster_metadata-0/{name}" for name in world.disk.list("/data/__cluster_metadata-0")
    ]
    await create(world, "after")
    world.power_cut()
    await world.start()
    assert sorted(world.node.broker.image.topics) == sorted(["after", *"abcdefgh"])
    assert world.node.broker.image.features == image.features
    await world.node.stop()


async def test_delete_topics_removes_the_partition_directories() -> None:
    world = OneNode()
    await world.start()
    await create(world, "gone")
    response = await world.call(ApiKey.DELETE_TOPICS, DeleteTopicsRequest(topics=[DeleteTopicState("gone")]))
    assert [result.error_code for result in response.responses] == [0]
    assert [name for name in world.disk.list("/data") if name.startswith("gone-") and "delete" not in name] == []
    with pytest.raises(Rejected) as rejected:
        world.node.broker.partition("gone", 0)
    assert rejected.value.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert await create(world, "gone") == [0]
    await world.node.stop()


async def test_log_unknown_to_the_metadata_is_renamed_as_stray() -> None:
    world = OneNode()
    await world.start()
    await world.node.stop()
    world.disk.make_dirs("/data/stranger-0")
    await world.start()
    assert [name.endswith("-stray") for name in world.disk.list("/data") if "stranger" in name] == [True]
    await world.node.stop()


@pytest.mark.parametrize("is_in_first_response", [False, True])
async def test_an_auto_created_topic_is_unknown_in_the_first_response_by_default(is_in_first_response: bool) -> None:
    world = OneNode(properties="auto.create.topics.in.first.response=true\n" if is_in_first_response else "")
    await world.start()
    response = await world.call(ApiKey.METADATA, MetadataRequest([MetadataRequestTopic(name="orders")]))
    assert response.topics[0].error_code == (0 if is_in_first_response else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    await world.node.stop()


async def test_metadata_request_auto_creates_a_topic_only_where_allowed() -> None:
    world = OneNode(properties="num.partitions=3\n")
    await world.start()
    topics = [MetadataRequestTopic(name=name) for name in ("asked", "bad name", "__consumer_offsets")]
    await world.call(ApiKey.METADATA, MetadataRequest(topics))
    response = await world.call(ApiKey.METADATA, MetadataRequest(topics))
    assert [(topic.error_code, len(topic.partitions)) for topic in response.topics] == [
        (ErrorCode.NONE, 3),
        (ErrorCode.INVALID_TOPIC_EXCEPTION, 0),
        (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0),
    ]
    response = await world.call(ApiKey.METADATA, MetadataRequest([MetadataRequestTopic(name="other")], False))
    assert [topic.error_code for topic in response.topics] == [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
    await world.node.stop()


async def test_altered_topic_config_is_applied_to_the_partition_log() -> None:
    world = OneNode()
    await world.start()
    await create(world, "first")
    change = AlterConfigsResource(TOPIC, "first", [AlterableConfig("max.message.bytes", 0, "500")])
    response = await world.call(ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsRequest([change]))
    assert [result.error_code for result in response.responses] == [0]
    assert world.node.broker.partition("first", 1).log.configs.max_message_bytes == 500
    request = DescribeConfigsRequest([DescribeConfigsResource(TOPIC, "first", ["max.message.bytes"])])
    configs = (await world.call(ApiKey.DESCRIBE_CONFIGS, request)).results[0].configs
    assert [(config.name, config.value, config.config_source) for config in configs] == [
        ("max.message.bytes", "500", 1)
    ]
    await world.node.stop()


async def test_describe_quorum_and_describe_cluster_on_a_single_node() -> None:
    world = OneNode()
    await world.start()
    request = DescribeQuorumRequest([RequestTopicData("__cluster_metadata", [RequestPartitionData(0)])])
    partition = (await world.call(ApiKey.DESCRIBE_QUORUM, request, controller=True)).topics[0].partitions[0]
    assert (partition.error_code, partition.leader_id, partition.high_watermark) == (0, 0, world.node.quorum.log.leo)
    other = DescribeQuorumRequest([RequestTopicData("other", [RequestPartitionData(0)])])
    partition = (await world.call(ApiKey.DESCRIBE_QUORUM, other)).topics[0].partitions[0]
    assert partition.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    cluster = await world.call(ApiKey.DESCRIBE_CLUSTER, DescribeClusterRequest())
    assert (cluster.cluster_id, [(b.broker_id, b.host, b.port) for b in cluster.brokers]) == (
        CLUSTER_ID,
        [(0, "node", 9092)],
    )
    controllers = await world.call(ApiKey.DESCRIBE_CLUSTER, DescribeClusterRequest(endpoint_type=2), controller=True)
    assert [(c.broker_id, c.port) for c in controllers.brokers] == [(0, 9093)]
    with pytest.raises(Rejected) as rejected:
        await world.call(ApiKey.DESCRIBE_CLUSTER, DescribeClusterRequest(endpoint_type=2))
    assert rejected.value.code == ErrorCode.MISMATCHED_ENDPOINT_TYPE
    await world.node.stop()


async def test_metadata_log_write_error_is_fatal_to_the_node() -> None:
    world = OneNode()
    await world.start()
    world.disk.fail(errno.EIO, "write", "/data/__cluster_metadata-0/*.log")
    with pytest.raises(Rejected) as rejected:
        await create(world, "never")
    assert rejected.value.code in (ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NOT_CONTROLLER)
    assert world.node.fatal.done()
    await world.node.stop()


def test_a_start_on_a_full_disk_ends_with_one_line_and_no_traceback(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        world = OneNode()
        world.disk.fail(errno.ENOSPC, "write", "*/quorum-state*")
        with pytest.raises(CannotStart, match=r"The metadata log failed: .*No space left on device"):
            await world.start()
        await world.node.stop()

    simulate(main())
    assert not [line for line in caplog.records if line.exc_info]


async def test_log_directory_of_another_node_is_rejected_and_left_unchanged() -> None:
    world = OneNode(properties="broker.id=0\n")
    before = world.disk.read("/data/meta.properties")
    world.properties = world.properties.replace("node.id=0", "node.id=5").replace("0@node", "5@node")
    world.properties = world.properties.replace("broker.id=0", "broker.id=5")
    with pytest.raises(UnusableDirectory, match="was formatted for node 0"):
        await world.start()
    assert world.disk.read("/data/meta.properties") == before
    assert world.disk.list("/data") == [".lock", "__cluster_metadata-0", "meta.properties"]


async def test_node_fails_to_start_if_its_listener_port_is_in_use() -> None:
    world = OneNode()
    await world.start()
    other = OneNode()
    other.network = world.network
    with pytest.raises(CannotListen, match="Cannot listen on PLAINTEXT://node:9092"):
        await other.start()
    await world.node.stop()


async def test_max_connections_delays_clients_but_not_the_controller_listener() -> None:
    """Clients beyond the limit wait for a free slot. A node of the quorum is served at once."""
    api_versions = struct.pack(">ihhih", 10, 18, 0, 0, -1)

    world = OneNode(properties="max.connections=2\n")
    await world.start()
    clients = world.network.host("clients")
    served_ports: list[int] = []

    class Client(asyncio.Protocol):
        def __init__(self, port: int) -> None:
            self.port = port

        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            transport.write(api_versions)  # type: ignore[attr-defined]

        def data_received(self, data: bytes) -> None:
            served_ports.append(self.port)

    for port in (9092, 9092, 9092, 9093):
        await clients.dial(lambda: Client(port), "node", port)  # noqa: B023
    await asyncio.sleep(1)
    assert served_ports == [9092, 9092, 9093]
    change = AlterableConfig("max.connections", 0, "3")
    await world.call(
        ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsRequest([AlterConfigsResource(4, "", [change])])
    )
    await asyncio.sleep(1)
    assert served_ports == [9092, 9092, 9093, 9092], "the client that waited is served"
    await world.node.stop()


async def create_until_snapshots_expire(world: OneNode) -> list[str]:
    names = [f"topic-{number}" for number in range(8)]
    for name in names:
        assert await create(world, name) == [0]
        await asyncio.sleep(1.55)
    return names


def metadata_segments(world: OneNode) -> list[int]:
    return sorted(int(name[:-4]) for name in world.disk.list(METADATA_DIRECTORY) if name.endswith(".log"))


async def test_metadata_segments_are_deleted_with_their_snapshots() -> None:
    """KIP-630: only the segment that has the log's start offset remains of those before the oldest snapshot."""
    world = OneNode(properties=f"{FREQUENT_SNAPSHOTS}metadata.max.retention.bytes=2048\n")
    await world.start()
    names = await create_until_snapshots_expire(world)
    first, second, *_ = metadata_segments(world)
    assert 0 < first <= world.node.quorum.log.log_start_offset < second
    world.power_cut()
    await world.start()
    assert sorted(world.node.broker.image.topics) == names
    await world.node.stop()


@pytest.mark.parametrize("suffix", [".part", ".tmp"])
async def test_unfinished_metadata_snapshot_is_removed_at_the_next_start(suffix: str) -> None:
    world = OneNode(properties=FREQUENT_SNAPSHOTS)
    await world.start()
    names = await create_until_snapshots_expire(world)
    await world.node.stop()
    unfinished = f"{METADATA_DIRECTORY}/00000000000000009999-0000000001.checkpoint{suffix}"
    world.disk.replace(unfinished, b"half of a snapshot")
    await world.start()
    assert not world.disk.exists(unfinished)
    assert sorted(world.node.broker.image.topics) == names
    await world.node.stop()


async def test_metadata_log_beyond_its_retention_shrinks_at_the_next_start() -> None:
    world = OneNode(properties=FREQUENT_SNAPSHOTS)
    await world.start()
    await create_until_snapshots_expire(world)
    await world.node.stop()
    snapshots = Snapshots(world.disk, METADATA_DIRECTORY)
    for expired in snapshots.ids()[1:-2]:  # version 0.7 deleted these, and left the segments
        snapshots.remove(expired)
    world.properties += "metadata.max.retention.bytes=2048\nmetadata.log.max.record.bytes.between.snapshots=99999\n"
    await world.start()
    await asyncio.sleep(2)
    first, second, *_ = metadata_segments(world)
    assert 0 < first <= snapshots.ids()[1].end_offset < second
    await world.node.stop()


@pytest.mark.parametrize("temper", Temper)
async def test_power_cut_at_any_step_of_the_deletion_of_metadata_loses_nothing(temper: Temper) -> None:
    world = OneNode(properties=f"{FREQUENT_SNAPSHOTS}metadata.max.retention.bytes=2048\n")
    await world.start()
    crashed_disks = []

    def crash_a_copy(operation: str, path: str) -> None:
        if operation in ("rename", "remove", "sync_dir") and path.startswith(METADATA_DIRECTORY):
            crashed_disks.append((world.disk.crashed(world.rng, temper), set(world.node.broker.image.topics)))

    await create_until_snapshots_expire(world)
    world.disk.before = crash_a_copy
    await create(world, "last")
    await asyncio.sleep(2)
    world.power_cut()
    assert len(crashed_disks) > 5
    for world.disk, acknowledged in crashed_disks:
        await world.start()
        assert acknowledged <= world.node.broker.image.topics.keys()
        world.power_cut()
