"""File locks and limits that only show in another process."""

import subprocess
import sys
from pathlib import Path

import pytest

from kcli_server.log.os_disk import OsDisk


def test_a_full_disk_is_an_error(tmp_path: Path) -> None:
    script = (
        "import resource, sys\n"
        "from kcli_server.log.os_disk import OsDisk\n"
        "import signal; signal.signal(signal.SIGXFSZ, signal.SIG_IGN)\n"
        "resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))\n"
        "try: OsDisk().open(sys.argv[1], create=True).pwritev([bytes(600), bytes(600)], 0)\n"
        "except OSError as error: print(error.errno)\n"
    )
    ran = subprocess.run([sys.executable, "-c", script, f"{tmp_path}/f"], capture_output=True, text=True, check=True)
    assert ran.stdout == "27\n"  # EFBIG


def test_file_lock_is_exclusive_within_and_across_processes(tmp_path: Path) -> None:
    path = f"{tmp_path}/.lock"
    lock = OsDisk().lock(path)
    with pytest.raises(BlockingIOError):
        OsDisk().lock(path)
    script = "import sys\nfrom kcli_server.log.os_disk import OsDisk\nOsDisk().lock(sys.argv[1])"
    other = subprocess.run([sys.executable, "-c", script, path], capture_output=True, text=True)
    assert "BlockingIOError" in other.stderr
    lock.release()
    lock.release()
    OsDisk().lock(path).release()


def test_a_lock_excludes_javas_file_locks(tmp_path: Path) -> None:
    """Apache Kafka takes a record lock (fcntl) on the same file."""
    path = f"{tmp_path}/.lock"
    lock = OsDisk().lock(path)
    script = "import fcntl, sys\nfcntl.lockf(open(sys.argv[1], 'r+'), fcntl.LOCK_EX | fcntl.LOCK_NB)"
    other = subprocess.run([sys.executable, "-c", script, path], capture_output=True, text=True)
    lock.release()
    assert "BlockingIOError" in other.stderr
