"""Which reassignments the controller of a Kafka release accepts, and which replicas it waits for before it ends one.

The planners and the commands that run a plan call the same function, so a plan that was just made can be applied.

Source: KafkaController (ZooKeeper); ReplicationControlManager and PartitionReassignmentReplicas (KRaft).
"""

from collections.abc import Collection, Sequence
from enum import StrEnum
from typing import NamedTuple

from kcli.brokers.plan.features import FIRST_LEVEL_OF_4_3, FIRST_LEVEL_OF_4_4
from kcli.reassignments.model import Release, ReplicaLayout


class Controller(NamedTuple):
    """The facts from which the active controller decides whether to accept a reassignment.

    cordoned      the brokers that have cordoned all their log directories
    unregistered  the brokers that are known to have no registration; a broker that is only down stays registered
    """

    release: Release
    alive: Collection[int]
    cordoned: Collection[int] = ()
    unregistered: Collection[int] = ()


class BrokerState(StrEnum):
    NOT_ALIVE = "not alive"
    CORDONED = "cordoned"
    NOT_REGISTERED = "not registered"


class Obstacle(NamedTuple):
    """A broker that keeps a reassignment from ending.

    is_rejected  whether the controller rejects the request; otherwise it accepts it, and waits for the broker
    """

    broker: int
    state: BrokerState
    is_rejected: bool

    def __str__(self) -> str:
        return f"broker {self.broker} is {self.state}"


def release_of(*, finalized_level: int, highest_level: int) -> Release:
    """Return the release of a node with these metadata.version levels. A ZooKeeper cluster has no finalized level."""
    if not finalized_level:
        return Release.ZOOKEEPER
    if highest_level >= FIRST_LEVEL_OF_4_4:
        return Release.KRAFT_4_4
    return Release.KRAFT_4_3 if highest_level >= FIRST_LEVEL_OF_4_3 else Release.KRAFT_3


def controller_of(layout: ReplicaLayout) -> Controller:
    return Controller(layout.release, layout.brokers.keys(), layout.cordoned, layout.unregistered)


def find_obstacle(controller: Controller, replicas: Sequence[int], target: Sequence[int]) -> Obstacle | None:
    """Return why a partition cannot be reassigned from `replicas` to `target` now, or None. Rejections come first.

    replicas  the replicas before the reassignment, without those that are being added
    """
    release = controller.release
    for broker in sorted(target):
        if broker in controller.unregistered and release is not Release.ZOOKEEPER:
            return Obstacle(broker, BrokerState.NOT_REGISTERED, is_rejected=True)
        if broker in controller.cordoned and release is not Release.KRAFT_4_3:
            return Obstacle(broker, BrokerState.CORDONED, is_rejected=True)
        if broker not in controller.alive and broker not in replicas and release is Release.ZOOKEEPER:
            return Obstacle(broker, BrokerState.NOT_ALIVE, is_rejected=True)
    for broker in awaited_replicas(release, replicas, target):
        if broker not in controller.alive:
            return Obstacle(broker, BrokerState.NOT_ALIVE, is_rejected=False)
    return None


def awaited_replicas(release: Release, replicas: Sequence[int], target: Sequence[int]) -> list[int]:
    """Return the replicas that must be in sync before a reassignment completes; none if only their order changes."""
    if {*target} == {*replicas}:
        return []
    if release in (Release.KRAFT_4_3, Release.KRAFT_4_4) and len(target) >= len(replicas):
        return sorted({*target} - {*replicas})
    return sorted(target)
