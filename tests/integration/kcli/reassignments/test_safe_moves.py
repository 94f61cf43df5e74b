"""kcli reassign drain, apply and rollback on four processes: clients and brokers that are killed in the middle."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conformance.campaign import safe_moves
from tests.conformance.campaign.safe_moves import Moved
from tests.conformance.campaign.walking import SmallKafkaBroker
from tests.support.apache_kafka.kafka import KafkaBroker
from tests.support.servers.nodes import SLOW_FENCING, Node


@pytest.fixture
def configs() -> dict[str, str]:
    return {}


@pytest.fixture
def cluster(tmp_path: Path, broker_kind: type[Node], configs: dict[str, str]) -> Iterator[Moved]:
    with Moved(tmp_path, SmallKafkaBroker if broker_kind is KafkaBroker else broker_kind, configs) as running:
        running.fill()
        yield running


def test_drain_completes_although_its_client_is_killed_and_interrupted(cluster: Moved) -> None:
    safe_moves.emptied(cluster)


@pytest.mark.long
@pytest.mark.parametrize("configs", [SLOW_FENCING])
def test_abort_on_stops_a_run_when_a_broker_of_other_partitions_dies(cluster: Moved) -> None:
    safe_moves.stopped(cluster)


@pytest.mark.long
def test_throttle_stop_and_rollback_act_on_a_running_reassignment(cluster: Moved) -> None:
    safe_moves.steered(cluster)


@pytest.mark.long
def test_concurrent_reassignments_keep_each_others_throttles_and_can_be_rolled_back(cluster: Moved) -> None:
    safe_moves.shared(cluster)


@pytest.mark.long
def test_reassignment_back_to_the_original_replicas_must_be_canceled(cluster: Moved) -> None:
    safe_moves.superseded(cluster)
