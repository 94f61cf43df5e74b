"""Elections that the controller starts itself. Source: KIP-183, KIP-106."""

import pytest

from kcli_protocol.ids import NO_LEADER
from kcli_server.metadata.controller.elect_leaders import elect_preferred_leaders, elect_unclean_leaders
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import RECOVERING
from kcli_server.metadata.metadata_records import ConfigRecord
from kcli_server.model.configs.definition import ResourceType
from tests.unit.server.metadata.controller.partition_images import ONE, TWO, ZERO, changed, image, partition

UNCLEAN = "unclean.leader.election.enable"
LEADERLESS = partition((ZERO, ONE), (), leader=NO_LEADER, eligible_leader_replicas=(ZERO,))
UNCLEAN_ELECTION = changed(isr=(ONE,), leader=ONE, leader_recovery_state=RECOVERING, eligible_leader_replicas=())


def test_leaders_move_back_to_preferred_replicas_that_can_lead() -> None:
    before = image(
        partition((ZERO, ONE)), partition((ZERO, ONE), leader=ONE), partition((TWO, ONE), (ONE,)), down=[TWO]
    )
    decision = elect_preferred_leaders(before, {})
    assert (decision.records, decision.response) == ((changed(1, leader=ZERO),), False)


def test_preferred_leader_elections_are_limited_per_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kcli_server.metadata.controller.elect_leaders.ELECTIONS_PER_BATCH", 2)
    before = image(*[partition((ZERO, ONE), leader=ONE)] * 3)
    first = elect_preferred_leaders(before, {})
    assert (len(first.records), first.response) == (2, True)
    second = elect_preferred_leaders(apply_records(before, first.records), {})
    assert (second.records, second.response) == ((changed(2, leader=ZERO),), False)


def test_partitions_stay_leaderless_if_their_topic_forbids_unclean_elections() -> None:
    assert elect_unclean_leaders(image(LEADERLESS, down=[ZERO]), {}).records == ()


def test_leaderless_partitions_get_a_leader_if_their_topic_allows_unclean_elections() -> None:
    before = image(LEADERLESS, partition((ZERO, ONE), (ONE,)), down=[ZERO], configs={UNCLEAN: "true"})
    assert elect_unclean_leaders(before, {}).records == (UNCLEAN_ELECTION,)


def test_cluster_and_controller_configs_can_allow_unclean_elections() -> None:
    before = image(LEADERLESS, down=[ZERO])
    for resource_name in ("", "2"):
        allowed = apply_records(before, [ConfigRecord(ResourceType.BROKER, resource_name, UNCLEAN, "true")])
        assert elect_unclean_leaders(allowed, {"node.id": "2"}).records == (UNCLEAN_ELECTION,)
    other = apply_records(before, [ConfigRecord(ResourceType.BROKER, "1", UNCLEAN, "true")])
    assert elect_unclean_leaders(other, {"node.id": "2"}).records == ()
    assert elect_unclean_leaders(before, {UNCLEAN: "true"}).records == (UNCLEAN_ELECTION,)
