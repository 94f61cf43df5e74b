"""When a node without replication loses a log directory, the logs are not recreated without an operator's command."""

import asyncio
import errno
from uuid import UUID

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_protocol.messages import assign_replicas_to_dirs as assignments
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, TopicPartitions
from kcli_server.broker.requests.metadata_view import MetadataView
from kcli_server.log.meta_properties import UnusableDirectory
from kcli_server.metadata.image import Partition
from kcli_server.node import Node
from tests.support.server_parts.logs import NOW, records
from tests.support.server_parts.one_node import OneNode

ELECT = 43
UNCLEAN = 1
ONE_DIRECTORY, TWO_DIRECTORIES = "log.dirs=/data\n", "log.dirs=/data,/more\n"


async def with_two_directories() -> OneNode:
    """Return a stopped node with one record each in partitions t-0 and t-1, which are in different log directories."""
    world = OneNode(properties=TWO_DIRECTORIES)
    world.format_directory("/more")
    node = await world.start()
    await world.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic("t", 2, 1)]))
    assert {log.path.rpartition("/")[0] for log in node.logs} == {"/data", "/more"}
    for log in node.logs:
        log.append(records(1), 0, NOW)
    await asyncio.sleep(1)  # the controller learns which directory has each replica
    await node.stop()
    return world


def partitions(node: Node) -> list[Partition]:
    return [*node.broker.image.topics["t"].partitions.values()]


def ends(node: Node) -> list[int]:
    return sorted(log.leo for log in node.logs if log.topic == "t")


async def test_a_partition_whose_directory_is_missing_has_no_leader_until_the_directory_is_back() -> None:
    world = await with_two_directories()
    world.properties += ONE_DIRECTORY
    node = await world.start()
    await asyncio.sleep(60)
    assert sorted(partition.leader for partition in partitions(node)) == [NO_LEADER, NodeId(0)]
    assert ends(node) == [1]
    await node.stop()
    world.properties += TWO_DIRECTORIES
    node = await world.start()
    assert [partition.leader for partition in partitions(node)] == [0, 0]
    assert ends(node) == [1, 1]
    await node.stop()


@pytest.mark.parametrize("lost_id", [UUID(int=1), UUID(int=2)], ids=["kcli", "kafka"])
async def test_a_sole_replica_that_is_stored_as_lost_is_offline_and_gets_no_empty_log(lost_id: UUID) -> None:
    world = await with_two_directories()
    world.properties += ONE_DIRECTORY
    node = await world.start()
    (lost,) = (index for index, partition in enumerate(partitions(node)) if partition.leader == NO_LEADER)
    image = node.broker.image
    topic = assignments.RequestTopicData(image.topics["t"].topic_id, [assignments.RequestPartitionData(lost)])
    directories = [assignments.RequestDirectoryData(lost_id, [topic])]
    request = assignments.AssignReplicasToDirsRequest(0, image.brokers[NodeId(0)].epoch, directories)
    await world.call(ApiKey.ASSIGN_REPLICAS_TO_DIRS, request, controller=True)
    await node.stop()
    node = await world.start()
    await asyncio.sleep(5)
    partition = partitions(node)[lost]
    assert (partition.leader, partition.directories, ends(node)) == (NO_LEADER, (lost_id,), [1])
    assert MetadataView(node.broker.image, "PLAINTEXT").offline_replicas(partition) == [0]
    await node.stop()


async def test_unclean_election_recreates_an_empty_partition_on_a_replaced_disk() -> None:
    world = await with_two_directories()
    world.disk.remove_tree("/more")
    world.format_directory("/more")
    node = await world.start()
    await asyncio.sleep(60)
    (lost,) = (index for index, partition in enumerate(partitions(node)) if partition.leader == NO_LEADER)
    request = ElectLeadersRequest(UNCLEAN, [TopicPartitions("t", [lost])])
    response = await world.call(ELECT, request)
    assert response.replica_election_results[0].partition_result[0].error_code == ErrorCode.NONE
    await asyncio.sleep(1)
    assert [partition.leader for partition in partitions(node)] == [0, 0]
    assert ends(node) == [0, 1]
    await node.stop()


async def test_node_with_partitions_but_an_empty_metadata_log_does_not_start() -> None:
    """The disk with the metadata log is not mounted, and its mount point was formatted by mistake."""

    world = await with_two_directories()
    world.disk.remove_tree("/data")
    world.format_directory("/data")
    with pytest.raises(UnusableDirectory) as rejected:
        await world.start()
    assert str(rejected.value) == (
        "/more/t-1 belongs to a topic, but the metadata log in /data/__cluster_metadata-0 is empty. Is the disk with "
        "the metadata log mounted? A new cluster needs log directories without partitions."
    )
    assert not world.disk.locks


async def start_without_and_with_the_second_disk(world: OneNode) -> Node:
    world.disk.fail(errno.EIO, "read", "/more/*")
    node = await world.start()
    await asyncio.sleep(60)
    assert ends(node) == []
    await node.stop()
    world.disk.heal()
    return await world.start()


async def test_missing_partition_log_is_recreated_only_once_all_log_dirs_are_readable() -> None:
    world = await with_two_directories()
    world.disk.remove_tree("/data/t-0")  # as after a crash between the creation of the topic and that of its log
    node = await start_without_and_with_the_second_disk(world)
    assert [partition.leader for partition in partitions(node)] == [0, 0]
    assert ends(node) == [0, 1]
    await node.stop()


async def test_log_moved_to_another_log_dir_is_found_when_that_dir_is_back_online() -> None:
    world = await with_two_directories()
    world.disk.rename("/data/t-0", "/more/t-0")
    node = await start_without_and_with_the_second_disk(world)
    assert [partition.leader for partition in partitions(node)] == [0, 0]
    assert ends(node) == [1, 1]
    await node.stop()
