"""How long the batches in flight may take to reach the brokers."""

from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.encoding import OpenBatch
from kcli.client.producer.partition_queue import BufferUse, PartitionQueue, QueuedBatch
from kcli.client.producer.partition_sender import Uplink
from kcli.client.producer.produce_request import NO_RESPONSE, SENT


def megabyte():
    batch = OpenBatch(0)
    batch.add(None, bytes(999_928), (), 0)
    return [QueuedBatch(batch.close(0), 0)]


def test_an_unknown_link_gets_five_seconds_for_each_megabyte_in_flight():
    uplink = Uplink(1500)
    assert [round(uplink.on_sent(megabyte(), 0)) for _ in range(2)] == [5000, 10_000]


def test_a_fast_link_adds_nothing_to_the_timeout_that_detects_a_crashed_broker():
    uplink = Uplink(1500)
    uplink.on_sent(megabyte(), 0)
    uplink.on_result(megabyte(), SENT, 10)
    assert round(uplink.on_sent(megabyte(), 100)) == 120


def test_each_timeout_doubles_the_time():
    uplink = Uplink(1500)
    now_ms, allowed_ms = 0, []
    for _ in range(3):
        arrival_ms = uplink.on_sent(megabyte(), now_ms)
        allowed_ms.append(round(arrival_ms - now_ms))
        now_ms = arrival_ms + 1500
        uplink.on_result(megabyte(), NO_RESPONSE, now_ms)
    assert allowed_ms == [5000, 10_000, 20_000]


def test_batches_do_not_expire_while_their_partition_makes_progress():
    queue = PartitionQueue("t", 0, ProducerConfig(delivery_ms=1000), BufferUse())
    queue.append(megabyte()[0].encoded, 0)
    queue.progress_ms = 900
    assert [len(queue.remove_expired(now_ms)) for now_ms in (1500, 1900)] == [0, 1]
