"""python -m tests.conformance: Apache Kafka's tools against our broker, kcli against Kafka's, stored data both ways.

Prints a table; exit 1 if a check fails. `--only WORD` runs the checks with WORD in their name, `--disk PATH` adds a
data directory that Apache Kafka wrote (or an archive of one), `--record NAME ...` rewrites golden records instead.
"""

import argparse
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from time import monotonic

from confluent_kafka import KafkaException

from tests.conformance.campaign import (
    ceilings,
    checks,
    cloning,
    dead_letters,
    examples,
    failover,
    faults,
    franz_go,
    groups,
    kafka_python,
    mixed_steps,
    moving,
    programs,
    recording,
    safe_moves,
    streams,
    updates,
    walking,
)
from tests.conformance.campaign.checks import Bench, Skipped
from tests.support.apache_kafka.kafka import KafkaBroker, Unavailable
from tests.support.servers.broker import Broker
from tests.support.shards import add_shard_option

TABLE: list[tuple[str, Callable[[Bench], str]]] = [
    ("kafka-topics on our broker", checks.same_as_recorded("topics")),
    ("kafka-console-producer and -consumer on our broker", checks.same_as_recorded("console")),
    ("kafka-producer-perf-test on our broker", checks.perf_test),
    ("kcli perf max under a quota of our broker", ceilings.quota(Broker)),
    ("kcli perf max under a quota of Kafka's broker", ceilings.quota(KafkaBroker)),
    ("kcli perf max under a delay of our broker", ceilings.delay),
    ("kafka-configs on our broker", checks.configs),
    ("kafka-dump-log on our files", checks.dump_log),
    ("other tools of Kafka on our broker", checks.other_tools),
    ("kafka-console-consumer in a group of our broker", groups.read_by_group),
    ("kafka-console-consumer in a group of the new protocol", groups.read_by_consumer_group),
    ("Kafka's producer and consumer while our leader is killed", failover.failover),
    ("kcli topics on Kafka's broker", checks.kcli_as_recorded("topics")),
    ("kcli console tools on Kafka's broker", checks.kcli_as_recorded("console")),
    ("kcli metadata-quorum on Kafka's broker", checks.kcli_as_recorded("quorum")),
    ("kcli get-offsets on Kafka's broker", checks.kcli_as_recorded("get-offsets")),
    ("kcli delete-records on Kafka's broker", checks.kcli_as_recorded("delete-records")),
    ("kcli consumer-groups on Kafka's broker", checks.kcli_as_recorded("consumer-groups")),
    ("kafka-share-groups and share consumers on our broker", checks.same_as_recorded("share-groups")),
    ("kcli share-groups and share consumers on Kafka's broker", checks.kcli_as_recorded("share-groups")),
    ("kcli configs on Kafka's broker", checks.kcli_as_recorded("configs")),
    ("kcli connect-internal-topics on Kafka's broker", checks.kcli_as_recorded("connect-internal-topics")),
    ("kcli transactions on Kafka's broker", checks.kcli_as_recorded("transactions")),
    ("kcli log-dirs on Kafka's broker", checks.kcli_as_recorded("log-dirs")),
    ("kcli broker-api-versions on Kafka's broker", checks.kcli_as_recorded("all-api-versions")),
    ("kcli acls on Kafka's broker", checks.kcli_as_recorded("authorizer")),
    ("kcli delegation-tokens on Kafka's broker", checks.kcli_as_recorded("tokens")),
    ("kafka-client-metrics on our broker", checks.same_as_recorded("client-metrics")),
    ("kcli client-metrics on Kafka's broker", checks.kcli_as_recorded("client-metrics")),
    ("kcli replica-verification on Kafka's broker", checks.kcli_as_recorded("replica-verification")),
    ("kcli streams-application-reset on Kafka's broker", checks.kcli_as_recorded("streams-application-reset")),
    ("kafka-features on our broker", checks.same_as_recorded("features")),
    ("kcli features on Kafka's broker", checks.kcli_as_recorded("features")),
    ("kafka-verifiable-producer on our broker", checks.same_as_recorded("verifiable-producer")),
    ("kcli verifiable-producer on Kafka's broker", checks.kcli_as_recorded("verifiable-producer")),
    ("kafka-verifiable-consumer on our broker", checks.same_as_recorded("verifiable-consumer")),
    ("kcli verifiable-consumer on Kafka's broker", checks.kcli_as_recorded("verifiable-consumer")),
    ("kafka-verifiable-share-consumer on our broker", checks.same_as_recorded("verifiable-share-consumer")),
    ("kcli verifiable-share-consumer on Kafka's broker", checks.kcli_as_recorded("verifiable-share-consumer")),
    ("kcli reassign on Kafka's broker", checks.kcli_as_recorded("reassign-partitions")),
    ("kafka-reassign-partitions on our broker", checks.same_as_recorded("reassign-partitions")),
    ("kafka-reassign-partitions on four of our brokers", walking.walk(Broker, theirs=True)),
    ("kcli reassign on four of Kafka's brokers", walking.walk(walking.SmallKafkaBroker, theirs=False)),
    ("kcli reassign beside Kafka's tool on its brokers", walking.side_by_side),
    ("kcli reassign drain and apply on Kafka's brokers", safe_moves.on(walking.SmallKafkaBroker)),
    ("moving in: our server on Kafka's folder", moving.move(KafkaBroker, Broker)),
    ("moving out: Kafka on our folder", moving.move(Broker, KafkaBroker)),
    ("moving share groups there and back, twice", moving.move_shares),
    ("a clone of Kafka over TLS and SCRAM, and Kafka on the clone", cloning.clone_of(KafkaBroker)),
    ("a clone of our broker over TLS and SCRAM, and Kafka on the clone", cloning.clone_of(Broker)),
    ("a clone of a source with a partition that has no leader", cloning.without_a_leader),
    ("update: from 4.3.1 through ours to 4.4.0 and back to ours", updates.through_both_releases),
    ("update: folders that the other side has only formatted", updates.only_formatted),
    ("update: a lost replica that kcli 1.1.0 has stored", updates.lost_replica_of("1.1.0")),
    ("update: a lost replica that kcli 1.2.1 has stored", updates.lost_replica_of("1.2.1")),
    ("update: a lost replica while only some nodes are updated", updates.lost_replica_during_update),
    *(
        (f"update: from kcli {version}, all nodes at once", updates.from_release(commit, node_by_node=False))
        for version, commit in [*updates.RELEASES.items()][:3]
    ),
    *(
        (f"update: from kcli {version}, node by node", updates.from_release(commit, node_by_node=True))
        for version, commit in [*updates.RELEASES.items()][3:]
    ),
    *(
        (f"update: the journal of kcli {version}", updates.journal_of_release(commit))
        for version, commit in updates.RELEASES.items()
    ),
    ("kafka-python's own tests, on both brokers", kafka_python.as_client_of("4.3.1")),
    ("kafka-python's own tests, as a client of 2.1", kafka_python.as_client_of("2.1.0")),
    ("Java's clients, on both brokers", programs.walk("java")),
    ("Java's clients with each kind of fault", faults.java_reactions),
    ("applications in Java and with librdkafka under random faults", faults.random_faults),
    *((f"the guide's test in {name}, under cluster run", examples.of_the_guide(name)) for name in examples.EXAMPLES),
    ("a Kafka Streams application in a streams group, on both brokers", streams.count_words("streams")),
    ("a Kafka Streams application in a classic group, on both brokers", streams.count_words("classic")),
    ("a Kafka Streams application that moves in, and out again", streams.move),
    ("kcli dead-letters on the letters of Connect, Streams, Spring and share groups", dead_letters.of_frameworks),
    ("franz-go, on both brokers", programs.walk("franz_go")),
    ("franz-go's own tests, on both brokers", franz_go.own_tests),
    ("sarama, on both brokers", programs.walk("sarama")),
    ("kafkajs, on both brokers", programs.walk("kafkajs")),
    *mixed_steps.rows(),
]


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.conformance", description=__doc__)
    parser.add_argument("--only", default="")
    parser.add_argument("--disk", type=Path)
    parser.add_argument("--record", nargs="+", choices=recording.names(), default=[])
    add_shard_option(parser)
    args = parser.parse_args()
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it, and so would its children
    try:
        if args.record:
            for name in args.record:
                say(f"{name}: {recording.record(name)} calls")
            return 0
        table = [*TABLE, *([("moving in: the given folder", moving.from_given_disk)] if args.disk else [])]
        rows = args.shard.select(table, lambda row: group_of(row[0]))
        return run([row for row in rows if args.only in row[0]], args.disk)
    except Unavailable as e:
        say(str(e))
        return 1


def group_of(name: str) -> str:
    """The steps of a mixed cluster build on one another, so they run together. Every other row stands alone."""
    return name.partition(": ")[0] if name.startswith("mixed (") else name


def run(table: list[tuple[str, Callable[[Bench], str]]], disk: Path | None) -> int:
    failed: list[tuple[str, BaseException]] = []
    skipped: list[tuple[str, Skipped]] = []
    width = max(len(name) for name, _ in table)
    with tempfile.TemporaryDirectory(prefix="kcli-conformance-") as directory:
        bench = Bench(Path(directory), disk)
        with bench.stack:
            for name, check in table:
                started = monotonic()
                try:
                    result, note = "passed", check(bench)
                except Skipped as e:
                    result, note = "skipped", str(e)
                    skipped.append((name, e))
                except (AssertionError, OSError, subprocess.SubprocessError, KafkaException) as e:
                    result, note = "FAILED", str(e).partition("\n")[0][:120]
                    failed.append((name, e))
                say(f"{name.ljust(width)}  {result}  {monotonic() - started:6.1f} s  {note}")
    for name, reason in skipped:
        say(f"SKIPPED {name}: {reason}")
    for name, error in failed:
        selection = shlex.quote(group_of(name))
        say(f"\n{name}: {error}\nTo repeat: {sys.executable} -m tests.conformance --only {selection}")
    say(f"{len(table)} rows, {len(failed)} failed, {len(skipped)} skipped")
    return 1 if failed else 0


def say(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main())
