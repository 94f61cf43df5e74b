"""A producer visits only the partitions that have something to do, and misses none of them."""

import math

from kcli.client.pipeline.encoding import RecordChunk
from kcli.client.pipeline.network import FOREVER_MS
from kcli.client.producer.partition_queue import PartitionQueue
from kcli.client.producer.queue_index import QueueIndex
from tests.support.call_counts import counted_calls
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.partition_queues import outbox
from tests.support.fake_brokers.senders import sender
from tests.support.fake_brokers.unhurried import Unhurried


def opened_at(index: QueueIndex, *times_ms: int) -> list[PartitionQueue]:
    queues = [outbox(index=index) for _ in times_ms]
    for queue, time_ms in zip(queues, times_ms, strict=True):
        queue.open_batch(time_ms, 1000).add(None, b"value", (), 1000)
    return queues


def test_open_batches_are_due_after_the_linger_time_that_applies_now() -> None:
    index = QueueIndex()
    queues = opened_at(index, 0, 10, 20)
    assert [list(index.due(25, linger_ms)) for linger_ms in (100, 15, math.inf, 0)] == [[], queues[:2], [], queues]


def test_queue_that_has_sent_waits_behind_the_others() -> None:
    index = QueueIndex()
    busy = outbox(1, 1, index=index)
    (quiet,) = opened_at(index, 0)
    assert list(index.due(5, linger_ms=5)) == [busy, quiet]
    busy.next_batches(5, 1, linger_ms=5)
    index.on_sent(busy)
    assert list(index.due(5, linger_ms=5)) == [quiet, busy]


def test_timers_are_those_of_closed_batches_of_overdue_open_batches_and_of_the_next_one() -> None:
    index = QueueIndex()
    overdue, following, _, closed = opened_at(index, 0, 10, 20, 30)
    closed.close()
    assert index.with_next_timers(100, open_ms=100) == [closed, overdue, following]


def visits_of_ten_polls(partitions: int) -> int:
    with LogCluster({"t": partitions}) as cluster, sender(cluster, Unhurried, linger_ms="60000") as client:
        client.producer.send_chunk("t", RecordChunk([b"value"] * partitions, partitions=range(partitions)))
        with counted_calls() as calls:
            for _ in range(10):
                client.producer.poll(1)
        client.producer.flush()
        assert client.delivered == partitions
    return sum(count for name, count in calls.items() if name.startswith("PartitionQueue."))


def test_polls_do_not_visit_more_partitions_if_more_of_them_linger() -> None:
    assert visits_of_ten_polls(300) == visits_of_ten_polls(3) > 0


def test_each_partition_is_sent_when_its_own_linger_time_ends() -> None:
    with LogCluster({"t": 3}) as cluster, sender(cluster, Unhurried, linger_ms="1000") as client:
        client.producer.partitions("t")
        start_ms = client.network.now_ms()
        for partition in (2, 0, 1):
            client.producer.send("t", None, b"value", partition=partition)
            client.network.passed_s += 0.1
        delivered_ms = {}
        while client.producer.has_pending:
            client.producer.poll(FOREVER_MS)
            delivered_ms.setdefault(client.delivered, round(client.network.now_ms() - start_ms))
    assert [delivered_ms[count] for count in (1, 2, 3)] == [1000, 1100, 1200]
