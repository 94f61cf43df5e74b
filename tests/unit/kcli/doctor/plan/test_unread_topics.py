"""The doctor draws no conclusion from topics that it could not read."""

import pytest

from kcli.client.model import Broker, Cluster, ConfigEntry, Partition, Topic, TopicDescription
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.doctor import plan
from kcli.doctor.model import CRITICAL, WARNING, GroupProgress, Snapshot, UnreadPartition

NOW_MS = 1_700_000_000_000
BROKERS = (Broker(1, "a", 9092), Broker(2, "b", 9092))
CONFIGS = (
    ConfigEntry("offsets.topic.replication.factor", "3", "DEFAULT_CONFIG"),
    ConfigEntry("leader.replication.throttled.rate", "1000", "DYNAMIC_BROKER_CONFIG"),
)
UNREAD = Snapshot(
    NOW_MS, cluster=Cluster("c", 1, BROKERS), broker_configs={1: {config.name: config for config in CONFIGS}}
)


def with_orders(*partitions: Partition) -> Snapshot:
    orders = TopicDescription(Topic("orders", "id", partitions), (), 1, {})
    return UNREAD._replace(topics=(orders,), topic_configs={"orders": {"cleanup.policy": "delete"}})


def groups_behind(*, committed: int, since_ms: int | None = None) -> tuple[GroupProgress, ...]:
    unread = UnreadPartition("orders", 0, committed, start=5, end=9, since_ms=since_ms)
    return (GroupProgress("billing", "Stable", 1, unread=(unread,)),)


def test_unread_topics_are_not_taken_for_no_topics():
    snapshot = UNREAD._replace(groups=groups_behind(committed=2))
    without_topics = plan.run_checks(snapshot._replace(topics=()), plan.CHECKS)
    assert {finding.check for finding in without_topics} == {"internal-topics", "retention", "throttles"}
    assert plan.run_checks(snapshot, plan.CHECKS, named=plan.CHECKS) == ()


def test_a_dead_broker_is_reported_without_a_word_on_its_replicas():
    cluster = Cluster("c", 1, (BROKERS[0], BROKERS[1]._replace(fenced=True)))
    (finding,) = plan.run_checks(UNREAD._replace(cluster=cluster), ["brokers"])
    assert (finding.message, finding.commands) == ("Broker {broker} is down.", ())


def test_a_hidden_offsets_topic_is_not_missing():
    directory = LogDirectory("/data", 0, (StoredReplica("__consumer_offsets", 0, 100, 0, False),))
    assert plan.run_checks(UNREAD._replace(topics=(), directories={1: (directory,)}), ["internal-topics"]) == ()


def test_a_throttle_may_limit_a_replica_that_catches_up_in_a_topic_with_unread_configs():
    snapshot = with_orders(Partition(0, 1, (1, 2), (1,)))
    assert len(plan.run_checks(snapshot, ["throttles"])) == 1
    assert plan.run_checks(snapshot._replace(topic_configs={}), ["throttles"]) == ()


def test_hidden_topics_may_even_out_the_visible_ones():
    snapshot = with_orders(*(Partition(index, 1, (1,), (1,)) for index in range(40)))
    assert len(plan.run_checks(snapshot, ["skew"])) == 1
    assert plan.run_checks(snapshot._replace(has_hidden_topics=True), ["skew"]) == ()


@pytest.mark.parametrize(("snapshot", "severity"), [(with_orders(), CRITICAL), (UNREAD, WARNING)])
def test_wrong_timestamps_are_critical_only_if_retention_is_known_to_delete_the_records(snapshot, severity):
    groups = groups_behind(committed=5, since_ms=NOW_MS // 1000)
    (finding,) = plan.run_checks(snapshot._replace(groups=groups), ["retention"])
    assert finding.severity == severity
