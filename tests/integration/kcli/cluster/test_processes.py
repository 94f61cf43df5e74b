"""Finding and signaling real processes."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from kcli.cluster import processes
from kcli.cluster.processes import Process
from tests.support.waiting import until

SECONDS = 30.0


def test_send_signal_tolerates_a_process_that_just_ended_on_macos(monkeypatch: pytest.MonkeyPatch) -> None:
    """macOS has no pidfd_open, so the process can end after it was found."""
    child = subprocess.Popen(["true"])
    child.wait()
    monkeypatch.delattr(os, "pidfd_open", raising=False)
    monkeypatch.setattr(processes, "process_status", lambda process: processes.ProcessStatus(False, 0, 0))
    assert not processes.send_signal(Process(child.pid, ""), signal.SIGTERM)


def test_a_zombie_process_is_not_found() -> None:
    child = subprocess.Popen(["true"])
    try:
        until(lambda: (info := processes._info_from_proc(child.pid)) and info.state == "Z", SECONDS, "its end")
        assert processes.find_process(child.pid) is None
    finally:
        child.wait()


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
