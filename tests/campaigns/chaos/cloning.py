"""python -m tests.campaigns.chaos.cloning: clones of random topics, whose runs are killed at random moments.

Each seed writes new topics on a source of three brokers, and clones them into one broker or three. `cluster up --from`
and then `cluster pull` are ended by SIGKILL, SIGINT or SIGTERM a few times before they may finish. In between, the
half-done clone is sometimes started and killed, and a broker of the source is killed while it is read. After each of
the two commands the clone must respond as the source does.
"""

import argparse
import json
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from random import Random
from time import monotonic

from kcli.cluster import guard
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import CLONE_STATE, LocalCluster
from kcli.testing import Cluster
from kcli_protocol.special_timestamps import EARLIEST
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import SLOW_FENCING
from tests.support.waiting import until
from tests.support.workloads import clones
from tests.support.workloads.clones import RandomTopics, admin_of, ends

SIGNALS = (signal.SIGKILL, signal.SIGKILL, signal.SIGKILL, signal.SIGINT, signal.SIGTERM)
MOST_KILLS, WAIT_S = 4, 120
VALUE_BYTES, RATE = 1000, "300kB"  # a run takes a few seconds
PYTHON_START_FAILURE = re.compile(rb'Fatal Python error: |Could not import runpy module|File "<frozen runpy>"')


class Trial:
    def __init__(self, source: Cluster, directory: Path, seed: int) -> None:
        self.source, self.rng, self.kills = source, Random(seed), 0
        self.cluster = LocalCluster(str(directory / f"clone-{seed}"))
        self.topics = RandomTopics(source.bootstrap, seed, replicas=3)
        self.brokers = self.rng.choice([1, 3])
        self.isolation_level = self.rng.choice(["read_committed", "read_committed", "read_uncommitted"])
        guard.kill_nodes_at_exit(self.cluster.path)

    def run(self) -> str:
        topics = self.topics
        topics.write(rounds=8, value_bytes=VALUE_BYTES)
        topics.delete_some()
        with admin_of(self.source.bootstrap) as admin:
            starts = ends(admin, topics.topic_partitions, EARLIEST)
        up = ["up", "--from-bootstrap-server", self.source.bootstrap, *topics.options, "--port", "0"]
        up += ["--brokers", str(self.brokers), "--isolation-level", self.isolation_level]
        try:
            self._finish_in_spite_of_kills(up)
            self._compare(starts)
            topics.write(rounds=8, value_bytes=VALUE_BYTES)
            self._finish_in_spite_of_kills(["pull"])
            records = self._compare(starts)
        finally:
            local.kill_nodes(self.cluster.directories())
        shutil.rmtree(self.cluster.path)
        return f"{self.brokers} brokers, {self.isolation_level}, {self.kills} kills, {records} records"

    def _finish_in_spite_of_kills(self, words: list[str]) -> None:
        for _ in range(self.rng.randint(1, MOST_KILLS)):
            with self._start(words) as process:
                self._wait_for_a_random_moment(process)
                self.kills += process.poll() is None
                process.send_signal(self.rng.choice(SIGNALS))
                errors = process.communicate(timeout=WAIT_S)[1]
                assert b"Traceback" not in errors or _ended_before_kcli(process.returncode, errors), errors.decode()
            if self.cluster.has_file(CLONE_STATE) and self.rng.random() < 0.3:
                self._up()
                local.kill_nodes(self.cluster.directories())
        victim = self.rng.choice(self.source.nodes)
        with self._start(words) as process:
            self._wait_for_a_random_moment(process)
            self.source.kill(victim)
            self.source.start(victim)
            errors = process.communicate(timeout=WAIT_S)[1]
        assert process.returncode == 0, errors.decode()

    def _start(self, words: list[str]) -> subprocess.Popen[bytes]:
        command = [sys.executable, "-m", "kcli", "cluster", *words, "--dir", self.cluster.path, "--limit-rate", RATE]
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE}
        return subprocess.Popen(command, bufsize=0, **pipes)

    def _wait_for_a_random_moment(self, process: subprocess.Popen[bytes]) -> None:
        """Wait a log-uniform random time, usually from when the estimate is printed, just before the writes begin."""
        if self.rng.random() < 0.85:
            next((line for line in process.stderr if line.startswith(b"To read from")), None)
        with suppress(subprocess.TimeoutExpired):
            process.wait(10 ** self.rng.uniform(-2.5, 0.4))

    def _up(self) -> str:
        result = kcli("cluster", "up", "--dir", self.cluster.path, "--port", "0", "--output", "json", seconds=WAIT_S)
        assert result.returncode == 0, result.stderr.decode()
        return json.loads(result.stdout)["bootstrapServers"]

    def _compare(self, starts: dict[clones.Key, int]) -> int:
        bootstrap = self._up()
        for address in (self.source.bootstrap, bootstrap):
            with admin_of(address) as admin:
                until(lambda admin=admin: _is_in_sync(admin), WAIT_S, f"all replicas at {address}")
        if self.brokers > 1:  # the other replicas have to have the records, too
            local.stop_nodes([self.rng.choice(self.cluster.directories())])
        with admin_of(self.source.bootstrap) as admin:
            latest = ends(admin, self.topics.topic_partitions)
        return clones.assert_same(self.topics, bootstrap, starts, latest, self.isolation_level)


def _ended_before_kcli(exit_code: int, errors: bytes) -> bool:
    """Whether Ctrl-C has ended Python's own start, where no program can prevent the traceback.

    From kcli's first line on, the traceback of an error that ends the process has a frame of its entry point.
    """
    is_in_kcli = b'kcli/__main__.py", line' in errors or b'kcli/__init__.py", line' in errors
    is_fatal = exit_code == -signal.SIGINT or (exit_code == 1 and PYTHON_START_FAILURE.search(errors) is not None)
    return is_fatal and b"KeyboardInterrupt" in errors and not is_in_kcli


def _is_in_sync(admin: clones.Admin) -> bool:
    partitions = [partition for topic in admin.describe_topics() for partition in topic.partitions]
    return all(len(partition.isr) == len(partition.replicas) for partition in partitions)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.chaos.cloning", description=__doc__)
    parser.add_argument("--seconds", type=float, default=300, help="No new seed begins after this time.")
    parser.add_argument("--seed", type=int, default=0, help="The first one.")
    args = parser.parse_args()
    directory, deadline, seed = Path(tempfile.mkdtemp(prefix="kcli-cloning-")), monotonic() + args.seconds, args.seed
    configs = clones.QUICK_CLEANER | {"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2"}
    sys.stdout.write(f"The files stay in {directory} if a seed fails.\n")
    with Cluster(directory / "source", brokers=3, config=configs | SLOW_FENCING) as source:
        while seed == args.seed or monotonic() < deadline:
            sys.stdout.write(f"seed {seed}: {Trial(source, directory, seed).run()}: the same as the source\n")
            sys.stdout.flush()
            seed += 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
