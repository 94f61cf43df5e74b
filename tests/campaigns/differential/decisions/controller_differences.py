"""The differences between the controllers that docs/reference/broker-compatibility.md lists.

Each function accepts a mismatch only in the situation that causes it, and only with the result that the manual gives.
"""

from collections.abc import Callable
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER, UNASSIGNED_DIR
from kcli_server.metadata.image import RECOVERING, Partition
from kcli_server.model.features import ELR_VERSION
from tests.campaigns.differential.decisions.controller_requests import LOST_IN_KAFKA
from tests.campaigns.differential.decisions.controller_steps import ControllerStep
from tests.campaigns.differential.decisions.mismatches import KnownDifferences, Mismatch

ELECTION_FIELDS = {"leader", "leader_epoch", "leader_recovery_state", "isr", "elr", "last_known_elr"}

# -- whole requests, and new replicas


def _fails_on_deleted_topic(step: ControllerStep, mismatch: Mismatch) -> bool:
    return "existed in isrMembers, but not in the topics map" in step.kafka.exception and not step.kcli.error_code


def _has_longer_placement_error(step: ControllerStep, mismatch: Mismatch) -> bool:
    is_message = step.name == "add_partition" and mismatch.field == "error_message"
    return is_message and mismatch.kcli.endswith(f" time(s): {mismatch.kafka}")


def _copies_replica_count_of_first_partition(step: ControllerStep, mismatch: Mismatch) -> bool:
    if step.name != "add_partition":
        return False
    topic = step.entry.topic
    counts = [len(partition.replicas) for partition in topic.partitions.values()]
    added = step.kcli.image.partition(topic.topic_id, len(counts))
    # With one or two partitions, Apache Kafka's hash table begins with partition 0 too.
    return len(counts) > 2 and len({*counts}) > 1 and (added is None or len(added.replicas) == counts[0])


def _assigns_only_uncordoned_directory(step: ControllerStep, mismatch: Mismatch) -> bool:
    _, kafka, kcli = step.partitions(mismatch)
    if mismatch.field != "directories" or not kcli or kafka.replicas != kcli.replicas:
        return False
    brokers = [
        step.before.brokers[replica] for replica in kcli.replicas if kafka.directory(replica) != kcli.directory(replica)
    ]
    return all(
        kafka.directory(broker.broker_id) == UNASSIGNED_DIR
        and {*broker.directories} - {*broker.cordoned_directories} == {kcli.directory(broker.broker_id)}
        for broker in brokers
    )


# -- existing partitions


class _Change(NamedTuple):
    """A mismatch's field, and its partition before the step and after it on each controller."""

    field: str
    before: Partition
    kafka: Partition
    kcli: Partition


def _of_partition(
    explains: Callable[[ControllerStep, _Change], object],
) -> Callable[[ControllerStep, Mismatch], object]:
    def explains_mismatch(step: ControllerStep, mismatch: Mismatch) -> object:
        partitions = step.partitions(mismatch)
        return all(partitions) and explains(step, _Change(mismatch.field, *partitions))

    return explains_mismatch


@_of_partition
def _waits_to_compare_logs(step: ControllerStep, change: _Change) -> bool:
    field, before, kafka, kcli = change
    has_elected = (kafka.leader,) == before.last_known_elr and kafka.leader_recovery_state == RECOVERING
    is_waiting = kcli.leader == NO_LEADER and not kcli.isr and not kcli.elr and len(before.replicas) > 1
    return field in {*ELECTION_FIELDS, "error_code"} and has_elected and is_waiting


@_of_partition
def _cancels_with_eligible_replica(step: ControllerStep, change: _Change) -> bool:
    _, before, _, kcli = change
    original = {*before.replicas} - {*before.adding_replicas}
    is_only_eligible = original.isdisjoint(before.isr) and not original.isdisjoint(before.elr)
    is_cancelled = {*kcli.replicas} == original and not kcli.adding_replicas and not kcli.removing_replicas
    return step.name == "cancel" and is_only_eligible and is_cancelled


@_of_partition
def _completes_second_reassignment(step: ControllerStep, change: _Change) -> bool:
    _, _, kafka, kcli = change
    is_added_and_removed = not {*kafka.adding_replicas}.isdisjoint(kafka.removing_replicas)
    remaining = {*kafka.replicas} - {*kafka.removing_replicas}
    is_shrinking = len(kafka.adding_replicas) < len(kafka.removing_replicas)
    return is_added_and_removed and is_shrinking and {*kcli.replicas} == remaining == {*kcli.isr}


@_of_partition
def _drops_removed_replica_from_elr(step: ControllerStep, change: _Change) -> bool:
    field, before, kafka, kcli = change
    removed = {*before.elr} - {*before.replicas}
    if field == "elr" and {*kcli.elr} == {*kafka.elr} & {*kafka.replicas} - removed:
        return True
    # Dropping it counts as a change. Without an ISR, it also affects who is elected.
    is_consequence = field in ("partition_epoch", "error_code") or not before.isr
    return bool(removed) and removed.isdisjoint(kcli.elr) and is_consequence


@_of_partition
def _updates_last_known_leader(step: ControllerStep, change: _Change) -> bool:
    field, before, kafka, kcli = change
    is_stale = kafka.last_known_elr in (before.last_known_elr, (NO_LEADER,)) and bool(kafka.last_known_elr)
    has_lost_leader = kcli.leader == NO_LEADER != before.leader
    is_current = kcli.last_known_elr == ((before.leader,) if has_lost_leader else ())
    has_had_leader = {before.leader, kcli.leader} != {NO_LEADER} or kafka.last_known_elr == (NO_LEADER,)
    # Clearing it counts as a change.
    return field in ("last_known_elr", "partition_epoch", "error_code") and is_stale and is_current and has_had_leader


@_of_partition
def _ignores_disabled_elr(step: ControllerStep, change: _Change) -> bool:
    field, before, kafka, kcli = change
    if step.before.feature(ELR_VERSION) or field not in {*ELECTION_FIELDS, "error_code"}:
        return False
    if len(before.replicas) == 1:
        return not before.isr and (kcli.leader,) == before.replicas and kcli.leader_recovery_state == RECOVERING
    return kafka.leader in before.elr and (kcli.leader == NO_LEADER or kcli.leader_recovery_state == RECOVERING)


@_of_partition
def _rechecks_fewer_partitions(step: ControllerStep, change: _Change) -> bool:
    field, before, kafka, kcli = change
    is_shutdown = getattr(step.request, "want_shut_down", False)
    if not is_shutdown and step.name not in ("register", "unregister", "fail_directory", "assign_directory"):
        return False
    broker_id = step.request.broker_id
    if (
        step.name in ("register", "unregister", "fail_directory")
        and field == "leader_epoch"
        and kcli.leader != before.leader
    ):
        return kafka.leader_epoch == kcli.leader_epoch + 1  # Kafka has written the same change twice
    if is_shutdown:
        is_unaffected = step.before.brokers[broker_id].fenced
    elif step.name == "assign_directory" and step.request.directories[0].id != LOST_IN_KAFKA:
        is_unaffected = before.leader == kafka.leader or broker_id not in before.isr
    else:
        is_unaffected = broker_id not in before.isr and (step.name != "register" or broker_id not in before.elr)
    is_unchanged = all(getattr(kcli, name) == getattr(before, name) for name in ELECTION_FIELDS)
    has_same_directories = kafka.directories == kcli.directories or kafka.replicas != before.replicas
    return is_unaffected and is_unchanged and has_same_directories and field != "error_code"


@_of_partition
def _distrusts_recreated_log(step: ControllerStep, change: _Change) -> bool:
    _, before, _, kcli = change
    if step.name != "assign_directory" or before.leader != NO_LEADER or step.request.broker_id not in before.replicas:
        return False
    broker_id = step.request.broker_id
    if before.directory(broker_id) in (UNASSIGNED_DIR, *step.before.brokers[broker_id].directories):
        return False
    if len(before.replicas) == 1:
        return kcli.leader == broker_id
    is_rejected = step.kcli.response.directories[0].topics[0].partitions[0].error_code == ErrorCode.INELIGIBLE_REPLICA
    return is_rejected or broker_id not in (*kcli.isr, *kcli.elr, *kcli.last_known_elr)


KNOWN_DIFFERENCES: KnownDifferences = {
    "a broker registers, is unregistered or loses a directory after a topic with an ELR was deleted": (
        _fails_on_deleted_topic
    ),
    "the message of a placement error in CreatePartitions": _has_longer_placement_error,
    "CreatePartitions for a topic whose partitions have different numbers of replicas": (
        _copies_replica_count_of_first_partition
    ),
    "a new replica on a broker with only one uncordoned directory": _assigns_only_uncordoned_directory,
    "all replicas of a partition have crashed": _waits_to_compare_logs,
    "canceling a reassignment whose original replicas are in the ELR, but not in the ISR": (
        _cancels_with_eligible_replica
    ),
    "a second, shrinking reassignment removes a replica that the first is adding": _completes_second_reassignment,
    "a replica that a reassignment has removed": _drops_removed_replica_from_elr,
    "a partition's last known leader (`LastKnownElr`)": _updates_last_known_leader,
    "an election after ELR was disabled": _ignores_disabled_elr,
    "a broker's registration or directories change, or a fenced broker shuts down": _rechecks_fewer_partitions,
    "a lost replica of an offline partition is reported in another directory": _distrusts_recreated_log,
}
