from collections import Counter
from random import Random

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import UNASSIGNED_DIR, NodeId
from kcli_server.metadata.controller.replica_placement import (
    UsableBroker,
    new_directory,
    place_replicas,
    usable_brokers,
)
from kcli_server.metadata.metadata_records import BrokerRegistrationChangeRecord as change
from tests.unit.server.metadata.random_controller import RandomController


def plain_brokers(count: int) -> list[UsableBroker]:
    return [UsableBroker(NodeId(broker), None, False) for broker in range(count)]


def first(_: int) -> int:
    """Stand in for the random source, always returning 0."""
    return 0


def test_without_racks_each_partition_starts_at_the_next_broker() -> None:
    """As in topics.record: 0,1 1,2 2,3 3,0 after a random start."""
    assert place_replicas(plain_brokers(4), 4, 2, first) == [(0, 1), (1, 2), (2, 3), (3, 0)]
    assert place_replicas(plain_brokers(4), 2, 3, lambda stop: 2 % stop) == [(2, 3, 0), (3, 0, 1)]


def test_replicas_alternate_between_racks_and_their_brokers() -> None:
    brokers = [UsableBroker(NodeId(broker), rack, False) for broker, rack in enumerate("aabb")]
    assert place_replicas(brokers, 4, 2, first) == [(0, 2), (2, 0), (1, 3), (3, 1)]


def test_fenced_brokers_come_last_in_their_rack_and_never_first() -> None:
    brokers = [
        UsableBroker(NodeId(0), "a", False),
        UsableBroker(NodeId(1), "a", True),
        UsableBroker(NodeId(2), "b", True),
    ]
    assert place_replicas(brokers, 1, 3, first) == [(0, 2, 1)]
    assert all(placed[0] == 0 for placed in place_replicas(brokers, 5, 2, Random(1).randrange))


@pytest.mark.parametrize(
    ("brokers", "factor", "message"),
    [
        (
            plain_brokers(4),
            5,
            "The target replication factor of 5 cannot be reached because only 4 broker(s) are registered or some "
            "brokers have all their log directories cordoned.",
        ),
        ([], 1, "All brokers are currently fenced, or have all their log directories cordoned."),
        (
            [UsableBroker(NodeId(0), None, True)],
            1,
            "All brokers are currently fenced, or have all their log directories cordoned.",
        ),
    ],
)
def test_too_few_brokers_are_rejected(brokers: list[UsableBroker], factor: int, message: str) -> None:
    with pytest.raises(Rejected) as rejected:
        place_replicas(brokers, 1, factor, first)
    assert (rejected.value.code, rejected.value.message) == (ErrorCode.INVALID_REPLICATION_FACTOR, message)


racks = st.sampled_from([None, "a", "b", "c"])
clusters = st.lists(st.tuples(racks, st.booleans()), min_size=1, max_size=9).map(
    lambda entries: [UsableBroker(NodeId(at), rack, fenced) for at, (rack, fenced) in enumerate(entries)]
)


@given(clusters, st.integers(1, 30), st.data(), st.integers())
def test_placement_has_distinct_brokers_an_unfenced_leader_and_spread_racks(
    brokers: list[UsableBroker], count: int, data: st.DataObject, seed: int
) -> None:
    brokers_by_id = {broker.broker_id: broker for broker in brokers}
    factor = data.draw(st.integers(1, len(brokers)))
    assume(not all(broker.fenced for broker in brokers))
    placed = place_replicas(brokers, count, factor, Random(seed).randrange)
    assert len(placed) == count
    for replicas in placed:
        assert len(set(replicas)) == len(replicas) == factor
        assert set(replicas) <= brokers_by_id.keys()
        assert not brokers_by_id[replicas[0]].fenced
        used = Counter(brokers_by_id[broker].rack for broker in replicas)
        assert len(used) == min(factor, len({broker.rack for broker in brokers}))


@given(st.integers(1, 9), st.integers(1, 60), st.integers())
def test_leaders_are_spread_evenly(size: int, count: int, seed: int) -> None:
    placed = place_replicas(plain_brokers(size), count, 1, Random(seed).randrange)
    turns, rest = divmod(count, size)
    led = Counter(replicas[0] for replicas in placed)
    assert set(led.values()) <= {turns, turns + 1}
    assert sum(led.values()) == turns * size + rest


@given(st.integers(2, 9), st.integers())
def test_n_partitions_on_n_brokers_put_each_broker_in_each_replica_position_once(size: int, seed: int) -> None:
    placed = place_replicas(plain_brokers(size), size, size, Random(seed).randrange)
    for place in range(size):
        assert {replicas[place] for replicas in placed} == set(range(size))


@pytest.mark.parametrize("rack_names", ["aaa", "aaaa", "abc", "aabbcc"])
def test_second_replicas_of_a_leader_are_spread_over_all_eligible_brokers(rack_names: str) -> None:
    brokers = [UsableBroker(NodeId(broker), rack, False) for broker, rack in enumerate(rack_names)]
    placed = place_replicas(brokers, 200 * len(brokers), 3, Random(1).randrange)
    for leader in brokers:
        in_other_racks = [broker for broker in brokers if broker.rack != leader.rack]
        candidates = {broker.broker_id for broker in in_other_racks or brokers} - {leader.broker_id}
        successors = Counter(replicas[1] for replicas in placed if replicas[0] == leader.broker_id)
        assert successors.keys() == candidates
        assert max(successors.values()) < 2 * min(successors.values())


def test_broker_fenced_after_controlled_shutdown_still_gets_replicas() -> None:
    controller = RandomController(0)
    controller.add_brokers(0, 1, 2)
    stopped = controller.image.brokers[NodeId(1)]
    controller.append((change(stopped.broker_id, stopped.epoch, fenced=1, in_controlled_shutdown=1),))
    assert place_replicas(usable_brokers(controller.image), 2, 3, first) == [(0, 2, 1), (2, 0, 1)]


def test_stopping_or_cordoned_brokers_are_not_usable() -> None:
    controller = RandomController(0)
    controller.add_brokers(0, 1, 2)
    down, full = controller.image.brokers[NodeId(1)], controller.image.brokers[NodeId(2)]
    controller.append(
        (
            change(down.broker_id, down.epoch, in_controlled_shutdown=1),
            change(full.broker_id, full.epoch, cordoned_log_dirs=full.directories),
        )
    )
    assert usable_brokers(controller.image) == (UsableBroker(NodeId(0), None, False),)


def test_replica_gets_a_log_directory_only_if_exactly_one_is_usable() -> None:
    controller = RandomController(0)
    controller.add_brokers(0)
    controller.add_brokers(1, dirs=2)
    first, second = (controller.image.brokers[NodeId(broker)] for broker in (0, 1))
    assert new_directory(controller.image, first.broker_id) == first.directories[0]
    assert new_directory(controller.image, second.broker_id) == UNASSIGNED_DIR
    controller.append((change(second.broker_id, second.epoch, cordoned_log_dirs=second.directories[:1]),))
    assert new_directory(controller.image, second.broker_id) == second.directories[1]
