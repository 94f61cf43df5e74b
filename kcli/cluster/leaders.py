"""Find and move the leader of a partition, or the coordinator of a group or transactional id, in a local cluster.

A coordinator is the leader of a partition of an internal topic. The nodes' side is in `local_control/leader_commands`.
"""

from collections.abc import Callable
from typing import NamedTuple

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.metadata_sync import REPLY_S, sync_unless_partitioned
from kcli.cluster.node_commands import TIMEOUT_S, send_command
from kcli.cluster.node_directory import RUNNING
from kcli.cluster.nodes import dir_option
from kcli.cluster.own_client import not_running
from kcli.errors import Failure
from kcli.text import spelling
from kcli_protocol.hashing import partition_for
from kcli_protocol.ids import NO_LEADER, OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from kcli_server.model.cluster_directory import CREATE_INTERNAL_TOPIC, DESCRIBE_LEADERS, MOVE_LEADER


class _TopicView(NamedTuple):
    """A topic in one node's metadata. `partitions` is empty if the topic does not exist.

    partitions  the leader and the replicas of each partition
    brokers     each registered broker's id, and whether the broker can become a leader
    """

    offset: int
    node: int
    partitions: list[tuple[int, list[int]]]
    brokers: list[tuple[int, bool]]


def leader(cluster: LocalCluster, topic: str, partition: int) -> int | None:
    """The leader of a partition; None if it has none. Raises Failure."""
    node, _ = _partition(_describe(cluster, topic), topic, partition)
    return None if node == NO_LEADER else node


def move_leader(cluster: LocalCluster, topic: str, partition: int, to: int, timeout_s: float = TIMEOUT_S) -> None:
    """Make the replica on broker `to` the leader of a partition, and wait until all nodes know that. Raises Failure."""
    view = _describe(cluster, topic)
    _, replicas = _partition(view, topic, partition)
    _check_broker(cluster, view, to)
    if to not in replicas:
        raise Failure(
            f"Broker {to} has no replica of {topic}-{partition}: its replicas are {', '.join(map(str, replicas))}.",
            "Choose one of them, or reassign the partition first: kcli reassign --help",
        )
    _move(cluster, view, topic, partition, to, timeout_s)


class Coordinated(NamedTuple):
    """The group id or transactional id whose coordinator is looked up or moved. It need not exist yet."""

    group: str | None
    transactional_id: str | None

    def __str__(self) -> str:
        return f"transactional id '{self.transactional_id}'" if self.group is None else f"group '{self.group}'"


def coordinator(
    cluster: LocalCluster, subject: Coordinated, approve_creation: Callable[[], None] = lambda: None
) -> int | None:
    """Return the coordinator of a group or transactional id, or None if it has none. Raises Failure.

    approve_creation  called before this creates the internal topic, which the first client would otherwise do
    """
    view, _, partition = _coordinator_partition(cluster, subject, approve_creation, TIMEOUT_S)
    node, _ = view.partitions[partition]
    return None if node == NO_LEADER else node


def move_coordinator(cluster: LocalCluster, subject: Coordinated, to: int, timeout_s: float = TIMEOUT_S) -> None:
    """Make broker `to` the coordinator, giving it a replica of the internal partition if it lacks one.

    Raises Failure.
    """
    view, topic, partition = _coordinator_partition(cluster, subject, lambda: None, timeout_s)
    _check_broker(cluster, view, to)
    _move(cluster, view, topic, partition, to, timeout_s)


def _coordinator_partition(
    cluster: LocalCluster, subject: Coordinated, approve_creation: Callable[[], None], timeout_s: float
) -> tuple[_TopicView, str, int]:
    keys = [key for key in subject if key is not None]
    if len(keys) != 1:
        raise Failure("Specify exactly one of a group and a transactional id.")
    topic = TRANSACTIONS_TOPIC if subject.group is None else OFFSETS_TOPIC
    if not (isinstance(keys[0], str) and keys[0] and spelling.is_text(keys[0])):
        raise Failure(f"The {subject} is invalid.", "Is a shell variable unset?")
    view = _describe(cluster, topic)
    if not view.partitions:
        approve_creation()
        _send(cluster, view, CREATE_INTERNAL_TOPIC, {"topic": topic}, timeout_s)
        view = _describe(cluster, topic)
    return view, topic, partition_for(keys[0], len(view.partitions))


def _describe(cluster: LocalCluster, topic: str) -> _TopicView:
    """Return a topic as seen by the node that has the latest metadata."""
    replies = send_command(cluster.directories(), DESCRIBE_LEADERS, {"topic": topic})
    if not replies:
        raise not_running(cluster)
    return max(_TopicView(node=node, **reply) for node, reply in replies.items())


def _partition(view: _TopicView, topic: str, partition: int) -> tuple[int, list[int]]:
    if not view.partitions:
        raise Failure(f"There is no topic {topic!r}.", "Create it first: kcli topics create --help")
    if isinstance(partition, bool) or partition not in range(len(view.partitions)):
        raise Failure(f"Topic {topic!r} has no partition {partition!r}: its last one is {len(view.partitions) - 1}.")
    return view.partitions[partition]


def _check_broker(cluster: LocalCluster, view: _TopicView, node: int) -> None:
    can_lead = dict(view.brokers)
    if type(node) is not int or node not in can_lead:
        raise Failure(f"The cluster has no broker {node!r}: it has {', '.join(map(str, can_lead))}.")
    # The controller notices a broker that was killed or paused only after its session timeout.
    status = next((directory.state().status for directory in cluster.directories() if directory.node == node), RUNNING)
    if status != RUNNING or not can_lead[node]:
        raise Failure(
            f"Broker {node} cannot lead: it is {'fenced' if status == RUNNING else status}.",
            f"See: kcli cluster status{dir_option(cluster)}",
        )


def _move(cluster: LocalCluster, view: _TopicView, topic: str, partition: int, to: int, timeout_s: float) -> None:
    _send(cluster, view, MOVE_LEADER, {"topic": topic, "partition": partition, "to": to}, timeout_s)
    sync_unless_partitioned(cluster, timeout_s)


def _send(cluster: LocalCluster, view: _TopicView, name: str, arguments: dict[str, object], timeout_s: float) -> None:
    directory = cluster.directory(view.node)
    if not send_command([directory], name, arguments | {"timeout_s": timeout_s}, timeout_s=timeout_s + REPLY_S):
        raise Failure(f"Node {view.node} is {directory.state().status}, and has not completed the move.", "Try again.")
