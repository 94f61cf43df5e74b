"""Replicas are compared up to the shortest one, and every difference is found."""

from kcli.client.model import TopicPartition
from kcli.client.model.replicas import BatchComparison, BatchDifference, BatchSummary, LargestLag, ReplicaBatches
from kcli.commands.replica_verification import plan, render

ONE = TopicPartition("orders", 0)
A, B, C = BatchSummary(4, 5, 11), BatchSummary(5, 6, 12), BatchSummary(9, 10, 13)


def test_replicas_are_compared_only_up_to_the_end_of_the_shortest_replica() -> None:
    whole, behind = ReplicaBatches(1, 10, (A, B, C)), ReplicaBatches(2, 10, (A, B))
    assert plan.compare(ONE, [whole, behind]) == BatchComparison(6, ())
    assert plan.compare(ONE, [whole, ReplicaBatches(2, 10, ())]) == BatchComparison(None, ())


def test_records_above_the_high_watermark_may_differ_between_replicas() -> None:
    """A follower that becomes the next leader may replace these records."""
    assert plan.compare(
        ONE, [ReplicaBatches(1, 6, (A, B, C)), ReplicaBatches(2, 5, (A, B._replace(checksum=0)))]
    ) == BatchComparison(5, ())


def test_a_different_checksum_is_reported_and_skipped() -> None:
    """Kafka's tool continues, too; its message has the offset of the second replica."""
    other = A._replace(checksum=7)
    result = plan.compare(
        ONE, [ReplicaBatches(1, 10, (A, B)), ReplicaBatches(2, 10, (A, B)), ReplicaBatches(3, 10, (other, B))]
    )
    assert result == BatchComparison(6, (BatchDifference(ONE, (1, 3), (A, other)),))
    assert render.difference(result.differences[0]) == (
        "partition orders-0 has unmatched checksum at offset 4; replica 1's checksum 11; replica 3's checksum 7"
    )


def test_replica_comparison_stops_at_an_offset_mismatch() -> None:
    result = plan.compare(ONE, [ReplicaBatches(1, 10, (A, B)), ReplicaBatches(2, 10, (A, C))])
    assert result == BatchComparison(5, (BatchDifference(ONE, (1, 2), (B, C)),))
    assert render.difference(result.differences[0]) == (
        "partition orders-0: replica 1's offset 5 doesn't match replica 2's offset 9"
    )


def test_first_partition_is_reported_if_several_have_the_same_maximum_replica_lag() -> None:
    ends = {TopicPartition("a", 0): 5, TopicPartition("b", 0): 9, TopicPartition("c", 0): 9}
    assert plan.lag(
        {TopicPartition("a", 0): 5, TopicPartition("b", 0): 2, TopicPartition("c", 0): 2}, ends
    ) == LargestLag(7, TopicPartition("b", 0), 2)
