"""Simulations of the unusual machines and containers that users have.

    done = Surrounding(tmp_path).few_processes(3).kcli("cluster", "up")
    done = Surrounding(tmp_path).mac().run("$KCLI cluster up && $KCLI cluster down")

The command gets a separate home directory under `directory`, and only PATH from our environment. If this machine cannot
provide the simulated condition, the test is skipped.
"""

import functools
import os
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Self

import pytest

from tests.support import ROOT
from tests.support.machines import macos, macos_python
from tests.support.machines.systems import need_program
from tests.support.watchdog import ENDS_WITH_THE_RUN

SECONDS = 110.0
# A user without a name; it differs per test process, since limits are counted per user.
NOBODY = 40_000 + os.getpid() % 20_000
ODD_NAME = "with blank Jürgen 雪 a=b#c!d back\\slash $HOME 'quoted\""
IMPOSSIBLE_NAMES = ("a,b", "two\nlines", os.fsdecode(b"bad\xff"))

# NFS implements flock as a record lock that belongs to the open file. Source: flock(2), under "NFS details".
NFS = """
import fcntl, struct

def flock(file, operation):
    types = {fcntl.LOCK_SH: fcntl.F_RDLCK, fcntl.LOCK_EX: fcntl.F_WRLCK, fcntl.LOCK_UN: fcntl.F_UNLCK}
    command = 37 if operation & fcntl.LOCK_NB else 38  # F_OFD_SETLK and F_OFD_SETLKW, which some builds lack
    fcntl.fcntl(file, command, struct.pack("hhqqi0q", types[operation & ~fcntl.LOCK_NB], 0, 0, 0, 0))

fcntl.flock = flock
"""

WITHOUT_LOCALHOST = """
import socket

found = socket.getaddrinfo

def getaddrinfo(host, *rest, **named):
    if host == "localhost":
        raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
    return found(host, *rest, **named)

socket.getaddrinfo = getaddrinfo
"""


class Surrounding:
    """The environment of one machine, container or job. Each method changes the environment and returns it."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._prefix: list[str] = []
        self._path = [str(ROOT)]
        self.environment = ENDS_WITH_THE_RUN | {
            # The shell splits $KCLI at blanks, which the path of Python may have.
            "PATH": os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"],
            "HOME": str(directory / "home"),
            "KCLI": f"{os.path.basename(sys.executable)} -P -m kcli",
        }
        (directory / "home").mkdir(exist_ok=True)

    def set(self, **environment: str) -> Self:
        self.environment |= environment
        return self

    def without_home(self) -> Self:
        """Simulate a container whose user has only a uid: no name, no HOME."""
        if os.getuid() != 0:
            pytest.skip("only root can become a user who has no entry in /etc/passwd")
        del self.environment["HOME"]
        return self.another_user()

    def another_user(self) -> Self:
        """Run as an ordinary user, to whom limits apply. If the tests do not run as root, that is the current user."""
        if os.getuid() == 0:
            self.directory.chmod(0o777)
            (self.directory / "home").chmod(0o777)
            self._prefix += [need_program("setpriv"), "--reuid", str(NOBODY), "--regid", str(NOBODY), "--clear-groups"]
            # A checkout or a Python below root's home directory, or one made with umask 077, is closed to others.
            probe = 'test -r "$1" && "$2" -c "import click"'
            if not _succeeds(*self._prefix, "sh", "-c", probe, "sh", __file__, sys.executable):
                pytest.skip("another user may not read this checkout or its Python")
        return self

    def few_processes(self, limit: int) -> Self:
        """Limit the number of processes and threads, like ulimit -u or a container's pids limit."""
        if os.getuid() != 0:
            pytest.skip("the limit would count all that we run")
        self.another_user()
        self._prefix += [need_program("prlimit"), f"--nproc={limit}"]
        return self

    def small_disk(self, megabytes: int) -> Self:
        """Mount a disk of that size at $DISK."""
        disk = self.directory / "disk"
        disk.mkdir()
        mount = f"mount -t tmpfs -o size={megabytes}m tmpfs {shlex.quote(str(disk))}"
        if not _succeeds("unshare", "-rm", "sh", "-c", f"mount -t tmpfs tmpfs {shlex.quote(str(disk))}"):
            pytest.skip("no mounts here")
        self._prefix += ["unshare", "-rm", "sh", "-c", f'{mount}; exec "$@"', "sh"]
        return self.set(DISK=str(disk))

    def containers(self) -> Self:
        """Let `$CONTAINER COMMAND` run a command as the first process of a separate pid namespace."""
        if not _succeeds("unshare", "-rmpf", "--mount-proc", "true"):
            pytest.skip("no containers here")
        return self.set(CONTAINER="unshare -rmpf --mount-proc")

    def mac(self) -> Self:
        """Imitate macOS (see macos.py), with the limit of open files that a shell has there."""
        self._prefix += ["sh", "-c", f'ulimit -Sn {macos.NOFILE}; exec "$@"', "sh"]
        return self._patched(macos_python.STARTUP_CODE)

    def nfs(self) -> Self:
        """Imitate the locks of Linux's NFS client, for all files."""
        return self._patched(NFS)

    def without_localhost(self) -> Self:
        """Make localhost unresolvable, as with a missing or empty /etc/hosts."""
        return self._patched(WITHOUT_LOCALHOST)

    def with_package(self, name: str, text: str = "") -> Self:
        """Put another package of this name first on Python's path."""
        package = self.directory / "packages" / name
        package.mkdir(parents=True)
        (package / "__init__.py").write_text(text)
        self._path.insert(0, str(package.parent))
        return self

    def _patched(self, code: str) -> Self:
        site = self.directory / f"site-{len(self._path)}"
        site.mkdir()
        (site / "sitecustomize.py").write_text(code)
        self._path.insert(0, str(site))
        return self

    def kcli(self, *line: str) -> subprocess.CompletedProcess[str]:
        return self.run(f"$KCLI {shlex.join(line)}")

    def python(self, code: str) -> subprocess.CompletedProcess[str]:
        return self.run(shlex.join(["exec", sys.executable, "-c", code]))

    def run(self, script: str) -> subprocess.CompletedProcess[str]:
        """Run a shell script, in which $KCLI is kcli, with a timeout of SECONDS."""
        return subprocess.run(
            [*self._prefix, "sh", "-c", script],
            cwd=self.directory,
            env={**self.environment, "PYTHONPATH": os.pathsep.join(self._path)},
            capture_output=True,
            text=True,
            errors="backslashreplace",
            timeout=SECONDS,
            check=False,
        )


@functools.cache
def _succeeds(*command: str) -> bool:
    try:
        return subprocess.run(command, capture_output=True, check=False).returncode == 0
    except FileNotFoundError:
        return False
