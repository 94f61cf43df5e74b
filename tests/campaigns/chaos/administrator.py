"""An admin client that creates and deletes topics during faults, and a check of the responses that it got.

Its requests and their outcomes are events (invoke, ok, fail, info), as in tests/support/workloads/history.py: `ok` only
if the cluster acknowledged, `fail` only if the request certainly had no effect. At the end, every topic whose creation
was acknowledged must exist, unless its deletion was requested; a topic whose deletion was acknowledged must not.
"""

import json
import threading
from collections.abc import Collection
from dataclasses import asdict, dataclass
from random import Random
from time import monotonic_ns
from typing import Any, Literal

import confluent_kafka

from tests.support.workloads.clients import librdkafka_admin, rdkafka
from tests.support.workloads.history import Anomaly

PREFIX = "made-"
MAX_TOPICS = 5
TIMEOUT_S = 15
# Errors that a broker returns only if the request had no effect.
REJECTIONS = {"INVALID_REPLICATION_FACTOR", "POLICY_VIOLATION"}
Kind = Literal["invoke", "ok", "fail", "info"]
Operation = Literal["create", "delete"]


@dataclass(frozen=True, slots=True)
class AdminEvent:
    kind: Kind
    operation: Operation
    time_ns: int
    topic: str
    why: str = ""

    def json(self) -> str:
        return json.dumps(asdict(self))


class Administrator:
    def __init__(self, bootstrap: str, rng: Random, pause_s: float = 0.5) -> None:
        self.events: list[AdminEvent] = []
        self._admin = librdkafka_admin(bootstrap)
        self._rng, self._pause_s = rng, pause_s
        self._stopping = threading.Event()
        self._failure: BaseException | None = None
        self._thread = threading.Thread(target=self._run, name="administrator", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def abandon(self) -> None:
        """Stop without waiting for responses."""
        self._stopping.set()

    def stop(self) -> None:
        self.abandon()
        self._thread.join()
        if self._failure is not None:
            raise self._failure

    def longest_s(self, start_ns: int, end_ns: int) -> float:
        """The duration of the slowest operation that began in [start, end)."""
        invoked_ns, slowest = 0, 0
        for event in self.events:
            if event.kind == "invoke":
                invoked_ns = event.time_ns
            elif start_ns <= invoked_ns < end_ns:
                slowest = max(slowest, event.time_ns - invoked_ns)
        return slowest / 1e9

    def _run(self) -> None:
        try:
            created: list[str] = []
            number = 0
            while not self._stopping.wait(self._rng.uniform(0, 2 * self._pause_s)):
                if len(created) >= MAX_TOPICS:
                    topic = created.pop(self._rng.randrange(len(created)))
                    self._do("delete", topic, lambda t=topic: self._admin.delete_topics([t]))
                else:
                    topic = f"{PREFIX}{number}"
                    number += 1
                    new = rdkafka.NewTopic(topic, num_partitions=2, replication_factor=3)
                    if self._do("create", topic, lambda n=new: self._admin.create_topics([n])):
                        created.append(topic)
        except BaseException as e:
            self._failure = e
            raise

    def _do(self, operation: Operation, topic: str, send: Any) -> bool:
        self._note("invoke", operation, topic)
        try:
            for future in send().values():
                future.result(TIMEOUT_S)
        except (confluent_kafka.KafkaException, TimeoutError) as e:
            name = e.args[0].name() if isinstance(e, confluent_kafka.KafkaException) else "no answer"
            self._note("fail" if name in REJECTIONS else "info", operation, topic, name)
            return False
        self._note("ok", operation, topic)
        return True

    def _note(self, kind: Kind, operation: Operation, topic: str, why: str = "") -> None:
        self.events.append(AdminEvent(kind, operation, monotonic_ns(), topic, why))


def check(events: Collection[AdminEvent], topics: Collection[str]) -> list[Anomaly]:
    """Compare the acknowledged operations with the topics that exist at the end."""
    outcomes: dict[tuple[str, Operation], set[Kind]] = {}
    for event in events:
        outcomes.setdefault((event.topic, event.operation), set()).add(event.kind)
    anomalies = []
    for (topic, operation), kinds in sorted(outcomes.items()):
        exists = topic in topics
        if operation == "create" and "ok" in kinds and not exists and (topic, "delete") not in outcomes:
            anomalies.append(Anomaly("lost-topic", topic, "it was made, nobody deleted it, and it is not there"))
        if operation == "create" and "fail" in kinds and exists:
            anomalies.append(Anomaly("aborted-topic", topic, "its making failed, and it is there"))
        if operation == "delete" and "ok" in kinds and exists:
            anomalies.append(Anomaly("undead-topic", topic, "its deletion was acknowledged, and it is there"))
    known_topics = {event.topic for event in events}
    anomalies += [
        Anomaly("unwritten-topic", topic, "nobody made it") for topic in topics if _is_unexpected(topic, known_topics)
    ]
    return anomalies


def _is_unexpected(topic: str, known: Collection[str]) -> bool:
    return topic.startswith(PREFIX) and topic not in known
