"""kcli reassign drain, apply and rollback on four processes: clients and brokers that are killed in the middle."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conformance import safe_moves
from tests.conformance.safe_moves import Moved
from tests.conformance.walking import SmallKafkaBroker
from tests.support.kafka import KafkaBroker
from tests.support.nodes import Node


@pytest.fixture
def cluster(tmp_path: Path, broker_kind: type[Node]) -> Iterator[Moved]:
    with Moved(tmp_path, SmallKafkaBroker if broker_kind is KafkaBroker else broker_kind) as made:
        made.fill()
        yield made


def test_a_broker_is_emptied_by_clients_that_are_killed_and_stopped(cluster: Moved) -> None:
    safe_moves.emptied(cluster)


def test_abort_on_stops_a_run_when_a_broker_of_other_partitions_dies(cluster: Moved) -> None:
    safe_moves.stopped(cluster)


def test_throttle_stop_and_rollback_work_beside_a_live_run(cluster: Moved) -> None:
    safe_moves.steered(cluster)


def test_two_operators_keep_each_others_throttles_and_a_rollback_cancels_first(cluster: Moved) -> None:
    safe_moves.shared(cluster)


def test_a_move_back_to_the_former_replicas_has_to_be_cancelled(cluster: Moved) -> None:
    safe_moves.superseded(cluster)
