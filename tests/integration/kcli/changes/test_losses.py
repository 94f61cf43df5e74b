"""Telling an interactive shell from a script."""

import os
import subprocess
import sys

from tests.support.machines.systems import need_program
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal


def test_interactive_shell_is_distinguished_from_a_script(tmp_path):
    need_program("bash")
    imports = "from kcli.command_line import callers\nfrom kcli.presentation import Presentation\n"
    (tmp_path / "check.py").write_text(f"{imports}print('caller:', callers.identify(Presentation()).name)\n")
    (tmp_path / "script.sh").write_text(f"{sys.executable} check.py\necho finished\n")
    terminal = Terminal()
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal.theirs)
    with subprocess.Popen([*IN_TERMINAL_SESSION, "bash", "--norc", "+o", "history", "-i"], cwd=tmp_path, **streams):
        try:
            terminal.type(f"{sys.executable} check.py; sh script.sh; exit\n".encode())
            terminal.shows(b"caller: PERSON\r\ncaller: SCRIPT\r\nfinished")
        finally:
            terminal.close()
            os.close(terminal.theirs)
