"""Telling a person from a script, on a real terminal."""

import os
import re
import subprocess
import sys

from tests.support.machines.systems import need_program
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal

CHECK = """import sys
from kcli.command_line import callers
from kcli.presentation import Presentation
print(callers.identify(Presentation(sys.argv[1], is_terminal=sys.stdout.isatty())).name, end=" ", file=sys.stderr)
"""
# What the user types, and who the caller is. `sh -c` stands for a script, or for a launcher such as `uv run`.
CALLERS = {
    "$CHECK json": "PERSON",
    "$CHECK text | cat": "PERSON",
    "sh -c '$CHECK text; exit'": "PERSON",
    "sh -c '$CHECK json; exit'": "JSON_SCRIPT",
    "sh -c 'out=$($CHECK text); exit'": "SCRIPT",
    "$CHECK text & wait": "SCRIPT",
    "echo n | $CHECK text": "NO_TERMINAL",
}


def test_a_person_is_distinguished_from_a_script(tmp_path):
    need_program("bash")
    (tmp_path / "check.py").write_text(CHECK)
    lines = [f"export CHECK='{sys.executable} check.py'", "exec 2>callers", *CALLERS, "echo finished"]
    (tmp_path / "lines").write_text("\n".join(lines))
    terminal = Terminal()
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal.theirs)
    with subprocess.Popen([*IN_TERMINAL_SESSION, "bash", "--norc", "+o", "history", "-i"], cwd=tmp_path, **streams):
        try:
            terminal.type(b". ./lines; exit\n")
            terminal.shows(b"finished")
        finally:
            terminal.close()
            os.close(terminal.theirs)
    assert re.findall("[A-Z_]{6,}", (tmp_path / "callers").read_text().replace("$CHECK", "")) == [*CALLERS.values()]
