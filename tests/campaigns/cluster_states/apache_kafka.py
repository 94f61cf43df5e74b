"""The states on a KRaft release of Apache Kafka. One cluster serves all states, with new topics and homes for each."""

import os
import pty
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

from tests.campaigns.cluster_states import readers, states
from tests.campaigns.cluster_states.states import OTHER, OWN
from tests.support import ROOT
from tests.support.apache_kafka.kafka_releases import ReleaseCluster
from tests.support.waiting import SLOW_STEP_S, until

COMMAND_S = 300
SESSION_TIMEOUT = "broker.session.timeout.ms"
# A broker that has stopped can register again only when its session has expired.
SHORT_SESSION_MS = "18000"


class KafkaStage(readers.Stage):
    def __init__(self, cluster, directory):
        super().__init__(directory)
        self._cluster = cluster
        self._homes = directory
        self._failed_disk = None

    def afresh(self, work, *arguments):
        self._homes = Path(tempfile.mkdtemp(dir=self.directory))
        self.require("reassign stop --yes", "reassign unthrottle", states.END_DRAIN)
        if topics := self.run("topics --list", OWN)[1].split():
            self.require(f"topics --delete --topic {'|'.join(topics)}")
        self.until(lambda: '"partition"' not in self.run("log-dirs --describe", OWN)[1], "the deletion of the topics")
        self._homes = Path(tempfile.mkdtemp(dir=self.directory))
        self.create_topics()
        return work(self, *arguments)

    def _start(self, line, machine, output):
        home = str(self._homes / machine)
        environment = os.environ | dict.fromkeys(("HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME"), home)
        environment |= {"KCLI_BOOTSTRAP_SERVER": self._cluster.brokers[0].bootstrap, "COLUMNS": "1000"}
        words, _, input_file = line.partition(" < ")
        words, _, output_file = words.partition(" > ")
        with (
            open(self.directory / input_file if input_file else os.devnull) as source,
            open(self.directory / output_file if output_file else os.devnull, "w") as results,
        ):
            return subprocess.Popen(
                [sys.executable, "-m", "kcli", *shlex.split(words)],
                cwd=self.directory,
                env=environment | {"PYTHONPATH": str(ROOT)},
                stdin=source,
                stdout=results if output_file else output,
                stderr=output,
            )

    def run(self, line, machine, *, is_typed=False):
        ours, theirs = pty.openpty() if is_typed else os.pipe()
        process = self._start(line, machine, theirs)
        os.close(theirs)
        output = b""
        with suppress(OSError):  # a terminal reports its end as an error
            while data := os.read(ours, 1 << 16):
                output += data
        os.close(ours)
        return process.wait(COMMAND_S), output.decode()

    def pause_job(self, line, meanwhile):
        def has_moved():
            assert job.poll() is None, f"kcli {line} has ended"
            return self.status(OTHER)["moving"]

        job = self._start(line, OWN, subprocess.DEVNULL)
        try:
            self.until(has_moved, "a move")
            job.send_signal(signal.SIGSTOP)
            meanwhile()
        finally:
            job.kill()
            job.wait()

    def until(self, condition, description):
        until(condition, COMMAND_S, description, SLOW_STEP_S)

    def stop_broker(self, broker):
        self._cluster.brokers[broker].stop()
        self.wait_for_broker(broker, is_alive=False)

    def start_broker(self, broker):
        self._cluster.brokers[broker].start()
        self.wait_for_broker(broker, is_alive=True)

    def remove_replicas(self, broker, topic):
        for path in self._cluster.brokers[broker].directory.glob(f"disk?/{topic}-*"):
            shutil.rmtree(path)

    def fail_disk(self, path):
        self._failed_disk = Path(path)
        self._failed_disk.rename(f"{path}.failed")
        self._failed_disk.touch()
        self.wait_for_failed_disk()

    def repair_disk(self):
        self.stop_broker(2)
        self._failed_disk.unlink()
        Path(f"{self._failed_disk}.failed").rename(self._failed_disk)
        self.start_broker(2)

    def silence_broker(self, broker):
        self._restart_controller(states.BROKER_CONFIGS[SESSION_TIMEOUT])
        self._cluster.brokers[broker].kill()

    def end_silence(self, broker):
        self._restart_controller(SHORT_SESSION_MS)
        self.start_broker(broker)

    def _restart_controller(self, session_ms):
        self._cluster.controller.properties[SESSION_TIMEOUT] = session_ms
        self._cluster.controller.restart()
        self.until(lambda: self.run("reassign --list", OTHER)[0] == 0, "the controller")


def play(version, directory, names=tuple(states.STATES)):
    """Print the wrong results in each of these states, and return their number."""
    properties = states.BROKER_CONFIGS | {SESSION_TIMEOUT: SHORT_SESSION_MS}
    cluster = ReleaseCluster(version, directory, brokers=3, properties=properties)
    broker = cluster.brokers[2]
    disks = ",".join(str(broker.directory / name) for name in ("disk1", "disk2"))
    broker.properties |= {"log.dirs": disks, "metadata.log.dir": str(broker.data)}
    with cluster:
        return readers.play(KafkaStage(cluster, directory), names)
