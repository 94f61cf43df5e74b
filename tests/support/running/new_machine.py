"""Runs the `sh` blocks of the manual's pages on a machine of their own: new namespaces, and an empty home directory."""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from tests.support.running import fork_client, forks
from tests.support.thorough import IS_THOROUGH

SECONDS = 200  # for all pages of one machine
FILE = re.compile(r"^`(\S+)`:\n\n```\w+\n(.*?)^```", re.MULTILINE | re.DOTALL)
COMMANDS = re.compile(r"^```sh\n(.*?)^```", re.MULTILINE | re.DOTALL)
# Separate network and PID namespaces: all ports are free, and `kcli server-stop` stops only the servers of the pages.
NEW_MACHINE = ["unshare", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]
if hasattr(os, "geteuid") and os.geteuid() != 0:
    NEW_MACHINE.append("--map-root-user")
START_LOOPBACK = "ip link set lo up"


def can_make_machines() -> bool:
    probe = [*NEW_MACHINE, "bash", "-c", START_LOOPBACK]
    try:
        return subprocess.run(probe, capture_output=True, check=False).returncode == 0
    except FileNotFoundError:
        return False


def write_page(text: str, directory: Path) -> None:
    """Write the files that a page shows into a new directory, and its commands into `commands.sh` there."""
    directory.mkdir()
    for name, content in FILE.findall(text):
        (directory / name).write_text(content)
    commands = "\n".join(COMMANDS.findall(text))
    assert commands, f"{directory.name} has no commands to run"
    (directory / "commands.sh").write_text(commands)


def run_on_new_machine(
    lines: Sequence[str], home: Path, environment: Mapping[str, str], *, timeout_s: int = SECONDS
) -> int:
    """Run shell lines until one fails, and return the exit code. The environment's PYTHONPATH selects `kcli`.

    Forking kcli is five times as quick as starting Python for each command, which only `make thorough` does.
    """
    program = home / "bin" / "kcli"
    program.parent.mkdir(exist_ok=True)
    with forks.listening_socket() as listener:
        arguments = ["-m", "kcli"] if IS_THOROUGH else ["-I", "-S", fork_client.__file__, listener.getsockname()]
        program.write_text(f'#!/bin/sh\nexec {shlex.join([sys.executable, *arguments])} "$@"\n')
        program.chmod(0o755)
        script = [START_LOOPBACK, f"coproc {shlex.join(forks.server_command('kcli', listener))}", *lines]
        return subprocess.run(
            [*NEW_MACHINE, "bash", "-ec", "\n".join(script)],
            cwd=home,
            env={**environment, "HOME": str(home), "PATH": f"{program.parent}{os.pathsep}{os.environ['PATH']}"},
            pass_fds=[listener.fileno()],
            timeout=timeout_s,
            check=False,
        ).returncode
