import subprocess

import pytest

from kcli.text.shell_commands import line
from tests.support.machines.systems import need_program

NAMES = [
    "orders",
    "a b",
    "$(reboot)",
    "'; reboot #",
    "`x`",
    "a\nb",
    "\x1b[201~\x03",
    "tab\t'\\",
    "=1+1",
    "\u202egnp",
    "it's !1",
    "!!",
    "$HOME",
    "~",
]


@pytest.mark.parametrize("name", NAMES)
def test_a_name_is_quoted_for_the_shell(name: str) -> None:
    """A suggested command is safe to paste, whatever the name of the group contains."""
    words = line(("lag", "--group", name))
    assert words.isprintable()
    shell = [need_program("bash"), "-c", f"kcli() {{ printf '%s\\0' \"$@\"; }}; {words}"]
    assert subprocess.check_output(shell).decode().split("\0") == ["lag", "--group", name, ""]
