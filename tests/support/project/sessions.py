"""The `console` blocks of a page as examples that run: their commands, and the output that the page shows.

Comments, which a reader does not see, control the run:

    <!-- setup            Commands that prepare the next examples. Only the blocks after a page's first setup are run.
    COMMANDS
    -->
    <!-- terminal -->     The next block runs on a terminal of 100 columns, where kcli does not ask.
    <!-- figures vary --> The numbers in the output of the next block are not compared.

Both can be combined: `<!-- terminal, figures vary -->`. In the shown output, `...` stands for any text. Times, ids and
the amount of white space are never compared.
"""

import glob
import re
import shlex
from fnmatch import fnmatchcase
from typing import NamedTuple

PART = re.compile(
    r"^<!-- setup\n(?P<setup>.*?)^-->"
    r"|^`(?P<file>\S+)`:\n\n```\w+\n(?P<content>.*?)^```"
    r"|(?:^<!-- (?P<marks>[a-z, ]+) -->\n+)?^```console\n(?P<session>.*?)^```",
    re.MULTILINE | re.DOTALL,
)
# A command continues after a backslash or a pipe at the end of its line.
COMMAND = re.compile(r"^\$ (?P<command>(?:.*[\\|]\n)*.*)\n(?P<output>(?:(?!\$ ).*\n)*)", re.MULTILINE)
TIME = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d[\d:.,]*(?:Z|[+-]\d\d:\d\d)?|\b1\d{12}\b|\b\d\d:\d\d:\d\d\b"
KAFKA_ID = r"(?<![\w-])(?=[\w-]*[A-Z])[\w-]{22}(?![\w-])"
JOURNAL_ID = r"\b\d{8}[-T]\d{6}[\w-]*"
VARYING = re.compile(f"{TIME}|{KAFKA_ID}|{JOURNAL_ID}")
NUMBER = re.compile(r"\d[\d.,]*")
CONTROL_SEQUENCE = re.compile(r"\x1b\[[\d;?]*[A-Za-z]")
SEPARATOR = "=== the next example ==="


class Example(NamedTuple):
    """A command, and the output that its page shows from position `start` to `end`."""

    command: str
    output: str
    start: int
    end: int
    figures_vary: bool

    def matches(self, printed: str) -> bool:
        pieces = self._comparable(self.output.replace("...", "\0")).split("\0")
        pattern = "*".join(glob.escape(piece.strip()) for piece in pieces)
        return fnmatchcase(self._comparable(printed), pattern)

    def _comparable(self, text: str) -> str:
        text = VARYING.sub("?", text)
        if self.figures_vary:
            text = NUMBER.sub("?", text)
        return "\n".join(" ".join(line.split()) for line in text.splitlines() if line.strip())


def has_examples(page: str) -> bool:
    return "\n<!-- setup\n" in page


def read_examples(page: str) -> tuple[str, list[Example]]:
    """Return a script for bash and the page's examples. The script prints SEPARATOR before the output of each."""
    script = []
    examples = []
    for part in PART.finditer(page, page.index("<!-- setup\n")):
        if part["setup"] is not None:
            script.append(f"set -e\n{{\n{part['setup']}}} >> setup.log 2>&1\nset +e")
        elif part["file"]:
            script.append(f"printf %s {shlex.quote(part['content'])} > {shlex.quote(part['file'])}")
        else:
            marks = (part["marks"] or "").split(", ")
            for step in COMMAND.finditer(page, *part.span("session")):
                command = _on_terminal(step["command"]) if "terminal" in marks else step["command"]
                # The next example may print the exit code of this one.
                script.append(f"exit_code=$?; echo; echo '{SEPARATOR}'; (exit $exit_code)\n{command}")
                examples.append(Example(step["command"], step["output"], *step.span("output"), "figures vary" in marks))
    return "\n".join([*script, "exit 0\n"]), examples


def split_outputs(printed: str) -> list[str]:
    """Return the output of each example that has run, as it remains on a screen."""
    lines = CONTROL_SEQUENCE.sub("", printed).replace("\r\n", "\n").split("\n")
    screen = "\n".join(line.rpartition("\r")[2] for line in lines)
    return screen.split(f"\n{SEPARATOR}\n")[1:]


def with_outputs(page: str, outputs: dict[Example, str]) -> str:
    """Return the page with other outputs for some of its examples."""
    for example in sorted(outputs, key=lambda example: -example.start):
        lines = [f"{line.rstrip()}\n" for line in outputs[example].splitlines()]
        page = page[: example.start] + "".join(lines) + page[example.end :]
    return page


def _on_terminal(command: str) -> str:
    line = shlex.quote(f"stty cols 100 rows 40; {command}")
    return f"CI=true TERM=xterm SHELL=bash script --quiet --return --command {line} /dev/null < /dev/null"
