"""Play the maintenance guides as a CI system would, on any cluster with the brokers 0 to 3.

Every line has --context and runs twice. A throttled job is first killed halfway, and a broker starts only when the next
line is already running. After each guide, the cluster itself must show the result.
"""

import os
import shlex
import shutil
import subprocess
import tempfile
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from kcli.client.admin import Admin, connect
from kcli.client.connection import Connection
from kcli.client.model import Partition
from tests.support import ROOT
from tests.support.project import pages
from tests.support.servers.broker import RunningKcli
from tests.support.servers.nodes import HOST, Node
from tests.support.servers.throttles import has_throttles
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import IN_ORDER, consume, produce

ADDED_BROKER = 3
REPLACED_BROKER = 2
BROKER_CONFIGS = {"auto.leader.rebalance.enable": "false", "replica.fetch.max.bytes": "50000"}
VALUES = [os.urandom(10_000) for _ in range(30)]
# The first attempt of a job has this rate, so that it is still copying when it is killed.
SLOW_RATE = "10kB"
LATE_START_S = 3
COMMAND_S = 300


class GuidePlayer:
    def __init__(self, brokers: Sequence[Node], directory: Path, *, keeps_home: bool) -> None:
        self._brokers = brokers
        self._directory = directory
        self._keeps_home = keeps_home
        self._late_broker: Node | None = None
        self._bootstrap = brokers[0].bootstrap
        self._killed_jobs = 0

    def play(self) -> None:
        self._run(["context", "set", "ci", "--bootstrap-server", self._bootstrap])
        self._remove_broker(self._brokers[ADDED_BROKER])
        self._play_guide("reassign-partitions.md", "sh")
        self._expect(lambda: self._replicas("bookings") == {1: 3, 2: 3}, "the replicas of the proposal")
        self._play_guide("leader-election.md", "sh")
        self._expect(self._do_preferred_replicas_lead, "the preferred leaders")

        self._play_guide("add-or-retire-a-broker.md", "sh")
        self._expect(lambda: self._replicas("clicks").total() == 16, "two replicas of each partition")

        self._brokers[REPLACED_BROKER].kill()
        self._expect(lambda: REPLACED_BROKER not in self._live_brokers(), "the broker to be fenced")
        self._play_guide("replace-a-broker.md", "shell")
        self._expect(self._do_preferred_replicas_lead, "the new broker to lead")

        assert self._killed_jobs == 3
        for topic in ("bookings", "clicks"):
            for partition in self._partitions(topic):
                values = [record.value for record in consume(self._bootstrap, topic, partition=partition.id)]
                assert values == VALUES, f"{topic}-{partition.id} has the values {[*map(VALUES.index, values)]}"

    def _play_guide(self, name: str, language: str) -> None:
        text = (ROOT / "docs/guides" / name).read_text()
        for file, content in pages.named_files(text).items():
            (self._directory / file).write_text(content)
        for line in "".join(pages.code_blocks(text, language)).splitlines():
            self._play_line(shlex.split(line, comments=True))
        with self._admin() as admin:
            assert not admin.list_partition_reassignments()
            self._expect(lambda: not has_throttles(admin), f"{name} to leave no throttle")

    def _play_line(self, words: list[str]) -> None:
        match words:
            case ["kcli", "cluster", "up", *_] | ["seq", *_]:
                pass  # the cluster is running, and each topic is filled when it is created
            case ["kcli", "topics", "create", topic, *_]:
                self._run([*words[1:], "--context", "ci"])
                self._fill(topic)
            case ["kcli", "cluster", "add"]:
                self._brokers[ADDED_BROKER].start()
                self._expect(lambda: ADDED_BROKER in self._live_brokers(), "the new broker")
            case ["kcli", "cluster", "stop", broker]:
                assert self._replicas("clicks")[int(broker)], "the new broker has not been filled"
                self._brokers[int(broker)].stop()
            case ["kcli", "cluster", "start", broker]:
                self._late_broker = self._brokers[int(broker)]
            case ["kcli", "cluster", "remove", broker]:
                self._remove_broker(self._brokers[int(broker)])
            case ["kcli", "storage", "format", *_]:
                shutil.rmtree(self._brokers[REPLACED_BROKER].data)
                self._brokers[REPLACED_BROKER].format()
            case ["systemctl", "start", _]:
                self._late_broker = self._brokers[REPLACED_BROKER]
            case ["kcli", "reassign", "rollback", *_] if not self._keeps_home:
                # Only a rollback needs the journal. Without it, the earlier proposal is outdated.
                self._run(shlex.split("reassign set-rf 2 --topic bookings --yes --context ci"))
                self._play_line(shlex.split("kcli reassign generate bookings --brokers 1,2 --plan-file proposal.json"))
            case ["kcli", "reassign", "unthrottle", "--broker", _] if not self._keeps_home:
                self._play_job(
                    shlex.split("reassign unthrottle --context ci")
                )  # only the journal knows what to restore
            case _:
                self._play_job([*words[1:], "--context", "ci"])

    def _play_job(self, words: list[str]) -> None:
        if words[1] in ("apply", "drain") and "--throttle" in words:
            self._kill_halfway([SLOW_RATE if word == "50MB" else word for word in words])
        late_broker = self._late_broker
        self._run(words)
        if late_broker and words[1] != "status":
            self._expect(
                lambda: any(state.leader == late_broker.node_id for state in self._partitions()), "its leaders"
            )
        self._run(words)

    def _kill_halfway(self, words: list[str]) -> None:
        with self._start(words) as job, self._admin() as admin:
            until(lambda: admin.list_partition_reassignments() or job.process.poll() is not None, COMMAND_S, "a move")
            assert job.process.poll() is None, _transcript(words, job)
        self._killed_jobs += 1

    def _run(self, words: list[str]) -> None:
        with self._start(words) as job:
            if broker := self._late_broker:
                self._late_broker = None
                with suppress(subprocess.TimeoutExpired):
                    job.wait(LATE_START_S)
                assert job.process.poll() is None, _transcript(words, job)
                broker.launch()
            assert job.wait(COMMAND_S).returncode == 0, _transcript(words, job)

    def _start(self, words: list[str]) -> RunningKcli:
        home = str(self._directory) if self._keeps_home else tempfile.mkdtemp(dir=self._directory)
        return RunningKcli(
            *words, cwd=self._directory, HOME=home, XDG_STATE_HOME=home, XDG_CONFIG_HOME=str(self._directory)
        )

    def _remove_broker(self, broker: Node) -> None:
        self._expect(lambda: not self._replicas()[broker.node_id], "an empty broker")
        broker.stop()
        self._run(["cluster", "unregister", "--id", str(broker.node_id), "--context", "ci"])

    def _fill(self, topic: str) -> None:
        self._expect(lambda: bool(self._partitions(topic)), "the new topic")
        for partition in self._partitions(topic):
            sent = produce(
                self._bootstrap, topic, VALUES, partition=partition.id, config=IN_ORDER | {"batch.size": 20_000}
            )
            assert [sent.offsets.get(value) for value in VALUES] == [*range(len(VALUES))], sent.errors.values()

    def _expect(self, condition: Callable[[], bool], description: str) -> None:
        until(condition, 60, description, SLOW_STEP_S)

    def _admin(self) -> Admin:
        return connect(Connection(((HOST, self._brokers[0].port),), {}))

    def _live_brokers(self) -> set[int]:
        with self._admin() as admin:
            return {broker.id for broker in admin.describe_cluster().brokers}

    def _partitions(self, *topics: str) -> list[Partition]:
        with self._admin() as admin:
            return [partition for topic in admin.describe_topics(topics or None) for partition in topic.partitions]

    def _replicas(self, *topics: str) -> Counter[int]:
        return Counter(broker for partition in self._partitions(*topics) for broker in partition.replicas)

    def _do_preferred_replicas_lead(self) -> bool:
        return all(partition.leader == partition.replicas[0] for partition in self._partitions())


def _transcript(words: list[str], job: RunningKcli) -> str:
    return f"kcli {shlex.join(words)}\n{(job.stdout + job.stderr).decode()}"
