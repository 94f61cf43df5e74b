"""Tests of how Java clients react to each kind of fault.

They also check that correct Java and librdkafka applications survive random faults.
"""

import subprocess
from collections.abc import Iterable
from typing import Any, NamedTuple

from confluent_kafka import Consumer, Producer

from kcli.testing import Cluster
from tests.conformance.campaign.checks import Bench
from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, produce

PROGRAM = ROOT / "tests/conformance/clients" / "java" / "Faults.java"
END_S = 150
SEED, LEADER_CHANGES = 7, 5


class Scene(NamedTuple):
    """A fault to inject, what the application should see, and how many records the log should have afterwards."""

    request: str
    fault: dict[str, Any]
    seen: str
    records: int = 1


LOST = {"lose_response": True, "times": 1}
TIMED_OUT = {"error": "REQUEST_TIMED_OUT", "after_work": True, "times": 1}
READ = "1 read and committed"
SCENES = {
    "send-retriable": Scene("Produce", {"error": "NOT_ENOUGH_REPLICAS", "times": 3}, "delivered"),
    "send-fatal": Scene("Produce", {"error": "MESSAGE_TOO_LARGE"}, "RecordTooLargeException", 0),
    "send-closed": Scene("Produce", {"close_connection": True, "times": 2}, "delivered"),
    "send-lost": Scene("Produce", LOST, "delivered", 2),
    "send-lost-idempotent": Scene("Produce", LOST, "delivered"),
    "send-timed-out": Scene("Produce", TIMED_OUT, "delivered", 2),
    "send-timed-out-idempotent": Scene("Produce", TIMED_OUT, "delivered"),
    "send-too-slow": Scene("Produce", {"delay": 60, "times": 1}, "delivered", 2),
    "send-throttled": Scene("Produce", {"throttle": 0.5}, "delivered, throttled for 500.0 ms"),
    "read-new-leader": Scene("Fetch", {"error": "NOT_LEADER_OR_FOLLOWER", "times": 3}, READ),
    "read-forbidden": Scene("Fetch", {"error": "TOPIC_AUTHORIZATION_FAILED"}, "TopicAuthorizationException"),
    "read-no-coordinator": Scene("FindCoordinator", {"error": "COORDINATOR_NOT_AVAILABLE", "times": 2}, READ),
    "read-commit-lost": Scene("OffsetCommit", LOST, READ),
    "read-commit-refused": Scene("OffsetCommit", {"error": "UNKNOWN_MEMBER_ID"}, "CommitFailedException"),
}


def java_reactions(bench: Bench) -> str:
    with Cluster(bench.directory / "faults", brokers=3) as cluster:
        for name in SCENES:
            create_topic(cluster.bootstrap, name, replicas=3)
            if name.startswith("read-"):
                produce(cluster.bootstrap, name, [b"x"])
        faults = {name: cluster.fault(scene.request, client_id=name, **scene.fault) for name, scene in SCENES.items()}
        seen = _play(cluster, SCENES)
        results = {name: (seen.get(name), len(consume(cluster.bootstrap, name))) for name in SCENES}
        wrong = {name: results[name] for name, scene in SCENES.items() if results[name] != (scene.seen, scene.records)}
        assert not wrong, wrong
        assert all(fault.fired for fault in faults.values()), {name: fault.fired for name, fault in faults.items()}
    return f"{len(SCENES)} faults"


def random_faults(bench: Bench) -> str:
    with Cluster(bench.directory / "random-faults", brokers=3, config={"offsets.topic.num.partitions": "3"}) as cluster:
        create_topic(cluster.bootstrap, "transactions", replicas=3)
        create_topic(cluster.bootstrap, "numbers", partitions=3, replicas=3)
        with cluster.fault(random=True, seed=SEED) as fault:
            seen = _play(cluster, ["transactions"])
            assert seen == {"transactions": "each record once, in order"}, seen
            _write_and_read_with_librdkafka(cluster)
        return f"{fault.fired} faults, {_leader_changes(cluster)} of them changes of leaders"


def _write_and_read_with_librdkafka(cluster: Cluster) -> None:
    """Produce idempotently until leaders have changed several times, and check that a group reads every record."""
    configs = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
    # With more requests in flight, librdkafka may retry a stored batch under a new epoch, which duplicates it.
    producer = Producer(configs | {"enable.idempotence": True, "max.in.flight": 1})
    consumer = Consumer(configs | {"group.id": "numbers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["numbers"])
    written, read, errors = list[bytes](), set[bytes](), list[Any]()
    last_change = _leader_changes(cluster) + LEADER_CHANGES

    def is_done() -> bool:
        is_writing = _leader_changes(cluster) < last_change
        if is_writing:
            written.append(str(len(written)).encode())
            producer.produce("numbers", written[-1], on_delivery=lambda error, _: error and errors.append(error))
        producer.poll(0)
        messages = consumer.consume(1000, 0)
        read.update(message.value() or b"" for message in messages)
        errors.extend(message.error() for message in messages if message.error())
        return bool(errors) or (not is_writing and read == set(written))

    until(is_done, END_S, "the group to read all records")
    consumer.close()
    assert (producer.flush(END_S), errors) == (0, []), errors

    def complete_count() -> int | None:
        """Count the records in the logs; None while a new leader's high watermark is behind and hides some."""
        records = [record for index in range(3) for record in consume(cluster.bootstrap, "numbers", partition=index)]
        return len(records) if {record.value for record in records} == set(written) else None

    in_logs = until(complete_count, END_S, "all records in the logs")
    assert in_logs == len(written), f"{len(written)} records were written, and the logs have {in_logs}"


def _leader_changes(cluster: Cluster) -> int:
    return sum(cluster.log(node).count("new leaders for") for node in cluster.nodes)


def _play(cluster: Cluster, scenes: Iterable[str]) -> dict[str, str]:
    """Run the Java application for these scenarios, and return what it observed in each."""
    logging = f"-Dlog4j2.configurationFile={kafka.libs().parent}/tools.xml"
    command = kafka.java(str(PROGRAM), "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", logging)
    result = subprocess.run(
        [*command, cluster.bootstrap, *scenes], capture_output=True, text=True, timeout=END_S, check=False
    )
    assert result.returncode == 0, result.stderr[-3000:]
    return dict(line.split(": ", 1) for line in result.stdout.splitlines())
