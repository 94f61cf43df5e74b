"""python -m benchmarks --only transactions: transactions per second, on one and on three nodes of either system.

Each transaction writes a few records to several partitions, and is committed. The clients are librdkafka: one shows how
long a transaction takes, several together show the coordinators' capacity. Rounds have a fixed duration, not a fixed
count, and a longer warm-up round comes first, in which a JVM gets several times faster.
"""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from time import perf_counter

import confluent_kafka

from benchmarks.bench import Bench, Row, in_turn
from benchmarks.measures import WAIT_S
from benchmarks.stock import StockKafka
from benchmarks.trio import Trio
from tests.support.servers.broker import Broker
from tests.support.workloads.clients import create_topic

TOPIC, PARTITIONS, RECORDS = "transactions", 3, 10
CLIENTS = (1, 8)
ROUND_S, WARM_UP_S, LEAST_S = 5.0, 20.0, 2.0


class Writers:
    """Producers of one system; each waits for the end of a transaction before it begins the next."""

    def __init__(self, bootstrap: str) -> None:
        config = {"bootstrap.servers": bootstrap, "linger.ms": 0, "log_level": 0}
        self._producers = [
            confluent_kafka.Producer({**config, "transactional.id": f"writer-{number}"})
            for number in range(max(CLIENTS))
        ]
        for producer in self._producers:
            producer.init_transactions(WAIT_S)
            _commit(producer)  # the first transaction looks up the leaders

    def rate(self, clients: int, seconds: float) -> float:
        """Run `clients` producers for `seconds`, and return their total transactions per second."""
        started = perf_counter()
        with ThreadPoolExecutor(clients) as pool:
            counts = list(pool.map(partial(_commit_until, started + seconds), self._producers[:clients]))
        return sum(counts) / (perf_counter() - started)


def _commit(producer: confluent_kafka.Producer) -> None:
    producer.begin_transaction()
    for number in range(RECORDS):
        producer.produce(TOPIC, b"x" * 100, partition=number % PARTITIONS)
    producer.commit_transaction(WAIT_S)


def _commit_until(deadline: float, producer: confluent_kafka.Producer) -> int:
    count = 0
    while perf_counter() < deadline:
        _commit(producer)
        count += 1
    return count


def single(bench: Bench) -> Iterator[Row]:
    for node in (bench.ours, bench.theirs):
        create_topic(node.bootstrap, TOPIC, PARTITIONS)
    yield from _rows(bench, "1 node", bench.ours.bootstrap, bench.theirs.bootstrap)


def cluster(bench: Bench) -> Iterator[Row]:
    trios = [bench.stack.enter_context(Trio(kind, bench.directory / kind.__name__)) for kind in (Broker, StockKafka)]
    for trio in trios:
        trio.create([TOPIC], PARTITIONS)
        trio.wait_in_sync(PARTITIONS, [TOPIC])
    yield from _rows(bench, "3 nodes", *(trio.bootstrap for trio in trios))


def _rows(bench: Bench, where: str, *bootstraps: str) -> Iterator[Row]:
    ours, theirs = map(Writers, bootstraps)
    round_s, warm_up_s = (max(LEAST_S, seconds * bench.scale) for seconds in (ROUND_S, WARM_UP_S))
    for writers in (ours, theirs):
        writers.rate(max(CLIENTS), warm_up_s)
    for clients in CLIENTS:
        rates = in_turn(bench.rounds, partial(ours.rate, clients, round_s), partial(theirs.rate, clients, round_s))
        yield Row(f"transactions, {where}, {clients} producer{'s' * (clients > 1)}", "/s", rates, True)
