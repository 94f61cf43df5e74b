"""The producer with failing brokers: every acknowledged record is in the log once, in order."""

import random
import time
import tracemalloc
from collections import Counter
from collections.abc import Callable
from functools import partial
from itertools import count, zip_longest
from typing import Any

import pytest

from kcli.client.pipeline.client_configs import ROUND_ROBIN, ProducerConfig
from kcli.client.pipeline.encoding import RecordChunk
from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.client.producer.partitioner import partition_for_key
from kcli.client.producer.sender import AMPLE_BYTES, EASE_MS, FailedRecords
from kcli.errors import BrokerError, Failure, Unreachable
from kcli.records.plan.console import RecordParser, to_chunk
from kcli.records.plan.line_splitter import LineSplitter
from kcli_protocol.records import body
from kcli_protocol.records.batch import CODECS, HEADER_SIZE, Record, verify
from tests.support.fake_brokers.log_broker import DROP, FORGET, LOSE, MOVE, STALL, LogCluster
from tests.support.fake_brokers.senders import VALUES, Sender, sender
from tests.support.fake_brokers.unhurried import Unhurried
from tests.support.sample_data.random_records import random_records
from tests.support.servers.nodes import HOST
from tests.support.thorough import seeds
from tests.support.waiting import free_port, until

INVALID_RECORD, NOT_ENOUGH_REPLICAS = 87, 19
INVALID_PRODUCER_EPOCH = 47
# These configs disable the timers, so that a wait that nothing else ends outlasts the test's timeout.
NO_TIMERS = {"connections.max.idle.ms": "-1", "metadata.max.age.ms": "3600000"}


def sent(cluster: LogCluster, network: Callable[..., Network] = Network, **configs: str) -> Sender:
    """Send VALUES to `t`, and wait for the responses."""
    with sender(cluster, network, **configs) as producer:
        producer.producer.send_chunk("t", RecordChunk(VALUES))
        producer.producer.flush()
        assert not producer.producer.has_pending
    return producer


def test_sending_an_empty_chunk_requests_no_topic_metadata() -> None:
    with LogCluster({"t": 1}) as cluster, sender(cluster, max_block_ms="50") as producer:
        producer.producer.send_chunk("missing", RecordChunk([]))
        assert "missing" not in producer.network.topology.topics


@pytest.mark.parametrize("acks", ["all", "1", "0"])
def test_values_arrive_in_order(acks: str) -> None:
    with LogCluster({"t": 1}) as cluster:
        producer = sent(cluster, acks=acks)
        # With acks=0 the producer does not know when the records have arrived.
        until(lambda: len(cluster.values()) >= len(VALUES), 10, "the records")
        assert cluster.values() == VALUES
    assert (producer.delivered, producer.failed, producer.notices) == (400, [], [])


@pytest.mark.parametrize(
    "troubles",
    [
        [DROP],
        [LOSE],
        [None, LOSE],
        [None, DROP, LOSE, None, LOSE],
        [None, 6, 6, None, 3],
        [None, 19, 20, 7],
        [MOVE, None, MOVE, None, LOSE, MOVE],
        [None, FORGET, None, FORGET],
        [LOSE, MOVE, DROP, 5, 56],
        [INVALID_PRODUCER_EPOCH],
    ],
    ids=str,
)
def test_broker_faults_cause_no_lost_duplicate_or_reordered_records(troubles: list[Any]) -> None:
    with LogCluster({"t": 1}, nodes=3, troubles=troubles) as cluster:
        producer = sent(cluster)
        assert cluster.values() == VALUES
        assert not cluster.troubles
    assert (producer.delivered, producer.failed, producer.producer.repeated_count) == (400, [], 0)


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_random_broker_faults_cause_no_lost_or_duplicate_records(seed: int) -> None:
    rng = random.Random(seed)
    troubles = [rng.choice([None, None, DROP, LOSE, MOVE, 6, 19, 20, 7]) for _ in range(12)]
    with LogCluster({"t": 3}, nodes=2, troubles=troubles) as cluster:
        producer = sent(cluster)
        assert sorted(cluster.values(), key=VALUES.index) == VALUES  # type: ignore[arg-type]
        for log in cluster.logs.values():
            assert log.values() == sorted(log.values(), key=VALUES.index)  # type: ignore[arg-type]
    assert (producer.delivered, producer.failed) == (400, [])


def test_produce_is_retried_after_request_timeout_of_a_silent_broker() -> None:
    with LogCluster({"t": 1}, troubles=[None, STALL]) as cluster:
        producer = sent(cluster, request_timeout_ms="1500", max_in_flight_requests_per_connection="1")
        assert cluster.values() == VALUES
    assert (producer.delivered, producer.failed) == (400, [])
    assert producer.notices == [f"The broker at {cluster.bootstrap} does not answer; trying again"]


@pytest.mark.parametrize("acks", ["all", "1", "0"])
@pytest.mark.parametrize("partitions", [1, 3])
def test_throttling_delays_records_but_causes_no_failures(acks: str, partitions: int) -> None:
    """The broker reads nothing for longer than the request timeout, and there are no retries."""
    configs = {"request_timeout_ms": "50", "retries": "1", "max_in_flight_requests_per_connection": "1"}
    with LogCluster({"t": partitions}, throttle_ms=60) as cluster:
        producer = sent(cluster, Unhurried, acks=acks, batch_size="1000", **configs)
        until(lambda: len(cluster.values()) >= len(VALUES), 10, "the records")
        assert sorted(cluster.values(), key=VALUES.index) == VALUES  # type: ignore[arg-type]
    assert (producer.delivered, producer.failed, producer.notices) == (400, [], [])


def test_throttling_blocks_the_sender_so_that_records_do_not_expire() -> None:
    """The buffer has room for all records, but they would wait there longer than delivery.timeout.ms."""
    configs = {"delivery_timeout_ms": "400", "request_timeout_ms": "100", "linger_ms": "0"}
    with LogCluster({"t": 1}, throttle_ms=40) as cluster:
        producer = sent(cluster, Unhurried, max_in_flight_requests_per_connection="1", **configs)
        assert cluster.values() == VALUES
    assert (producer.delivered, producer.failed) == (400, [])


@pytest.mark.parametrize("size", ["0", "1", "70"])
def test_tiny_batch_size_still_delivers_all_records(size: str) -> None:
    """As in Kafka, where batch.size=0 turns batching off."""
    with LogCluster({"t": 2}) as cluster:
        producer = sent(cluster, batch_size=size)
        assert sorted(cluster.values()) == sorted(VALUES)
    assert (producer.delivered, producer.failed) == (400, [])


@pytest.mark.parametrize("chunk_records", [1, 15, 30])
def test_a_batch_stays_open_while_it_has_room_for_another_record(chunk_records: int) -> None:
    """Kafka's producer also fits 16 such records into a batch."""
    with LogCluster({"t": 1}) as cluster, sender(cluster, batch_size="16384", linger_ms="60000") as producer:
        for _ in range(30 // chunk_records):
            producer.producer.send_chunk("t", RecordChunk([b"x" * 1000] * chunk_records))
        producer.producer.flush()
        assert [base_offset for base_offset, _ in cluster.logs["t", 0].batches] == [0, 16]


def test_leader_with_a_long_queue_gets_fewer_unkeyed_records() -> None:
    with LogCluster({"t": 2}, nodes=2, troubles=[STALL]) as cluster, sender(cluster) as producer:
        for value in VALUES[:200]:
            producer.producer.send("t", None, value, partition=0)
        for value in VALUES[200:]:
            producer.producer.send_chunk("t", RecordChunk([value]))
        until(lambda: not producer.producer.poll(1) and producer.delivered > 125, 10, "the records of the other leader")


@pytest.mark.parametrize("acks", ["all", "1"])
@pytest.mark.parametrize(("troubles", "tick_ms"), [([], 0.001), ([None, STALL], 1)])
def test_producer_waits_for_its_backlog_to_shrink_unless_the_broker_stalls(
    troubles: list[Any], tick_ms: float, acks: str
) -> None:
    """The producer does not wait for a silent broker while the producer's buffer has room.

    Each reading of the clock takes a tick.
    """
    values, ticks = [b"x" * 10_000] * 100, count()
    with LogCluster({"t": 1}, troubles=troubles) as cluster:
        sender = Sender(
            cluster, {"batch.size": "10000", "acks": acks}, partial(Network, clock=lambda: next(ticks) * tick_ms / 1000)
        )
        with sender.network:
            sender.producer.send_chunk("t", RecordChunk(values))
            sender.producer.reduce_backlog()
            assert (sender.producer.held_bytes > AMPLE_BYTES) == bool(troubles)


def test_producer_does_not_wait_for_a_backlog_that_fits_within_max_in_flight() -> None:
    """The broker does not respond while its lock is held. Each reading of the clock takes a millisecond."""
    configs, ticks = {"batch.size": "10000", "acks": "1", "max.in.flight.requests.per.connection": "100"}, count()
    with LogCluster({"t": 1}) as cluster:
        sender = Sender(cluster, configs, partial(Network, clock=lambda: next(ticks) / 1000))
        sender.producer.partitions("t")
        with cluster.lock, sender.network:
            sender.producer.send_chunk("t", RecordChunk([b"x" * 10_000] * 100))
            start_ms = sender.network.now_ms()
            sender.producer.reduce_backlog()
            assert sender.producer.held_bytes > AMPLE_BYTES
            assert sender.network.now_ms() - start_ms < EASE_MS


def test_a_lost_connection_is_reported_once() -> None:
    with LogCluster({"t": 1}, troubles=[None, DROP]) as cluster:
        producer = sent(cluster)
    assert producer.notices == [f"Lost the connection to the broker at {cluster.bootstrap}; trying again"]


def test_lost_response_duplicates_records_without_idempotence() -> None:
    """This also shows that the fake broker would reveal duplicates in the other tests."""
    with LogCluster({"t": 1}, troubles=[LOSE]) as cluster:
        sent(cluster, acks="1")
        assert len(cluster.values()) > len(VALUES)


@pytest.mark.parametrize("version", [3, 8, 9, 12, 13])
def test_every_version_of_produce_works(version: int) -> None:
    versions = {"Produce": (3, version), "Metadata": (4, 13), "InitProducerId": (0, 4), "Fetch": (4, 11)}
    with LogCluster({"t": 2}, versions=versions) as cluster:
        sent(cluster)
        assert len(cluster.values()) == len(VALUES)
        assert {v for name, v, _ in cluster.nodes[0].requests if name == "Produce"} == {version}


def test_produce_uses_topic_names_if_metadata_has_no_topic_ids() -> None:
    """A broker may support the newest Produce, and only a Metadata version without topic ids."""
    with LogCluster({"t": 1}, versions={"Produce": (3, 13), "Metadata": (4, 9), "InitProducerId": (0, 4)}) as cluster:
        sent(cluster)
        assert {v for name, v, _ in cluster.nodes[0].requests if name == "Produce"} == {12}


def test_rejected_batch_is_reported_and_other_batches_are_delivered() -> None:
    with LogCluster({"t": 1}, troubles=[None, INVALID_RECORD]) as cluster:
        producer = sent(cluster)
        stored = cluster.values()
    lost = [value for failed in producer.failed for _, value, _ in failed.records]
    assert sorted([*stored, *lost], key=VALUES.index) == VALUES  # type: ignore[arg-type]
    assert producer.delivered == len(stored)
    assert set(producer.reasons) == {"This record has failed the validation on broker and hence will be rejected."}


def test_record_fails_when_retries_are_exhausted() -> None:
    with LogCluster({"t": 1}, troubles=[19] * 4) as cluster, sender(cluster, retries="3") as producer:
        producer.producer.send("t", b"k", b"v")
        producer.producer.flush()
    assert producer.failed == [
        FailedRecords(
            "t", 0, [(b"k", b"v", "Messages are rejected since there are fewer in-sync replicas than required.")], 19
        )
    ]


def test_batches_that_are_too_large_are_halved() -> None:
    with LogCluster({"t": 1}, max_message_bytes=150) as cluster:
        producer = sent(cluster, **{"batch_size": "1000"})
        assert cluster.values() == VALUES
    assert producer.failed == []


def test_a_record_that_is_too_large_for_the_broker_fails_alone() -> None:
    with LogCluster({"t": 1}, max_message_bytes=150) as cluster, sender(cluster, batch_size="1000") as producer:
        for value in (b"a", b"x" * 200, b"b"):
            producer.producer.send("t", None, value)
        producer.producer.flush()
        assert sorted(cluster.values()) == [b"a", b"b"]  # type: ignore[type-var]
    assert [value for _, value, _ in producer.failed[0].records] == [b"x" * 200]


@pytest.mark.parametrize("limit", ["max.request.size", "buffer.memory"])
def test_record_over_max_request_size_or_buffer_memory_fails_unsent(limit: str) -> None:
    with LogCluster({"t": 1}) as cluster, sender(cluster, **{limit: "1000"}) as producer:
        producer.producer.send_chunk("t", RecordChunk([b"a", b"x" * 1000, b"b"]))
        producer.producer.flush()
        assert cluster.values() == [b"a", b"b"]
    assert producer.reasons == [
        "The message is 1086 bytes when serialized which is larger than 1000, which is the value of the "
        f"{limit} configuration."
    ]


@pytest.mark.parametrize("hash_name", ["murmur2", "consistent", "fnv1a"])
def test_large_keyed_chunk_keeps_its_order_in_each_partition(hash_name: str) -> None:
    keys = [b"k%d" % (number * 7 % 150) for number in range(len(VALUES))]
    with LogCluster({"t": 3}) as cluster, sender(cluster, partitioner=hash_name) as producer:
        producer.producer.send_chunk("t", RecordChunk(VALUES, keys))
        producer.producer.flush()
        for index in range(3):
            pairs = zip(keys, VALUES, strict=True)
            expected = [value for key, value in pairs if partition_for_key(key, 3, hash_name) == index]
            assert cluster.logs["t", index].values() == expected


def test_keyed_records_go_to_the_partition_of_their_key_hash() -> None:
    keys = [b"k%d" % number for number in range(30)]
    with LogCluster({"t": 3}) as cluster, sender(cluster) as producer:
        for key in keys:
            producer.producer.send("t", key, key)
        producer.producer.flush()
        for index in range(3):
            assert cluster.logs["t", index].values() == [key for key in keys if partition_for_key(key, 3) == index]


@pytest.mark.parametrize("seed", seeds(6, thorough=60))
def test_records_sent_in_bulk_reach_their_partitions_unchanged_and_in_order(seed: int) -> None:
    """The chunks have random combinations of optional fields. A record's value ends with its sequence number."""
    rng, numbers = random.Random(seed), count()
    expected: list[tuple[int | None, tuple[Any, ...]]] = []

    def column(size: int, choices: list[Any]) -> list[Any]:
        return rng.choices(choices, k=size) if rng.random() < 0.5 else []

    with LogCluster({"t": 3}, nodes=2, troubles=[None, LOSE, None, MOVE]) as cluster, sender(cluster) as producer:
        for size in rng.choices([1, 2, 30], k=20):
            chunk = RecordChunk(
                values=[bytes(rng.choice([0, 60, 300])) + b"%d" % next(numbers) for _ in range(size)],
                keys=column(size, [None, b"", *(rng.randbytes(rng.randrange(9)) for _ in range(9))]),
                headers=column(size, [(), (("a", b"1"),), (("a", None), ("ä", b""))]),
                timestamps_ms=column(size, [None, 0, 999, 1 << 41]),
                partitions=column(size, [None, None, 0, 2]),
            )
            producer.producer.send_chunk("t", chunk)
            for value, key, headers, timestamp_ms, partition in zip_longest(*chunk):
                if partition is None and key is not None:
                    partition = partition_for_key(key, 3)
                expected.append(
                    (partition, (1000 if timestamp_ms is None else timestamp_ms, key, value, headers or ()))
                )
        producer.producer.flush()
        logs = [
            [tuple(record[1:]) for _, batch in cluster.logs["t", index].batches for record in body.of_batch(batch)]
            for index in range(3)
        ]
    assert sum(map(len, logs)) == len(expected)
    for index, log in enumerate(logs):
        assert log == [
            record for partition, record in expected if partition == index or (partition is None and record in log)
        ]


@pytest.mark.parametrize("max_message_bytes", [1 << 20, 1000], ids=["whole", "split"])
@pytest.mark.parametrize("codec", ["none", "lz4"])
@pytest.mark.parametrize("way", ["one by one", "values", "keys", "keys headers", "keys timestamps_ms", "headers"])
def test_each_field_of_a_record_survives_each_way_of_sending_it(way: str, codec: str, max_message_bytes: int) -> None:
    """A way lists the columns that a chunk has besides its values. They decide how the producer encodes it."""
    offsets, timestamps, keys, values, headers = zip(
        *random_records(random.Random(1), 250, 5000, keys=[b"a", b"bc"]), strict=True
    )
    columns = {"keys": keys, "headers": headers, "timestamps_ms": timestamps}
    if way != "one by one":
        columns = {name: column for name, column in columns.items() if name in way.split()}
    chunk = RecordChunk([value or b"" for value in values] if way == "values" else values, **columns)
    records = [
        Record(offset, timestamp or 1000, key, value, record_headers or ())
        for offset, value, key, record_headers, timestamp, _ in zip_longest(offsets, *chunk)
    ]
    with (
        LogCluster({"t": 1}, max_message_bytes=max_message_bytes) as cluster,
        sender(cluster, batch_size="3000", compression_type=codec) as producer,
    ):
        if way == "one by one":
            for record in records:
                producer.producer.send("t", record.key, record.value, record.headers, timestamp_ms=record.timestamp)
        else:
            producer.producer.send_chunk("t", chunk)
        producer.producer.flush()
    batches = [data for _, data in cluster.logs["t", 0].batches]
    assert [record for data in batches for record in body.of_batch(data)] == records
    for data in batches:
        head = verify(data)
        assert CODECS[head.codec] == codec
        assert head.max_timestamp == max(record.timestamp for record in body.of_batch(data))


@pytest.mark.parametrize("seed", seeds(12, thorough=200))
def test_lines_in_bulk_are_stored_as_lines_that_are_sent_one_by_one(seed: int) -> None:
    """Each value ends with its line's index. Some lines are too large, and the pieces of input end anywhere."""
    rng = random.Random(seed)
    has_keys = rng.random() < 0.7
    parser = RecordParser({"parse.key": str(has_keys), "null.marker": "-"})
    keys = [b"k%d" % number for number in range(60)] + [b"", b"-", b"\xff"]
    sizes = [0, 30, 300] * 30 + [2000]
    lines = [b"%s\t%s%d" % (rng.choice(keys), b" " * rng.choice(sizes), index) for index in range(200)]
    configs = {
        "max_request_size": "1000",
        "partitioner": rng.choice(["murmur2_random", "murmur2", "consistent_random"]),
    }

    def store(chunks: list[RecordChunk]) -> tuple[object, ...]:
        with LogCluster({"t": 3}) as cluster, sender(cluster, **configs) as producer:
            for number, chunk in enumerate(chunks):
                producer.producer.send_chunk("t", chunk, mark=number)
            producer.producer.flush()
        records = []
        for index in range(3):
            log = [record for _, batch in cluster.logs["t", index].batches for record in body.of_batch(batch)]
            numbers = [int(record.value.split()[-1]) for record in log]
            assert numbers == sorted(numbers)
            records += [(record.value, record.key, index if record.key else None) for record in log]
        marked = [chunks[number].values[index] for number, indexes in producer.marks for index in indexes]
        return Counter(records), sorted(marked), producer.reasons

    text = b"".join(line + rng.choice([b"\n", b"\r\n"]) for line in lines)
    splitter = LineSplitter(None)
    size = rng.choice([100, 3000])
    pieces = [splitter.feed(text[start : start + size]) for start in range(0, len(text), size)]
    in_bulk = store([parser.parse_together(piece) for piece in pieces if piece])
    assert in_bulk == store([to_chunk([parser.parse(line, 1)]) for line in lines])


def test_a_chunk_that_exactly_fills_a_batch_does_not_linger() -> None:
    headers = (("source", b"web"),)
    configs = {"batch_size": str(HEADER_SIZE + len(body.record(0, 0, None, b"a", headers))), "linger_ms": "60000"}
    with LogCluster({"t": 1}) as cluster, sender(cluster, **configs) as producer:
        producer.producer.send_chunk("t", RecordChunk([b"a"], headers=[headers]))

        def is_delivered() -> bool:
            producer.producer.poll(10)
            return producer.delivered == 1

        until(is_delivered, 10, "the full batch")
    assert cluster.values() == [b"a"]


def test_headers_that_exceed_the_buffer_together_are_stored() -> None:
    headers = [(("own", value), ("shared", bytes(500))) for value in VALUES[:50]]
    with LogCluster({"t": 1}) as cluster, sender(cluster, buffer_memory="5000") as producer:
        producer.producer.send_chunk("t", RecordChunk(VALUES[:50], headers=headers))
        producer.producer.flush()
    assert [record.headers for _, batch in cluster.logs["t", 0].batches for record in body.of_batch(batch)] == headers


def test_null_and_empty_values_stay_distinct() -> None:
    with LogCluster({"t": 1}) as cluster, sender(cluster) as producer:
        producer.producer.send_chunk("t", RecordChunk([b"a", b"", None]))
        producer.producer.send_chunk("t", RecordChunk([b"", b"b"]))
        producer.producer.flush()
        assert cluster.values() == [b"a", b"", None, b"", b"b"]


def test_reducing_the_producer_backlog_does_not_send_partly_filled_batches() -> None:
    """Each reading of the clock takes a millisecond, so that linger.ms is over."""
    ticks = count()
    with LogCluster({"t": 3}) as cluster:
        sender = Sender(cluster, {"linger.ms": "1"}, partial(Network, clock=lambda: next(ticks) / 1000))
        with sender.network:
            sender.producer.send("t", None, b"connects", partition=0)
            sender.producer.flush()
            for value in VALUES[:4]:
                sender.producer.send_chunk("t", RecordChunk([value] * 3, partitions=range(3)))
                sender.producer.reduce_backlog()
            sender.producer.flush()
        assert [len(log.batches) for log in cluster.logs.values()] == [2, 1, 1]


def test_values_without_keys_go_to_all_partitions() -> None:
    with LogCluster({"t": 4}) as cluster:
        sent(cluster)
        assert all(log.end > 50 for log in cluster.logs.values())


def test_values_without_keys_avoid_a_partition_without_a_leader() -> None:
    with LogCluster({"t": 2}) as cluster:
        cluster.leaders["t", 1] = -1
        sent(cluster)
        assert cluster.logs["t", 0].values() == VALUES


def test_unkeyed_batches_alternate_between_partitions() -> None:
    """Adaptive partitioning would follow the lengths of the queues, and so the timing of the responses."""
    with LogCluster({"t": 2}) as cluster:
        sent(cluster, partitioner_adaptive_partitioning_enable="false")
        counts = [len(log.batches) for log in cluster.logs.values()]
        assert max(counts) - min(counts) <= 1


def test_round_robin_partitioner_ignores_keys() -> None:
    configs = {"partitioner.class": "org.apache.kafka.clients.producer.RoundRobinPartitioner"}
    with LogCluster({"t": 3}) as cluster:
        sender = Sender(cluster, configs)
        with sender.network:
            sender.producer.send_chunk("t", RecordChunk(VALUES[:7]))
            for value in VALUES[7:9]:
                sender.producer.send("t", b"key", value)
            sender.producer.flush()
        assert [cluster.logs["t", index].values() for index in range(3)] == [VALUES[index:9:3] for index in range(3)]


def test_a_record_that_is_too_large_is_reported_with_its_partition() -> None:
    with LogCluster({"t": 3}) as cluster, sender(cluster, max_request_size="1000") as producer:
        producer.producer.send("t", None, bytes(1000), partition=2)
    assert [failed.partition for failed in producer.failed] == [2]


def test_explicit_partition_overrides_the_key() -> None:
    with LogCluster({"t": 4}) as cluster, sender(cluster) as producer:
        producer.producer.send("t", b"key", b"v", [("h", b"x")], partition=2)
        producer.producer.flush()
        assert cluster.logs["t", 2].values() == [b"v"]


@pytest.mark.parametrize(
    ("topic", "notices"),
    [
        ("orders", []),
        ("ordrs", ["Topic ordrs did not exist and was created. Did you mean orders?"]),
        ("new", ["Topic new did not exist and was created."]),
    ],
)
def test_topic_auto_creation_by_the_first_record_is_reported(topic: str, notices: list[str]) -> None:
    with LogCluster({"orders": 1}, auto_create=True) as cluster, sender(cluster) as producer:
        producer.producer.send(topic, None, b"v")
        producer.producer.flush()
        assert cluster.values(topic) == [b"v"]
    assert producer.notices == notices


def test_an_unknown_topic_is_waited_for_and_then_reported() -> None:
    with LogCluster({}) as cluster, sender(cluster, max_block_ms="50") as producer, pytest.raises(Failure) as failure:
        producer.producer.send("none", None, b"v")
    assert failure.value.message == "Topic none not present in metadata after 50 ms."


def test_an_invalid_topic_is_reported_at_once() -> None:
    with LogCluster({}) as cluster, sender(cluster) as producer, pytest.raises(BrokerError) as rejected:
        producer.producer.send("bad name", None, b"v")
    assert rejected.value.message == "Invalid topics: [bad name]"


def test_a_batch_without_a_response_expires() -> None:
    configs = {"delivery_timeout_ms": "300", "linger_ms": "0", "request_timeout_ms": "100"}
    with LogCluster({"t": 1}, troubles=[DROP] * 100_000) as cluster, sender(cluster, Unhurried, **configs) as producer:
        producer.producer.send("t", None, b"v")
        producer.producer.flush()
    assert len(producer.reasons) == 1
    assert producer.reasons[0].startswith("Expiring 1 record(s) for t-0:")
    assert producer.reasons[0].endswith("ms has passed since batch creation")


def test_batches_for_a_leader_that_is_gone_expire() -> None:
    """The batch that is still open for records expires too."""
    configs = {"delivery_timeout_ms": "300", "linger_ms": "0", "request_timeout_ms": "100"}
    with LogCluster({"s": 1, "t": 1}, nodes=2) as cluster:
        cluster.advertised[1] = HOST, free_port()
        with sender(cluster, Unhurried, **configs) as producer:
            for value in VALUES:
                producer.producer.send("t", None, value)
            producer.producer.flush()
            assert not producer.producer.has_pending
    assert (producer.delivered, len(producer.reasons)) == (0, len(VALUES))


def test_flush_returns_if_the_last_batch_expires_just_before_it_waits() -> None:
    skipped_s = 0.0
    with LogCluster({"t": 1}) as cluster:
        configs = NO_TIMERS | {"linger.ms": "0", "retry.backoff.ms": "600000", "retry.backoff.max.ms": "600000"}
        producer = Sender(cluster, configs, partial(Network, clock=lambda: time.monotonic() + skipped_s))
        with producer.network:
            producer.producer.send("t", None, b"first")
            producer.producer.flush()
            cluster.troubles.append(NOT_ENOUGH_REPLICAS)
            producer.producer.send("t", None, b"second")
            while cluster.troubles or producer.network.in_flight:
                producer.producer.poll(FOREVER_MS)
            skipped_s = 121  # the batch waits for its next attempt, and delivery.timeout.ms has passed
            producer.producer.flush()
    assert [reason.partition(":")[0] for reason in producer.reasons] == ["Expiring 1 record(s) for t-0"]


@pytest.mark.parametrize("linger_ms", range(25, 125, 10))
def test_batch_is_sent_if_linger_ms_expires_just_before_the_producer_blocks_in_poll(linger_ms: int) -> None:
    """The clock moves by 10 ms at every reading, sometimes between sending and waiting."""
    jumps = count()
    with LogCluster({"t": 1}) as cluster:
        configs = NO_TIMERS | {"linger.ms": str(linger_ms)}
        sender = Sender(cluster, configs, partial(Network, clock=lambda: next(jumps) / 100))
        with sender.network:
            sender.producer.send("t", None, b"v")
            while sender.producer.has_pending:
                sender.producer.poll(FOREVER_MS)
        assert cluster.values() == [b"v"]


def test_full_buffer_fails_a_send_after_max_block_ms() -> None:
    configs = {"buffer_memory": "1000", "max_block_ms": "50", "request_timeout_ms": "100", "linger_ms": "0"}
    with (
        LogCluster({"t": 1}, troubles=[DROP] * 1000) as cluster,
        sender(cluster, Unhurried, **configs) as producer,
        pytest.raises(Failure, match="Failed to allocate 200 bytes within the configured max blocking time 50 ms"),
    ):
        producer.producer.send_chunk("t", RecordChunk(VALUES))


def test_producer_memory_stays_bounded_when_many_records_share_a_large_header() -> None:
    configs = {"buffer_memory": "200000", "max_block_ms": "50", "request_timeout_ms": "100", "linger_ms": "0"}
    chunk = RecordChunk(VALUES, headers=[[("h", bytes(100_000))]] * len(VALUES))
    with LogCluster({"t": 1}, troubles=[DROP] * 1000) as cluster, sender(cluster, Unhurried, **configs) as producer:
        producer.producer.partitions("t")
        tracemalloc.start()
        try:
            with pytest.raises(Failure, match="Failed to allocate"):
                producer.producer.send_chunk("t", chunk)
            _, peak_bytes = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert peak_bytes < 20_000_000  # half of the chunk


def test_small_buffer_memory_still_delivers_all_records() -> None:
    with LogCluster({"t": 1}) as cluster:
        producer = sent(cluster, buffer_memory="600")
        assert cluster.values() == VALUES
    assert producer.failed == []


@pytest.mark.parametrize("codec", ["gzip", "snappy", "lz4", "zstd"])
def test_compressed_batches_arrive(codec: str) -> None:
    with LogCluster({"t": 1}) as cluster:
        sent(cluster, compression_type=codec)
        assert cluster.values() == VALUES
        assert len(cluster.logs["t", 0].batches) > 5


def test_producer_raises_unreachable_if_no_broker_listens() -> None:
    with LogCluster({}) as cluster:
        pass
    with pytest.raises(Unreachable) as unreachable:
        Sender(cluster, {})
    assert unreachable.value.message == f"No broker answers at {cluster.bootstrap}"
    assert "kcli cluster up" in (unreachable.value.advice or "")


def test_delivery_reports_identify_each_record_by_the_callers_tag_and_its_index() -> None:
    """This holds even if a batch had to be split, or the records of one call went into several batches."""
    with LogCluster({"t": 1}, max_message_bytes=150) as cluster, sender(cluster, batch_size="400") as producer:
        producer.producer.send_chunk("t", RecordChunk(VALUES[:100]), mark="bulk")
        producer.producer.send_chunk("t", RecordChunk(VALUES[:100], VALUES[:100]), mark="keyed")
        producer.producer.flush()
        assert cluster.values() == VALUES[:100] * 2
    for name in ("bulk", "keyed"):
        assert [index for mark, indexes in producer.marks if mark == name for index in indexes] == list(range(100))


@pytest.mark.parametrize(("rack", "partitions"), [("b", {1, 3}), ("elsewhere", {0, 1, 2, 3})])
def test_records_without_a_key_prefer_leaders_in_the_clients_rack(rack: str, partitions: set[int]) -> None:
    """KIP-1123."""
    with LogCluster({"t": 4}, nodes=2) as cluster:
        cluster.racks = {0: "a", 1: "b"}
        sent(cluster, partitioner_rack_aware="true", client_rack=rack)
    assert {index for (_, index), log in cluster.logs.items() if log.values()} == partitions


def test_a_producer_without_a_rack_does_not_prefer_leaders_without_one() -> None:
    with LogCluster({"t": 2}, nodes=2) as cluster:
        cluster.racks = {0: "a"}
        sent(cluster)
    assert all(log.values() for log in cluster.logs.values())


def test_a_rack_aware_partitioner_needs_a_rack() -> None:
    with pytest.raises(Failure, match=r"client\.rack must be provided if partitioner\.rack\.aware is enabled"):
        ProducerConfig.of({"partitioner.rack.aware": "true"})


def test_consistent_partitioner_sends_unkeyed_records_to_one_partition() -> None:
    with LogCluster({"t": 3}) as cluster:
        sent(cluster, partitioner="consistent", **{"batch.size": "100"})
        assert [cluster.logs["t", index].values() for index in range(3)] == [VALUES, [], []]


def test_partitioner_and_partitioner_class_cannot_both_be_set() -> None:
    with pytest.raises(Failure, match="cannot be set together"):
        ProducerConfig.of({"partitioner": "random", "partitioner.class": ROUND_ROBIN})


def test_records_keep_their_order_in_a_topic_whose_recreation_caused_no_error() -> None:
    """The first batch is too large, so the second could be stored before its halves."""
    values = [b"%040d" % number for number in range(9)]
    with LogCluster({"t": 1}, max_message_bytes=300) as cluster, sender(cluster, batch_size="450") as client:
        client.producer.send("t", None, b"before")
        client.producer.flush()
        cluster.add_topic("t", 1)
        client.network.refresh_metadata()
        while client.network.topology.topics["t"].topic.id != cluster.ids["t"]:
            client.producer.poll(100)
        for value in values:
            client.producer.send("t", None, value)
        client.producer.flush()
        assert cluster.values() == values


def test_the_error_of_an_unknown_partitioner_specifies_the_config_for_round_robin() -> None:
    with pytest.raises(Failure, match="Invalid value roundrobin") as raised:
        ProducerConfig.of({"partitioner": "roundrobin"})
    assert raised.value.advice == f"For round robin, set partitioner.class={ROUND_ROBIN} instead."
