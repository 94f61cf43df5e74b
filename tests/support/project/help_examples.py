"""The examples of the help pages, as lines that a test can run: small, finite, and without a cluster's address."""

import re
import shlex
from typing import NamedTuple

from kcli.command_line.conventions import ALIASES, NESTED_COMMANDS
from kcli.command_line.declaration import DeclaredCommand
from kcli.command_line.help_page import help_page
from tools.reference import command_contexts

LINE = re.compile(r"""kcli ((?:"[^"]*"|'[^']*'|[^<>|&;#\n])*)(?:< (\S+))?""")
# The monitor's page and terminal have tests of their own, and so have tunnels and the addresses of controllers.
LEFT_OUT = re.compile(r"^monitor(?!.*--once)|--bootstrap-controller|--proxy|--connect-to")
REPLACEMENTS = {
    r" (-b|--bootstrap-server|--context) \S+| --broker-list localhost:9092": "",
    # These end the examples that run for long, or until they are interrupted.
    r" --(interval|report-interval-ms|timeout|start-at) \S+| --follow| --png \S+": "",
    r"--num-records \S+": "--num-records 20",
    r"--warmup-records \S+": "--warmup-records 5",
    r"--warmup-time \S+": "--warmup-time 10ms",
    r"--duration \S+": "--duration 200ms",
    r" --(max-p99|min-rate) \S+| --from-latest": "",
    r"--producers \d+": "--producers 2",
    r"--consumers \d+": "--consumers 2",
    r"^(lag|monitor)\b.*": r"\g<0> --interval 0.01",
    r"^lag.* --watch": r"\g<0> --times 1",
    r"^console-(share-)?consumer .*": r"\g<0> --timeout-ms 1",
    r"^(share-consumer-perf-test|brokers can-stop.* --wait)\b.*": r"\g<0> --timeout 1",
    r"^jmx(?!.*--one-time).*": r"\g<0> --one-time",
    r"^(replica-verification.*) --rounds \d+": r"\1 --once",
    r"^verifiable-.*": r"\g<0> --max-messages 5",
    r"^verifiable-share-consumer.*": r"\g<0> --offset-reset-strategy earliest",
    r" --(p99|end-to-end-p99|max-rate) \S+": "",
    r"^perf max.*": r"\g<0> --p99 10s --max-rate 100 --step-duration 1s --duration 1s",
    r"^perf sweep.*": r"\g<0> --num-records 20",
    # A reset of the cluster would not undo these.
    r"^(cluster unregister|features (downgrade|disable)).*": r"\g<0> --dry-run",
}


class Example(NamedTuple):
    """The words after `kcli`, the command that they select, and the file for standard input."""

    line: str
    name: str
    command: DeclaredCommand
    input_file: str | None

    @property
    def words(self) -> list[str]:
        return shlex.split(self.line)


def connecting_examples() -> list[Example]:
    """Return the examples of all commands that have --context."""
    contexts = dict(command_contexts())
    text = "\n".join(example for context in contexts.values() for example, _ in help_page(context).examples)
    examples = {}
    for line, input_file in LINE.findall(text.replace("\\\n", "")):
        line = line.strip()
        name = _command_name(line.split(), contexts)
        if contexts[name].command.option("--context") and not LEFT_OUT.search(line):
            for pattern, replacement in REPLACEMENTS.items():
                line = re.sub(pattern, replacement, line)
            examples[line] = Example(line, name, contexts[name].command, input_file or None)
    return [*examples.values()]


def _command_name(words, contexts) -> str:
    name = ALIASES.get(words[0], words[0])
    second = "".join(words[1:2])
    subcommand = f"{name} {contexts[name].command.spellings.aliases.get(second, second)}"
    return NESTED_COMMANDS.get(name, {}).get(second) or (subcommand if subcommand in contexts else name)
