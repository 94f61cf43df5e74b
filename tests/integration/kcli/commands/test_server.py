"""kcli server-start and server-stop, with real servers."""

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import jsonschema
import pytest

from kcli_protocol.properties import format_properties
from tests.support.running.calls import Calls
from tests.support.waiting import SLOW_STEP_S, free_port, free_ports, responds, until

ROOT = Path(__file__).parents[4]
SCHEMA = json.loads((ROOT / "schemas/output/server-stop.schema.json").read_text())
USAGE = "USAGE: kcli server-start [-daemon] server.properties [--override property=value]*\n"
SECONDS = 60


class Work:
    """A working directory with a server.properties file; calling the object runs kcli there."""

    def __init__(self, calls: Calls, directory: Path) -> None:
        self.calls, self.directory = calls, directory
        self.port, controller = free_port(), free_port()
        self.environment = {"XDG_STATE_HOME": str(directory / "state"), "SIGNAL": "", "LOG_DIR": ""}
        (directory / "server.properties").write_text(
            "process.roles=broker,controller\n"
            "node.id=5\n"
            f"controller.quorum.voters=5@127.0.0.1:{controller}\n"
            f"listeners=PLAINTEXT://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{controller}\n"
            "controller.listener.names=CONTROLLER\n"
            "log.dirs=data\n"
        )

    def __call__(self, *line: str, **environment: str) -> tuple[str, str, int]:
        result = self.calls.kcli(line, b"", self.directory, environment=self.environment | environment)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    def format(self) -> None:
        assert self("storage", "format", "-t", "8oKgTfwXTvOPGWGdX6gbcQ", "-c", "server.properties")[2] == 0

    def foreground(self, *line: str) -> subprocess.Popen[bytes]:
        words = [sys.executable, "-m", "kcli", "server-start", "server.properties", *line]
        process = subprocess.Popen(
            words,
            cwd=self.directory,
            env={**os.environ, **self.environment, "PYTHONPATH": str(ROOT)},
            stdout=subprocess.DEVNULL,
        )
        until(lambda: responds("127.0.0.1", self.port), SECONDS, "the server")
        return process


@pytest.fixture
def work(calls: Calls, tmp_path: Path) -> Iterator[Work]:
    work = Work(calls, tmp_path)
    yield work
    work("server-stop", SIGNAL="KILL")


def test_daemons_are_ready_after_start_and_gone_after_stop(work: Work) -> None:
    work.format()
    out, err, code = work("server-start", "-daemon", "server.properties")
    assert (err, code) == ("", 0)
    log = work.directory / "state" / "kcli-kafka" / "servers" / "node-5.log"
    assert out.startswith("Server 5 is up: process ")
    assert out.endswith(f", 127.0.0.1:{work.port}, log {log}. Stop it with: kcli server-stop --node-id=5\n")
    assert responds("127.0.0.1", work.port)
    assert "is ready" in log.read_text()

    assert work("server-stop", "--node-id=4") == (
        "",
        "No kafka server to stop\nThere is node 5 (broker,controller).\n",
        1,
    )
    assert work("server-stop", "--process-role=broker")[2] == 1
    assert responds("127.0.0.1", work.port)

    out, err, code = work("server-stop", "--process-role=broker,controller", "--output", "json")
    assert (err, code) == ("", 0)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))
    assert not responds("127.0.0.1", work.port)
    assert "has stopped" in log.read_text()
    assert work("server-stop") == ("", "No kafka server to stop\n", 1)


def test_daemon_start_returns_without_a_majority_of_controllers(work: Work) -> None:
    """Otherwise a script could not start the other controllers."""
    configs = work.directory / "server.properties"
    configs.write_text(configs.read_text().replace("voters=", f"voters=6@127.0.0.1:{free_port()},"))
    work.format()
    out, err, code = work("server-start", "-daemon", "server.properties")
    assert (err, code) == ("", 0)
    assert out.startswith("Server 5 has started, and waits until a majority of the controllers runs: process ")


def test_following_the_advice_for_zookeeper_configs_yields_a_working_kraft_cluster(work: Work) -> None:
    # The suggested controller ports are 10,000 higher, and must not be ports of outgoing connections either.
    first_port = free_ports(3, below=22_000)
    configs = {}
    for node in range(3):
        path = work.directory / f"{node}.properties"
        old = {
            "broker.id": f"{node} # unique",
            "listeners": f"PLAINTEXT://127.0.0.1:{first_port + node}",
            "log.dirs": f"data-{node}",
            "zookeeper.connect": "127.0.0.1:2181",
        }
        path.write_text(format_properties(old))
        _, advice, code = work("server-start", "-daemon", path.name)
        assert code == 1
        obsolete = re.search("remove (.*), and set:", advice)[1].split(", ")
        configs[path] = {name: value for name, value in old.items() if name not in obsolete}
        configs[path] |= dict(re.findall(r"^  (\S+?)=(.*)", advice, re.MULTILINE))

    assert "join the controller.quorum.voters of all nodes with commas, and set that list on every node" in advice
    voters = ",".join(config["controller.quorum.voters"] for config in configs.values())
    for path, config in configs.items():
        path.write_text(format_properties(config | {"controller.quorum.voters": voters}))
        assert work("storage", "format", "-t", "8oKgTfwXTvOPGWGdX6gbcQ", "-c", path.name)[2] == 0
    with ThreadPoolExecutor() as executor:
        starts = executor.map(lambda path: work("server-start", "-daemon", path.name), configs)
        assert [code for _, _, code in starts] == [0, 0, 0]

    create = "topics", "create", "orders", "--replication-factor", "3", "-b", f"127.0.0.1:{first_port}"
    until(lambda: work(*create)[2] == 0, SECONDS, "a topic with a replica on each node", SLOW_STEP_S)


def test_sigquit_prints_the_threads_and_the_server_continues(work: Work) -> None:
    work.format()
    out, _, _ = work("server-start", "-daemon", "server.properties")
    os.kill(int(re.search(r"process (\d+)", out)[1]), signal.SIGQUIT)
    log = work.directory / "state" / "kcli-kafka" / "servers" / "node-5.log"
    until(lambda: "(most recent call first)" in log.read_text(), SECONDS, "the stacks of the threads")
    assert responds("127.0.0.1", work.port)


def test_starting_a_daemon_twice_fails(work: Work) -> None:
    work.format()
    assert work("server-start", "-daemon", "server.properties")[2] == 0
    out, err, code = work("server-start", "-daemon", "server.properties")
    assert (out, code) == ("", 1)
    assert err.splitlines()[0] == "The server ended during startup."
    assert "is locked" in err or "in use" in err
    assert responds("127.0.0.1", work.port)


def test_log_dir_variable_sets_the_daemon_log_directory(work: Work) -> None:
    work.format()
    assert work("server-start", "-daemon", "server.properties", LOG_DIR="logs")[2] == 0
    assert "is ready" in (work.directory / "logs" / "kafkaServer.out").read_text()


def test_a_foreground_server_accepts_overrides_and_signals(work: Work) -> None:
    """The server replaces the kcli process (exec), so it receives the signals directly."""
    work.format()
    process = work.foreground("--override", "node.id=5", "--override", "log.retention.hours=1")
    process.send_signal(signal.SIGTERM)
    assert process.wait(SECONDS) == 0


def test_server_stop_also_stops_servers_that_are_in_the_foreground_and_paused(work: Work) -> None:
    work.format()
    process = work.foreground()
    process.send_signal(signal.SIGSTOP)
    assert work("server-stop", "--node-id=5", "--process-role=x") == (
        "When both node-id and process-role are provided, the value for node-id will take precedence\n",
        "",
        0,
    )
    assert process.wait(SECONDS) == 0


def test_server_py_in_the_working_directory_is_not_imported(work: Work) -> None:
    work.format()
    (work.directory / "server.py").write_text("raise SystemExit('the wrong one')\n")
    assert work("server-start", "-daemon", "server.properties")[1:] == ("", 0)


def test_the_reason_why_a_daemon_does_not_start_is_shown(work: Work) -> None:
    out, err, code = work("server-start", "-daemon", "server.properties")
    assert (out, code) == ("", 1)
    assert err.splitlines()[0] == "The server ended during startup."
    assert "kcli storage format" in err.splitlines()[1]
    assert work("server-stop")[2] == 1


def test_the_reason_why_a_foreground_server_does_not_start_is_shown(work: Work) -> None:
    out, err, code = work("server-start", "server.properties")
    assert code == 1
    assert "kcli storage format" in err
    assert "Traceback" not in out + err


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("server-start", USAGE),
        ("server-start none.properties", "Cannot read none.properties: No such file or directory\n"),
        ("server-start -daemon none.properties", "Cannot read none.properties: No such file or directory\n"),
        ("server-start -daemon server.properties --override log.retention.hours=soon", "--override log.retention."),
        ("server-start server.properties more", "Got unexpected extra argument (more)"),
        ("server-stop --node-id=1", "No kafka server to stop\n"),
    ],
)
def test_invalid_server_start_and_stop_options_are_rejected(line: str, words: str, work: Work) -> None:
    out, err, code = work(*line.split())
    assert (out, code) == ("", 1)
    assert err.startswith(words)


def test_server_start_in_a_copied_cluster_directory_points_log_dirs_to_the_copy(work: Work) -> None:
    directory = work.directory / "copy" / "node-5"
    (directory / "data").mkdir(parents=True)
    (directory / "data" / "meta.properties").touch()
    configs = (work.directory / "server.properties").read_text()
    (directory / "server.properties").write_text(configs.replace("=data", f"={work.directory}/original/node-5/data"))
    assert work("server-start", "copy/node-5/server.properties")[2] == 1
    assert f"log.dirs={directory}/data\n" in (directory / "server.properties").read_text()


def test_server_stop_rejects_an_unknown_signal_name(work: Work) -> None:
    assert work("server-stop", SIGNAL="NONE") == ("", "SIGNAL=NONE is not a signal.\n", 1)
