"""Real shells read suggested commands with names that others have chosen."""

import subprocess
from itertools import product

import pytest

from kcli.hosts.ssh import openssh
from kcli.text.shell_commands import line
from kcli.text.wrapping import wrap_command
from tests.support.machines.systems import need_program

# Outside of quotes, each of these calls the function `ran` in some shell.
CALLS = ["$(ran)", "`ran`", "(ran)", ";ran;", ";ran #", "|ran #", "\nran\n"]
CHARACTERS = [*"a '\"\\=!$#~*{%\n"]
EXAMPLES = ["", "=team '$(ran)'", "=sh", "\x1b[201~\x03", "tab\t'\\", "\u202egnp", "it's !1", "$HOME", "{a,b}", "köln"]

POSIX_FUNCTIONS = r"""kcli() { printf '%s\0' "$@"; printf '\1'; }; ran() { : > has-run; }"""
FISH_FUNCTIONS = r"function kcli; printf '\1'; end; function ran; true > has-run; end"
# With eval, a line that the shell refuses does not end the batch.
LINE_BY_LINE = {
    "sh": f'{POSIX_FUNCTIONS}; while IFS= read -r line; do command eval "$line"; done',
    "fish": f"{FISH_FUNCTIONS}; while read line; eval $line; end",
}


def combinations(parts, longest):
    return ["".join(chosen) for length in range(1, longest + 1) for chosen in product(parts, repeat=length)]


def argument_lists():
    """Single words, and pairs in which a quote that the first word leaves open would expose the second."""
    yield from ([word] for word in EXAMPLES + combinations(CHARACTERS + CALLS, 3))
    for word, call in product(combinations(CHARACTERS, 2), CALLS):
        yield from ([word, call], [call, word], [f"{word}{call}{word}"])


def run_script(shell, script, directory, *, lines=""):
    (directory / "script").write_bytes(script.encode())
    (directory / "lines").write_bytes(lines.encode())
    command = [need_program(shell), "script"]
    with (directory / "lines").open() as stdin:
        return subprocess.run(command, stdin=stdin, cwd=directory, capture_output=True, check=False).stdout.decode()


def arguments_read_by(shell, commands, directory):
    output = run_script(shell, "\n".join([POSIX_FUNCTIONS, *commands]), directory)
    return [call.split("\0")[:-1] for call in output.split("\1")[:-1]]


def test_a_command_has_no_control_characters():
    assert all(line(words).isprintable() for words in argument_lists())


def test_ordinary_names_are_quoted_as_people_would():
    words = ["orders.v1", "User:ann", "my group", "it's", r"CORP\ann", "=1"]
    assert line(words) == r"""kcli orders.v1 User:ann 'my group' 'it'"'"'s' 'CORP\ann' '=1'"""


@pytest.mark.parametrize("shell", ["bash", "zsh"])
def test_every_name_is_read_back_unchanged(shell, tmp_path):
    assert arguments_read_by(shell, map(line, argument_lists()), tmp_path) == [*argument_lists()]
    assert not (tmp_path / "has-run").exists()


@pytest.mark.parametrize("shell", ["bash", "zsh"])
def test_a_wrapped_command_has_the_same_words(shell, tmp_path):
    expected = [["--group", word, "--topic", word] for word in combinations([*CHARACTERS, " --", " | "], 3)]
    commands = ["\n".join(wrap_command(line(words), 10, "  ")) for words in expected]
    assert arguments_read_by(shell, commands, tmp_path) == expected


@pytest.mark.parametrize("shell", ["sh", pytest.param("fish", marks=pytest.mark.long)])
def test_a_shell_that_may_misread_a_name_never_runs_it(shell, tmp_path):
    lines = "".join(f"{line(words)}\n" for words in argument_lists())
    output = run_script(shell, LINE_BY_LINE[shell], tmp_path, lines=f"{lines}echo end\n")
    assert output.endswith("end\n")
    assert not (tmp_path / "has-run").exists()


@pytest.mark.parametrize("shell", LINE_BY_LINE)
def test_the_check_notices_a_name_that_runs(shell, tmp_path):
    run_script(shell, LINE_BY_LINE[shell], tmp_path, lines="kcli 'a';ran #'\n")
    assert (tmp_path / "has-run").exists()


@pytest.mark.parametrize("shell", ["sh", "bash", "zsh", "fish"])
def test_the_login_shell_of_a_host_reads_a_path_unchanged(shell, tmp_path):
    paths = [f"/{name}" for name in combinations([*"'\"\\ $", "(ran)", ";ran #"], 3)]
    output = run_script(shell, rf"printf '%s\n' {' '.join(map(openssh.quote, paths))}", tmp_path)
    assert output.splitlines() == paths
