"""Loads like those of applications: JSON records with keys, produced and consumed by Kafka's Java clients."""

import json
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import cache, partial
from random import Random
from typing import NamedTuple

from benchmarks.support.rounds import Bench
from benchmarks.support.stock_kafka import JavaProgram

VALUE_COUNT = 10_000
KEY_COUNT = 100_000


class Load(NamedTuple):
    """What an application does with its topic.

    records  how many records the producer sends with each flush
    keys     how many distinct keys the records have; 0 means no keys
    members  the size of the consumer group that reads the records
    """

    partitions: int
    records: int
    keys: int = KEY_COUNT
    members: int = 0
    cleanup_policy: str = "delete"


@cache
def json_values() -> list[str]:
    """Return JSON payments of about 200 bytes, which compress like typical application records."""
    rng = Random(0)
    payments = (
        {
            "payment_id": f"{rng.getrandbits(96):024x}",
            "created_ms": 1_800_000_000_000 + rng.randrange(10**9),
            "payer": f"account-{rng.randrange(KEY_COUNT)}",
            "payee": f"merchant-{rng.randrange(2_000)}",
            "amount": {"cents": rng.randrange(10 ** rng.randint(3, 7)), "currency": rng.choice(["EUR", "USD", "JPY"])},
            "method": rng.choice(["card", "bank_transfer", "wallet"]),
            "retries": rng.randrange(3),
        }
        for _ in range(VALUE_COUNT)
    )
    return [json.dumps(payment, separators=(",", ":")) for payment in payments]


class Applications:
    """The JVM in which the clients run. It ends when the current benchmark part ends."""

    def __init__(self, bench: Bench) -> None:
        values = bench.directory / "values.json"
        values.write_text("".join(f"{value}\n" for value in json_values()))
        self._java = bench.stack.enter_context(closing(JavaProgram("Applications.java", str(values))))

    @contextmanager
    def running(self, bootstrap: str, topic: str, load: Load, flushes: int) -> Iterator[Callable[[], object]]:
        """Start the clients of a topic, and yield a function that produces `flushes` flushes of records."""
        self._java.command("start", topic, bootstrap, load.members)
        yield partial(self._java.command, "produce", topic, flushes, load.records, load.keys)
        self._java.command("stop", topic)
