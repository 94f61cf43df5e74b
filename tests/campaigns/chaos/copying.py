"""kcli copy is killed at random moments, alone or with a broker, and started again.

Usage: python -m tests.campaigns.chaos.copying

In the end librdkafka reads both sides: each target must have every committed record once, in the order of its source
partition. Some copies keep the partitions, some choose them by key, some split their batches, and another producer
writes to all targets meanwhile.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
from collections import Counter
from pathlib import Path
from random import Random
from time import monotonic

import confluent_kafka

from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import SLOW_FENCING
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, produce

PARTITIONS, REPLICAS, RECORDS, TRANSACTIONS = 3, 3, 60_000, 30
CODECS = ("none", "gzip", "lz4", "zstd", "snappy")
TARGETS = {"same partitions": (PARTITIONS, 1 << 20), "by key": (5, 1 << 20), "small batches": (PARTITIONS, 5_000)}
SMALL_ROUNDS = ("--limit-rate", "600kB", "--command-property", "max.partition.fetch.bytes=60000")
FAULTS = ("kill -9", "kill -9", "Ctrl-C", "a killed broker", "kill -9 and a killed broker", "kill -9 and a pause")
MAX_DELAY_S, PAUSE_S, POLL_S, WAIT_S = 0.02, 3.0, 0.001, 120.0
FOREIGN_VALUE = b"of another producer"


def fill(cluster: Cluster, rng: Random) -> str:
    """Create a topic filled with all codecs and every third transaction aborted. Values begin with their partition."""
    topic = create_topic(cluster.bootstrap, partitions=PARTITIONS, replicas=REPLICAS)
    for codec in CODECS:
        configs = {"transactional.id": codec, "compression.type": codec, "batch.size": 20_000, "log_level": 0}
        producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, **configs})
        producer.init_transactions(WAIT_S)
        for transaction in range(TRANSACTIONS // len(CODECS)):
            producer.begin_transaction()
            for _ in range(RECORDS // TRANSACTIONS):
                partition = rng.randrange(PARTITIONS)
                value, key = b"%d" % partition + rng.randbytes(60), rng.choice((None, b"%d" % rng.randrange(100)))
                producer.produce(topic, value, key, partition=partition, headers=[("codec", codec)])
            producer.flush(WAIT_S)
            (producer.commit_transaction if transaction % 3 else producer.abort_transaction)(WAIT_S)
    return topic


class Campaign:
    def __init__(self, cluster: Cluster, directory: Path, rng: Random) -> None:
        self.cluster, self.directory, self.rng = cluster, directory, rng
        self.faults = Counter[str]()
        self.interrupted_writes = 0
        self.source = fill(cluster, rng)
        self.records = [consume(cluster.bootstrap, self.source, partition=index) for index in range(PARTITIONS)]
        self._never = threading.Event()

    def copy(self, partitions: int, max_bytes: int) -> None:
        bootstrap = self.cluster.bootstrap
        target = create_topic(bootstrap, partitions=partitions, replicas=REPLICAS, max_message_bytes=str(max_bytes))
        command = [sys.executable, "-m", "kcli", "copy", self.source, "--to-topic", target, *SMALL_ROUNDS]
        command += ["--bootstrap-server", bootstrap, "--output", "json"]
        state, paused = self.directory / target, None
        while True:
            with subprocess.Popen(
                command,
                env={**os.environ, "XDG_STATE_HOME": str(state)},
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
            ) as process:
                if paused:  # the new run begins while its predecessor's batches wait to be replicated or appended
                    self._never.wait(PAUSE_S)
                    paused.resume()
                paused = self._interrupt(process, state)
                out, err = process.communicate(timeout=WAIT_S)
            assert process.returncode in (0, 130, -signal.SIGKILL, -signal.SIGINT), err
            if process.returncode == 0 and not paused:
                break
            self.interrupted_writes += any(json.loads(path.read_text())["round"] for path in state.rglob("*.json"))
            if not paused:
                produce(bootstrap, target, [FOREIGN_VALUE], partition=self.rng.randrange(partitions))
        result = json.loads(out)["result"]
        assert result["sourceChecksum"] == result["targetChecksum"], out
        self._compare(target, partitions)

    def _interrupt(self, process, state: Path):
        """Inject a fault just after `kcli copy` saves its journal, as a write follows.

        Return the paused broker, if any.
        """
        for _ in range(self.rng.randint(2, 4)):
            saved = _saved_at(state)
            while _saved_at(state) == saved and process.poll() is None:
                self._never.wait(POLL_S)
        self._never.wait(self.rng.uniform(0, MAX_DELAY_S))
        if process.poll() is not None:
            return None
        fault, broker = self.rng.choice(FAULTS), self.rng.choice(self.cluster.brokers)
        self.faults[fault] += 1
        if "pause" in fault:
            broker.pause()
            self._never.wait(MAX_DELAY_S)
        if "killed broker" in fault:
            broker.kill()
        if fault != "a killed broker":
            process.send_signal(signal.SIGINT if fault == "Ctrl-C" else signal.SIGKILL)
        if "killed broker" in fault:
            broker.start()
            until(lambda: (view := self.cluster.view()) and not view.lagging, WAIT_S, "replicas in sync")
        return broker if "pause" in fault else None

    def _compare(self, target: str, partitions: int) -> None:
        position = {record.value: record.offset for records in self.records for record in records}
        copies = []
        for index in range(partitions):
            records = [
                record
                for record in consume(self.cluster.bootstrap, target, partition=index)
                if record.value != FOREIGN_VALUE
            ]
            for source in range(PARTITIONS):
                offsets = [position[record.value] for record in records if record.value[:1] == b"%d" % source]
                assert offsets == sorted(set(offsets)), f"{target}-{index} has duplicates, or another order"
                assert not offsets or source == index or partitions != PARTITIONS, "a record has changed its partition"
            copies += records
        originals = [record for records in self.records for record in records]
        assert Counter(map(_content, copies)) == Counter(map(_content, originals)), f"{target} differs"


def _content(record) -> tuple:
    return record.timestamp_ms, record.key, record.value, record.headers


def _saved_at(state: Path) -> list[int]:
    return [path.stat().st_mtime_ns for path in state.rglob("*.json")]


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.chaos.copying", description=__doc__)
    parser.add_argument("--seconds", type=float, default=120, help="No copy begins after this time.")
    parser.add_argument("--seed", type=int, default=Random().randrange(1 << 16))
    args = parser.parse_args()
    sys.stdout.write(f"Seed {args.seed}\n")
    with (
        tempfile.TemporaryDirectory(prefix="kcli-copying-") as directory,
        Cluster(Path(directory), properties=SLOW_FENCING) as cluster,
    ):
        campaign, deadline = Campaign(cluster, Path(directory), Random(args.seed)), monotonic() + args.seconds
        copies = 0
        while monotonic() < deadline:
            name, target = list(TARGETS.items())[copies % len(TARGETS)]
            campaign.copy(*target)
            copies += 1
            sys.stdout.write(f"Copy {copies} is exact: {name}\n")
    faults = ", ".join(f"{count} times {fault}" for fault, count in campaign.faults.most_common())
    sys.stdout.write(f"{faults}; {campaign.interrupted_writes} runs ended during a write.\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
