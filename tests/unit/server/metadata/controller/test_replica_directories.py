"""How a partition changes when a broker reports the directory of its replica. Source: KIP-858."""

from dataclasses import replace
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import KAFKA_LOST_DIR, LOST_DIR, NO_LEADER, DirectoryId, NodeId
from kcli_protocol.messages.assign_replicas_to_dirs import (
    AssignReplicasToDirsRequest,
    RequestDirectoryData,
    RequestPartitionData,
    RequestTopicData,
)
from kcli_server.metadata import configs_lookup
from kcli_server.metadata.controller import leader_election
from kcli_server.metadata.controller.replica_directories import assign_directories
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import RECOVERED, RECOVERING, Image
from kcli_server.metadata.metadata_records import PartitionChangeRecord, PartitionRecord, Record
from tests.unit.server.metadata.controller.partition_images import ONE, TOPIC, ZERO, after, changed, directory, image
from tests.unit.server.metadata.controller.partition_images import partition as made

STATIC: configs_lookup.StaticConfigs = {}
REPLACED = DirectoryId(UUID(int=999))  # a disk that the broker no longer has


def partition(*replicas: NodeId, gone: DirectoryId = REPLACED, elr: bool = True) -> PartitionRecord:
    """A leaderless partition: the directory of its leader, the first replica, has been lost."""
    directories = (gone, *map(directory, replicas[1:]))
    isr = () if elr else replicas[:1]
    last_known_elr = replicas[:1] if elr else ()
    return replace(made(replicas, isr), leader=NO_LEADER, directories=directories, last_known_elr=last_known_elr)


def assign_directory(before: Image, node: NodeId = ZERO) -> tuple[tuple[Record, ...], ErrorCode]:
    """Return the records and the error code when this broker sends AssignReplicasToDirs for its directory."""
    assignment = RequestDirectoryData(directory(node), [RequestTopicData(TOPIC, [RequestPartitionData(0)])])
    decision = assign_directories(
        before, STATIC, AssignReplicasToDirsRequest(node, before.brokers[node].epoch, [assignment])
    )
    return decision.records, ErrorCode(decision.response.directories[0].topics[0].partitions[0].error_code)


@pytest.mark.parametrize("gone", [REPLACED, LOST_DIR])
def test_the_only_replica_leads_again_from_its_new_directory(gone: DirectoryId) -> None:
    before = image(partition(ZERO, gone=gone))
    records, code = assign_directory(before)
    now = after(before, records)
    assert (code, now.leader, now.isr, now.directories) == (ErrorCode.NONE, ZERO, (ZERO,), (directory(ZERO),))
    assert now.leader_recovery_state == RECOVERING  # records may have been lost


def test_sole_replica_still_in_the_elr_leads_cleanly_from_a_new_dir() -> None:
    """The broker reported the lost directory before its failure."""
    before = image(replace(partition(ZERO, gone=LOST_DIR), eligible_leader_replicas=(ZERO,)))
    records, code = assign_directory(before)
    now = after(before, records)
    assert (code, now.leader, now.isr, now.elr) == (ErrorCode.NONE, ZERO, (ZERO,), ())
    assert now.leader_recovery_state == RECOVERED


def test_sole_replica_leads_from_a_new_dir_with_elr_disabled() -> None:
    before = image(partition(ZERO, elr=False), elr=False)
    records, code = assign_directory(before)
    assert (code, after(before, records).leader) == (ErrorCode.NONE, ZERO)


def test_sole_replica_assigned_a_new_log_dir_while_fenced_leads_once_it_is_unfenced() -> None:
    before = image(partition(ZERO), down=[ZERO])
    records, code = assign_directory(before)
    assert (records, code) == ((changed(directories=(directory(ZERO),)),), ErrorCode.NONE)
    waiting = apply_records(before, records)
    led = after(
        waiting,
        leader_election.partition_changes(
            waiting, STATIC, leader_election.partitions_without_leader(waiting), add=ZERO
        ),
    )
    assert (led.leader, led.isr) == (ZERO, (ZERO,))


def test_replica_assigned_a_new_log_dir_is_not_elected_if_other_replicas_exist() -> None:
    moved: PartitionChangeRecord = changed(directories=(directory(ZERO), directory(ONE)), last_known_elr=())
    assert assign_directory(image(partition(ZERO, ONE), down=[ONE])) == ((moved,), ErrorCode.NONE)


def test_last_isr_member_in_a_new_dir_is_ineligible_with_elr_disabled() -> None:
    before = image(partition(ZERO, ONE, elr=False), elr=False)
    assert assign_directory(before) == ((), ErrorCode.INELIGIBLE_REPLICA)


@pytest.mark.parametrize("lost", [LOST_DIR, KAFKA_LOST_DIR])
def test_a_replica_in_a_lost_directory_stops_leading(lost: DirectoryId) -> None:
    before = image(made((ZERO, ONE)))
    assignment = RequestDirectoryData(lost, [RequestTopicData(TOPIC, [RequestPartitionData(0)])])
    decision = assign_directories(
        before, STATIC, AssignReplicasToDirsRequest(ZERO, before.brokers[ZERO].epoch, [assignment])
    )
    now = after(before, decision.records)
    assert (now.leader, now.isr, now.directories) == (ONE, (ONE,), (lost, directory(ONE)))
