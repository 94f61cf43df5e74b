"""Makes a broker the leader of a partition, for `leader_commands` and for injected errors that must be real.

Any node can do it, because it sends the requests of an administrator to the active controller: a reassignment that
puts the broker first, and a preferred election. So the controller's own elections do not move the leader back.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, TopicPartitions
from kcli_server.active_controller.partition_reassignment import reassign_partitions
from kcli_server.active_controller.requested_elections import run_elections
from kcli_server.broker.broker import Broker
from kcli_server.local_control.deadline import Deadline
from kcli_server.metadata.image import Partition


async def move(broker: Broker, topic: str, index: int, to: int, timeout_s: float) -> None:
    """Make broker `to` the partition's leader, and return once this node knows the new leader.

    If the broker has no replica, it replaces the last replica. Raises Rejected.
    """
    deadline = Deadline(timeout_s)
    name = f"{topic}-{index}"

    def partition() -> Partition:
        return require_partition(broker, topic, index)

    def is_preferred() -> bool:
        return partition().replicas[0] == to and to in partition().isr and not is_reassigning(partition())

    if is_reassigning(partition()):
        raise Rejected(ErrorCode.REASSIGNMENT_IN_PROGRESS, f"{name} is being reassigned")
    out_of_sync = f"broker {to} is not in the ISR of {name}"
    await deadline.wait_until(lambda: to in partition().isr or to not in partition().replicas, out_of_sync)
    replicas = partition().replicas
    if replicas[0] != to:
        reordered = [to, *(replica for replica in replicas if replica != to)][: len(replicas)]
        topics = [ReassignableTopic(topic, [ReassignablePartition(index, reordered)])]
        reassignment = AlterPartitionReassignmentsRequest(topics=topics)
        response = await _send(broker, ApiKey.ALTER_PARTITION_REASSIGNMENTS, reassign_partitions, reassignment)
        _raise_error(response.responses[0].partitions[0])
    await deadline.wait_until(is_preferred, out_of_sync)
    election = ElectLeadersRequest(topic_partitions=[TopicPartitions(topic, [index])])
    response = await _send(broker, ApiKey.ELECT_LEADERS, run_elections, election)
    _raise_error(response.replica_election_results[0].partition_result[0])
    await deadline.wait_until(lambda: partition().leader == to, f"broker {to} does not lead {name}")
    await broker.replica_manager.wait_until_applied()


def require_partition(broker: Broker, topic: str, index: int) -> Partition:
    """Return a partition's metadata. Raises Rejected if the partition does not exist."""
    topics = broker.image.topics
    if topic not in topics or index not in topics[topic].partitions:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no partition {topic}-{index}")
    return topics[topic].partitions[index]


def is_reassigning(partition: Partition) -> bool:
    return bool(partition.adding_replicas or partition.removing_replicas)


async def _send(broker: Broker, api_key: int, handle: Callable[..., Any], request: object) -> Any:
    """Send a request to the active controller. If that is this node, `handle` serves the request."""
    local = partial(handle, broker.controller, broker.config.static)
    return await broker.controller_channel.request(api_key, request, local=local)


def _raise_error(result: Any) -> None:
    if result.error_code not in (ErrorCode.NONE, ErrorCode.ELECTION_NOT_NEEDED):
        raise Rejected(ErrorCode(result.error_code), result.error_message)
