"""Reassignments while brokers or directories fail, or the topic is deleted.

Source: KIP-455, KIP-631 (unregistration), KIP-858 (directories that fail).
"""

from kcli_protocol.ids import NodeId
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest
from kcli_server.metadata.controller import brokers, topics
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from tests.support.server_parts.partition_moves import BAD, cancelled, listed, move, moved, synced
from tests.unit.server.metadata.controller.partition_images import (
    FIVE,
    FOUR,
    NAME,
    ONE,
    THREE,
    TOPIC,
    TWO,
    ZERO,
    directory,
    image,
    partition,
)


def unregistered(before: Image, node: NodeId) -> Image:
    return apply_records(before, brokers.unregister_broker(before, {}, UnregisterBrokerRequest(node)).records)


def without_directory(before: Image, node: NodeId) -> Image:
    """Return the image after the broker reports in a heartbeat that its only directory has failed."""
    epoch = before.brokers[node].epoch
    heartbeat = BrokerHeartbeatRequest(node, epoch, epoch, offline_log_dirs=(directory(node),))
    return apply_records(before, brokers.broker_heartbeat(before, {}, heartbeat).records)


def replicas(now: Image) -> tuple[tuple[NodeId, ...], tuple[NodeId, ...], NodeId]:
    """The replicas, the ISR and the leader of the partition."""
    state = now.topics[NAME].partitions[0]
    return state.replicas, state.isr, state.leader


def test_a_reassignment_to_an_unregistered_broker_waits_until_it_is_cancelled() -> None:
    now = unregistered(moved(image(partition((ZERO, ONE))), ZERO, FIVE), FIVE)
    assert now.topics[NAME].partitions[0].adding_replicas == (FIVE,)
    assert move(now, [ZERO, FIVE])[1][0] == BAD  # the broker is no longer registered
    assert replicas(cancelled(now)) == ((ZERO, ONE), (ZERO, ONE), ZERO)


def test_new_reassignment_target_replaces_an_unregistered_broker() -> None:
    now = moved(unregistered(moved(image(partition((ZERO, ONE))), ZERO, FIVE), FIVE), ZERO, FOUR)
    now = apply_records(now, synced(now, ZERO, ONE, FOUR))
    assert (replicas(now), listed(now, every=True)) == (((ZERO, FOUR), (ZERO, FOUR), ZERO), [])


def test_unregistering_a_removing_broker_does_not_delay_reassignment() -> None:
    now = unregistered(moved(image(partition((ZERO, ONE))), ONE, TWO), ZERO)
    assert replicas(now) == ((ONE, TWO, ZERO), (ONE,), ONE)
    now = apply_records(now, synced(now, ONE, TWO))
    assert (replicas(now), listed(now, every=True)) == (((ONE, TWO), (ONE, TWO), ONE), [])


def test_a_reassignment_continues_when_the_directory_of_the_leader_fails() -> None:
    now = without_directory(moved(image(partition((ZERO, ONE))), TWO, THREE), ZERO)
    assert replicas(now) == ((TWO, THREE, ZERO, ONE), (ONE,), ONE)
    now = apply_records(now, synced(now, ONE, TWO, THREE))
    assert replicas(now) == ((TWO, THREE), (TWO, THREE), TWO)


def test_a_reassignment_continues_when_the_directory_of_an_added_replica_fails() -> None:
    now = moved(image(partition((ZERO, ONE))), TWO, THREE)
    now = without_directory(apply_records(now, synced(now, ZERO, ONE, TWO)), TWO)
    assert replicas(now) == ((TWO, THREE, ZERO, ONE), (ZERO, ONE), ZERO)
    assert [ongoing.adding_replicas for ongoing in listed(now, every=True)[0].partitions] == [(TWO, THREE)]
    assert replicas(cancelled(now)) == ((ZERO, ONE), (ZERO, ONE), ZERO)


def test_a_permanently_offline_replica_can_be_moved_away() -> None:
    before = image(partition((ZERO, ONE, TWO), (ONE, TWO)), down=[ZERO])
    now = moved(before, ONE, TWO, THREE)
    now = apply_records(now, synced(now, ONE, TWO, THREE))
    assert (replicas(now), listed(now, every=True)) == (((ONE, TWO, THREE), (ONE, TWO, THREE), ONE), [])


def test_a_reassignment_does_not_wait_for_a_kept_replica_that_is_offline() -> None:
    now = moved(image(partition((ZERO, ONE, TWO), (ONE, TWO)), down=[ZERO]), ZERO, ONE, THREE)
    now = apply_records(now, synced(now, ONE, TWO, THREE))
    assert (replicas(now), listed(now, every=True)) == (((ZERO, ONE, THREE), (ONE, THREE), ONE), [])


def test_deleting_a_topic_ends_its_reassignment() -> None:
    now = moved(image(partition((ZERO, ONE))), ONE, TWO)
    deleted = apply_records(
        now, topics.delete_topics(now, DeleteTopicsRequest(topics=[DeleteTopicState(NAME)])).records
    )
    assert (listed(deleted, every=True), TOPIC in deleted.topic_names) == ([], False)
    assert move(deleted, None)[1] == (3, f"Unable to find a topic named {NAME}.")
