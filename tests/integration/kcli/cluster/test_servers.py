"""Waiting for a server to start, and the process records of `kcli server-start`."""

import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli.cluster import processes, servers
from kcli.cluster.processes import Process
from kcli.errors import Failure
from tests.support.waiting import free_port

ROOT = Path(__file__).parents[4]


@pytest.fixture
def started(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[Process]]:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    processes_to_kill: list[Process] = []
    yield processes_to_kill
    for process in processes_to_kill:
        processes.send_signal(process, signal.SIGKILL)
        assert processes.wait_for_exit(process, 30)


def spawn_fake_server(log: Path, started: list[Process], port: int, *behavior: str) -> Process:
    command = [sys.executable, "-m", "tests.support.fake_brokers.fake_server", str(port), *behavior]
    process = processes.spawn(command, str(log), str(log.parent), {**os.environ, "PYTHONPATH": str(ROOT)})
    started.append(process)
    return process


def launch_fake_server(log: Path, started: list[Process], *behavior: str) -> servers.StartingServer:
    command = [sys.executable, "-m", "tests.support.fake_brokers.fake_server", str(free_port()), *behavior]
    starting = servers.launch_server(command, str(log), str(log.parent))
    started.append(starting.process)
    return starting


def test_waiting_ends_when_the_server_reports_that_it_is_ready(tmp_path: Path, started: list[Process]) -> None:
    starting = launch_fake_server(tmp_path / "log", started)
    servers.wait_ready(starting, "Node 0", lambda: None)
    assert processes.process_status(starting.process)


def test_server_that_exits_during_startup_is_reported_with_its_log_tail(tmp_path: Path, started: list[Process]) -> None:
    log = tmp_path / "log"
    log.write_text("an earlier run\n")
    with pytest.raises(Failure, match=r"^Node 0 ended during startup\.$") as failed:
        servers.wait_ready(launch_fake_server(log, started, "die"), "Node 0", lambda: None)
    assert failed.value.advice == f"This server has no reason to live.\nIts log: {log}"


def test_signal_that_ended_a_starting_server_is_reported(tmp_path: Path, started: list[Process]) -> None:
    """Where too few threads are allowed, a server is killed before it can log anything."""
    log = tmp_path / "log"
    with pytest.raises(Failure, match=r"^Node 0 was ended by SIGABRT during startup\.$") as failed:
        servers.wait_ready(launch_fake_server(log, started, "abort"), "Node 0", lambda: None)
    assert failed.value.advice is not None
    assert "ulimit -u" in failed.value.advice


def test_wait_ready_times_out_and_leaves_the_server_running(
    tmp_path: Path, started: list[Process], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(servers, "START_TIMEOUT_S", 0.2)
    starting = launch_fake_server(tmp_path / "log", started, "mute")
    with pytest.raises(Failure, match=r"^Node 0 is not serving clients after 0 s, but its process is still running"):
        servers.wait_ready(starting, "Node 0", lambda: None)
    assert processes.process_status(starting.process)


def test_server_record_is_removed_when_its_process_has_ended(tmp_path: Path, started: list[Process]) -> None:
    process = spawn_fake_server(tmp_path / "log", started, free_port())
    servers.record_server(process, "1", "broker,controller", "/c/server.properties")
    (recorded,) = servers.recorded_servers()
    assert recorded[:4] == (process, "1", "broker,controller", "/c/server.properties")
    processes.send_signal(process, signal.SIGKILL)
    assert processes.wait_for_exit(process, 30)
    assert servers.recorded_servers() == []
    assert not os.path.exists(recorded.record)


@pytest.mark.parametrize(("name", "text"), [("12.server", "1\n2\n"), ("x.server", "1\n2\n3\n4\n"), ("12.log", "")])
def test_malformed_server_record_files_are_ignored(
    name: str, text: str, tmp_path: Path, started: list[Process]
) -> None:
    directory = tmp_path / "kcli-kafka" / "servers"
    directory.mkdir(parents=True)
    (directory / name).write_text(text)
    assert servers.recorded_servers() == []


def test_server_record_with_a_reused_pid_is_ignored(started: list[Process]) -> None:
    servers.record_server(Process(os.getpid(), "1"), "1", "broker", "/c")
    assert servers.recorded_servers() == []


def test_log_tail_returns_the_last_ten_lines(tmp_path: Path) -> None:
    log = tmp_path / "log"
    log.write_text("".join(f"{line}\n" for line in range(100_000)))
    assert servers.log_tail(str(log)) == [str(line) for line in range(99_990, 100_000)]
    assert servers.log_tail(str(log), log.stat().st_size) == []
    assert servers.log_tail(str(tmp_path / "none")) == []


def test_log_tail_has_the_reason_for_an_exit_after_a_rotation(tmp_path: Path) -> None:
    log = tmp_path / "server.log"
    log.write_text("The port is in use.\n")
    assert servers.log_tail(str(log), log_start=100 << 20) == ["The port is in use."]


def test_a_server_runs_with_this_python_and_not_from_the_current_directory() -> None:
    """The current directory may well contain a directory called `server`."""
    assert servers.server_command("c", ["a=b"]) == [sys.executable, "-P", "-m", "kcli_server", "c", "--override", "a=b"]


def test_server_inherits_sys_path_in_order_without_the_test_directories(monkeypatch) -> None:
    standard_library = os.path.dirname(os.__file__)
    ours = [str(ROOT), str(ROOT / "server")]
    monkeypatch.setenv("PYTHONPATH", "more")
    monkeypatch.setattr(sys, "path", ["/project/tests", "more", ours[0], standard_library, "/site-packages", ours[1]])
    expected = [os.path.abspath("more"), ours[0], standard_library, "/site-packages", ours[1]]
    assert servers.server_environment()["PYTHONPATH"].split(os.pathsep) == expected


def test_full_log_of_a_node_is_rotated_with_its_standard_streams(tmp_path: Path) -> None:
    log = tmp_path / "server.log"
    program = """
import logging, sys
from kcli_server.__main__ import RotatingOutput
logging.basicConfig(handlers=[RotatingOutput("server.log", max_bytes=14)], format="%(message)s")
for number in range(6):
    logging.warning("line %d", number)
sys.exit("the reason")
"""
    process = processes.spawn([sys.executable, "-c", program], str(log), str(tmp_path), servers.server_environment())
    assert processes.wait_for_exit(process, 60)
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {
        "server.log.1": "line 2\nline 3\n",
        "server.log": "line 4\nline 5\nthe reason\n",
    }


def test_nodes_that_share_a_full_log_rotate_it_once(tmp_path: Path) -> None:
    log = tmp_path / "kafkaServer.out"
    old_lines = "an old line\n" * 10
    log.write_text(old_lines)
    program = """
import logging
from kcli_server.__main__ import RotatingOutput
outputs = [RotatingOutput("kafkaServer.out", max_bytes=100) for _ in range(3)]
for node_id, output in enumerate(outputs):
    output.handle(logging.makeLogRecord({"msg": f"node {node_id}"}))
"""
    process = processes.spawn([sys.executable, "-c", program], str(log), str(tmp_path), servers.server_environment())
    assert processes.wait_for_exit(process, 60)
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {
        "kafkaServer.out.1": old_lines,
        "kafkaServer.out": "node 0\nnode 1\nnode 2\n",
    }
