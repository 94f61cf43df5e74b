"""Telling an interactive shell from a script."""

import os
import subprocess
import sys

from tests.support.running.terminal import Terminal


def test_interactive_shell_is_distinguished_from_a_script(tmp_path):
    (tmp_path / "check.py").write_text("from kcli.command_line import prompts\nprint('typed:', prompts.is_typed())\n")
    (tmp_path / "script.sh").write_text(f"{sys.executable} check.py\necho finished\n")
    terminal = Terminal()
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal.theirs)
    with subprocess.Popen(["setsid", "--ctty", "bash", "--norc", "+o", "history", "-i"], cwd=tmp_path, **streams):
        try:
            terminal.type(f"{sys.executable} check.py; sh script.sh; exit\n".encode())
            terminal.shows(b"typed: True\r\ntyped: False\r\nfinished")
        finally:
            terminal.close()
            os.close(terminal.theirs)
