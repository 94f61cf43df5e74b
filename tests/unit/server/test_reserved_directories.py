"""The directory id 1 is "unassigned" for Apache Kafka's controller, and "lost" in what kcli's releases have stored."""

import asyncio
from types import SimpleNamespace
from uuid import UUID

import pytest

from kcli_protocol.ids import KAFKA_LOST_DIR, LOST_DIR, NO_LEADER, UNASSIGNED_DIR, NodeId
from kcli_protocol.messages.assign_replicas_to_dirs import AssignReplicasToDirsResponse
from kcli_server.broker.directories.assignments_manager import AssignmentsManager
from kcli_server.broker.directories.replica_directories import ReplicaDirectories
from kcli_server.broker.requests.metadata_view import MetadataView
from kcli_server.metadata.controller.leader_election import is_online
from kcli_server.metadata.image import Partition
from tests.support.server_parts.one_node import OneNode

OWN, OTHER = NodeId(0), NodeId(1)


def partition(directory, leader, isr, adding=()) -> Partition:
    return Partition((OWN, OTHER), isr, leader, 0, 0, (directory, UNASSIGNED_DIR), adding_replicas=adding)


async def test_only_metadata_takes_the_id_1_for_unassigned_and_only_while_the_replica_is_in_sync_or_added() -> None:
    node = await OneNode().start()
    image = node.broker.image
    view = MetadataView(image, "PLAINTEXT")
    for state, is_offline in (
        (partition(LOST_DIR, OWN, (OWN,)), False),
        (partition(LOST_DIR, NO_LEADER, (OWN,)), True),
        (partition(LOST_DIR, OTHER, (OWN, OTHER)), False),
        (partition(LOST_DIR, OTHER, (OTHER,)), True),
        (partition(LOST_DIR, OTHER, (OTHER,), adding=(OWN,)), False),
        (partition(LOST_DIR, NO_LEADER, (OTHER,), adding=(OWN,)), True),
        (partition(KAFKA_LOST_DIR, OTHER, (OTHER,), adding=(OWN,)), True),
        (partition(KAFKA_LOST_DIR, OWN, (OWN,)), True),
    ):
        assert (OWN in view.offline_replicas(state), is_online(image, state, OWN)) == (is_offline, False)
    await node.stop()


@pytest.mark.parametrize(
    ("state", "reported"),
    [
        (partition(UNASSIGNED_DIR, OWN, (OWN, OTHER)), [KAFKA_LOST_DIR]),
        (partition(LOST_DIR, OWN, (OWN, OTHER)), [KAFKA_LOST_DIR]),
        (partition(KAFKA_LOST_DIR, OWN, (OWN, OTHER)), [LOST_DIR]),
        (partition(LOST_DIR, OTHER, (OTHER,), adding=(OWN,)), [KAFKA_LOST_DIR]),
        (partition(KAFKA_LOST_DIR, OTHER, (OTHER,), adding=(OWN,)), []),
        (partition(LOST_DIR, NO_LEADER, (OWN,)), []),
        (partition(KAFKA_LOST_DIR, OTHER, (OTHER,)), []),
    ],
)
async def test_a_replica_without_a_log_is_reported_until_the_controller_takes_it_for_lost(state, reported) -> None:
    node = await OneNode().start()
    sent = []

    async def send(request):
        sent.extend(directory.id for directory in request.directories)
        return AssignReplicasToDirsResponse()

    environment = SimpleNamespace(
        node_id=OWN, logs=node.logs, image=lambda: node.broker.image, config=node.config, clock=node.broker.clock
    )
    directories = ReplicaDirectories(environment, AssignmentsManager(OWN, lambda: 1, send), None, print)
    directories.report_if_changed(UUID(int=1000), 0, state, None)
    await asyncio.sleep(1)
    assert sent == reported
    await node.stop()
