"""A topic is empty only if all in-sync replicas respond, and none has a longer log."""

from kcli.changes.effects.record_counts import count_records
from kcli_protocol.special_timestamps import LATEST
from tests.sim.benchmarks import TOPIC, benchmark_cluster
from tests.sim.kcli_admin import without_threads


def count(cluster):
    with without_threads():
        return count_records(cluster.admin, {TOPIC: LATEST}, is_preview=False)[TOPIC]


def test_records_that_a_leader_hides_for_lack_of_followers_make_the_count_unknown():
    with benchmark_cluster(((1, 2),), topic_configs={"min.insync.replicas": "2"}) as cluster:
        cluster.at(0, cluster.kill, 2)
        cluster.wait(1)
        assert count(cluster) == 0
        assert cluster.loop.run_until_complete(cluster.produce(0))
        assert count(cluster) is None


def test_a_silent_follower_in_the_isr_makes_the_count_unknown():
    with benchmark_cluster(((1, 2),)) as cluster:
        assert count(cluster) == 0
        cluster.cut(2)
        assert count(cluster) is None
