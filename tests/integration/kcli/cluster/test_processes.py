"""Processes, identified by pid and start time."""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from kcli.cluster import processes
from kcli.cluster.processes import Process
from tests.support.machines.systems import linux_only, need_program
from tests.support.waiting import free_port, until

ROOT = Path(__file__).parents[4]
SECONDS = 30.0


class Fakes:
    """Starts fake servers, and kills them at the end of the test."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.log = directory, directory / "log"
        self.started: list[Process] = []

    def start(self, *behavior: str) -> Process:
        words = [sys.executable, "-m", "tests.support.fake_brokers.fake_server", str(free_port()), *behavior]
        process = processes.spawn(words, str(self.log), str(self.directory), {**os.environ, "PYTHONPATH": str(ROOT)})
        self.started.append(process)
        if behavior != ("die",):
            until(lambda: "ready" in self.log.read_text(), SECONDS, "the fake server")
        return process

    def end(self) -> None:
        for process in self.started:
            processes.send_signal(process, signal.SIGKILL)
            assert processes.wait_for_exit(process, SECONDS)


@pytest.fixture
def fakes(tmp_path: Path) -> Iterator[Fakes]:
    servers = Fakes(tmp_path)
    yield servers
    servers.end()


def test_a_process_is_found_until_it_ends(fakes: Fakes) -> None:
    process = fakes.start()
    assert processes.find_process(process.pid) == process
    health = processes.process_status(process)
    assert health
    assert not health.paused
    assert health.rss_bytes > 1 << 20
    assert processes.send_signal(process, signal.SIGTERM)
    assert processes.wait_for_exit(process, SECONDS)
    assert processes.process_status(process) is None
    assert not processes.send_signal(process, signal.SIGTERM)


def test_another_process_with_the_same_pid_is_not_killed(fakes: Fakes) -> None:
    """The operating system reuses pids."""
    process = fakes.start()
    other = process._replace(started="1")
    assert processes.process_status(other) is None
    assert not processes.send_signal(other, signal.SIGKILL)
    assert processes.wait_for_exit(other, 0)
    assert processes.process_status(process)


@linux_only("elsewhere threads and processes have separate ids")
def test_a_stale_pid_may_have_become_the_id_of_a_thread() -> None:
    with ThreadPoolExecutor(1) as pool:
        thread_id = pool.submit(threading.get_native_id).result()
        assert not processes.send_signal(Process(thread_id, "1"), signal.SIGCONT)


def test_send_signal_tolerates_a_process_that_just_ended(monkeypatch: pytest.MonkeyPatch) -> None:
    """The process can end after it was found."""
    child = subprocess.Popen(["true"])
    child.wait()
    monkeypatch.setattr(processes, "process_status", lambda process: processes.ProcessStatus(False, 0, 0))
    assert not processes.send_signal(Process(child.pid, ""), signal.SIGTERM)


@linux_only("it reads /proc")
def test_a_zombie_process_is_not_found() -> None:
    child = subprocess.Popen(["true"])
    try:
        until(lambda: (info := processes._info_from_proc(child.pid)) and info.state == "Z", SECONDS, "its end")
        assert processes.find_process(child.pid) is None
    finally:
        child.wait()


@linux_only("it reads /proc")
def test_a_process_is_found_until_its_last_thread_ends() -> None:
    """Until its last thread ends, the process also keeps its files and locks."""
    program = (
        "import ctypes, sys, threading\n"
        "threading.Thread(target=sys.stdin.read).start()\n"
        "ctypes.CDLL(None).pthread_exit(None)\n"
    )
    with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE) as child:
        stat = Path(f"/proc/{child.pid}/stat")
        until(lambda: stat.read_text().rpartition(")")[2].split()[0] == "Z", SECONDS, "the end of the first thread")
        seen = processes.find_process(child.pid)
        assert seen
        assert processes.process_status(seen)
        child.kill()
        assert processes.wait_for_exit(seen, SECONDS)


def test_paused_processes_are_recognized(fakes: Fakes) -> None:
    process = fakes.start()

    def paused() -> bool:
        status = processes.process_status(process)
        assert status
        return status.paused

    processes.send_signal(process, signal.SIGSTOP)
    until(paused, SECONDS, "the pause")
    processes.send_signal(process, signal.SIGCONT)
    until(lambda: not paused(), SECONDS, "the end of the pause")


def test_wait_for_exit_has_a_timeout(fakes: Fakes) -> None:
    process = fakes.start("deaf")
    processes.send_signal(process, signal.SIGTERM)
    assert not processes.wait_for_exit(process, 0.1)


def test_a_spawned_process_has_its_own_session(fakes: Fakes) -> None:
    process = fakes.start()
    assert os.getsid(process.pid) == process.pid != os.getsid(0)


def test_output_is_appended_to_the_log(fakes: Fakes) -> None:
    fakes.log.write_text("earlier\n")
    fakes.start()
    assert fakes.log.read_text() == "earlier\nready\n"


@linux_only("it reads /proc")
def test_the_current_directory_of_a_process_is_recognized_by_any_path(fakes: Fakes, tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(fakes.directory)
    process = fakes.start()
    assert processes.runs_in(process, str(tmp_path / "link"))
    assert processes.runs_in(process, str(tmp_path.parent)) is False
    assert processes.runs_in(process._replace(started="1"), str(fakes.directory)) is None


def test_terminating_signal_returns_the_signal_that_ended_a_process(fakes: Fakes) -> None:
    killed, died = fakes.start(), fakes.start("die")
    processes.send_signal(killed, signal.SIGKILL)
    assert processes.wait_for_exit(killed, SECONDS)
    assert processes.wait_for_exit(died, SECONDS)
    assert (processes.terminating_signal(killed), processes.terminating_signal(died)) == ("SIGKILL", None)


@linux_only("it reads /proc")
def test_process_info_from_ps_and_from_proc_agree(fakes: Fakes) -> None:
    """Systems without /proc use ps."""
    need_program("ps")
    process = fakes.start()
    until(lambda: processes._info_from_proc(process.pid).state == "S", SECONDS, "the fake server to be idle")
    by_proc, by_ps = processes._info_from_proc(process.pid), processes._info_from_ps(process.pid)
    assert by_proc
    assert by_ps
    assert by_ps.state == by_proc.state == "S"
    assert abs(by_ps.uptime_ms - by_proc.uptime_ms) < 5000
    assert by_ps.started == processes._info_from_ps(process.pid).started  # type: ignore[union-attr]
    assert processes._info_from_ps(2**22 + 1) is None


@pytest.mark.parametrize(
    ("text", "ms"), [("00:07", 7_000), ("01:02:03", 3_723_000), ("2-00:00:01", 172_801_000), ("1-02:03", 86_523_000)]
)
def test_the_elapsed_time_of_ps_is_parsed(text: str, ms: int) -> None:
    assert processes._etime_ms(text) == ms


@linux_only("it reads /proc")
def test_a_process_name_may_contain_parentheses(tmp_path: Path) -> None:
    """proc(5): the name is in parentheses, without escapes."""
    program = tmp_path / "a) R 1 (b"
    program.symlink_to("/bin/sleep")
    child = subprocess.Popen([program, "60"])
    try:
        info = processes._info_from_proc(child.pid)
        assert info
        assert info.started == processes._info_from_proc(child.pid).started  # type: ignore[union-attr]
        assert info.started.isdigit()
        assert int(info.started) > 1000
    finally:
        child.kill()
        child.wait()


def test_defer_interrupts_delays_sigint_until_the_block_ends() -> None:
    finished = []

    def start() -> None:
        with processes.defer_interrupts():
            signal.raise_signal(signal.SIGINT)
            finished.append(True)

    with pytest.raises(KeyboardInterrupt):
        start()
    assert finished == [True]
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
