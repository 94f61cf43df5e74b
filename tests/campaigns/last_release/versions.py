"""The two sides of a comparison: a release, whose source comes from git's history, or the checkout."""

import json
import os
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from enum import Enum
from pathlib import Path
from typing import NamedTuple

from kcli.command_line.conventions import ALIASES, NESTED_COMMANDS
from tests.conformance.campaign.updates import RELEASES, check_out
from tests.support import ROOT

CHECKOUT = "checkout"
# The sources are kept, because compiling one takes longer than a small comparison.
SOURCES = ROOT / "build" / "releases"
OTHER_NAMES = ALIASES | {
    f"{parent} {word}": name for parent, names in NESTED_COMMANDS.items() for word, name in names.items()
}


class Version(NamedTuple):
    name: str
    source: Path

    @classmethod
    def named(cls, name: str) -> Version:
        """Return the checkout, or a release such as 1.2.0. Raises Skipped if the clone lacks its commit."""
        if name == CHECKOUT:
            return cls(name, ROOT)
        source = SOURCES / RELEASES[name]
        if not source.exists():
            SOURCES.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=SOURCES) as unfinished:
                check_out(RELEASES[name], Path(unfinished, "source"))
                _compile_kernels(Path(unfinished, "source"))
                Path(unfinished, "source").rename(source)
        return cls(name, source)

    def environment(self, home: Path) -> dict[str, str]:
        """Return an environment in which Python imports this version, and kcli has none of the developer's contexts."""
        return {
            "PATH": os.environ["PATH"],
            "HOME": str(home),
            "LANG": "C.UTF-8",
            "PYTHONPATH": f"{self.source}{os.pathsep}{self.source / 'server'}",
            "PYTHONHASHSEED": "0",
            "COLUMNS": "200",
        }


def _compile_kernels(source: Path) -> None:
    """With interpreted kernels, a release's benchmarks would print a warning that the checkout's lack."""
    if (source / "server" / "kcli_protocol" / "kernels.py").exists():
        subprocess.run([sys.executable, "hatch_build.py", "kernels"], cwd=source, check=True)


class Caller(Enum):
    """How a line is started. The value is its comment in a report."""

    PIPE = ""
    TYPED = "  # typed on a terminal"
    SCRIPT = "  # from a script on a terminal"


class Line(NamedTuple):
    """The words after `kcli`, and the page whose script has them, if any."""

    words: tuple[str, ...]
    caller: Caller = Caller.PIPE
    page: str = ""

    @property
    def is_terminal(self) -> bool:
        return self.caller is not Caller.PIPE

    def __str__(self) -> str:
        return f"kcli {shlex.join(self.words)}{f'  # in {self.page}' if self.page else self.caller.value}"


class Parse(NamedTuple):
    """What a version makes of a line.

    command  the command with its subcommand, as typed; None if the line is rejected
    values   the values of each option, with None for a flag; "" has the words that belong to no option
    """

    command: str | None
    values: dict[str, list[str | None]]
    output: str
    has_crashed: bool

    @property
    def meaning(self) -> str | None:
        """The line in one form for all of its spellings and orders; None if it is rejected."""
        if self.command is None:
            return None
        command = f"{self.command} ".removeprefix("kcli ")
        for other_name, name in OTHER_NAMES.items():
            if command.startswith(f"{other_name} "):
                command = name + command.removeprefix(other_name)
        options = [
            name if value is None else f"{name}={shlex.quote(value)}"
            for name, values in sorted(self.values.items())
            if name
            for value in values
        ]
        return " ".join([*command.split(), *options, *map(shlex.quote, self.values.get("", ()))])

    def __str__(self) -> str:
        return self.meaning or f"rejected: {' '.join(self.output.splitlines()[:2])}"


class Option(NamedTuple):
    """An option of a command. Its longest spelling comes first."""

    spellings: list[str]
    is_flag: bool
    choices: Sequence[str] = ()


class Parser:
    """The parser of one version, in a process of its own.

    options   those of each command that a line has selected so far
    commands  the names of the version's commands
    """

    def __init__(self, version: Version, process: subprocess.Popen[str]) -> None:
        self.version = version
        self.options: dict[str, list[Option]] = {}
        self.commands: list[str] = []
        self._process = process
        self._parses: dict[Line, Parse] = {}

    def parse(self, lines: Sequence[Line]) -> dict[Line, Parse]:
        new_lines = [line for line in dict.fromkeys(lines) if line not in self._parses]
        self._process.stdin.write(f"{json.dumps([(line.words, line.is_terminal) for line in new_lines])}\n")
        self._process.stdin.flush()
        response = json.loads(self._process.stdout.readline())
        assert Path(response["source"]) == self.version.source / "kcli" / "cli.py", f"It runs {response['source']}"
        self.commands = response["commands"]
        self.options = {name: [Option(**option) for option in options] for name, options in response["options"].items()}
        self._parses.update(zip(new_lines, (Parse(**parse) for parse in response["parses"]), strict=True))
        return {line: self._parses[line] for line in lines}


@contextmanager
def parser_of(version: Version) -> Iterator[Parser]:
    command = [sys.executable, "-P", str(Path(__file__).with_name("parser_process.py"))]
    with (
        tempfile.TemporaryDirectory(prefix="kcli-parser-") as home,
        subprocess.Popen(
            command,
            cwd=home,
            env=version.environment(Path(home)),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as process,
    ):
        try:
            yield Parser(version, process)
        finally:
            process.kill()
