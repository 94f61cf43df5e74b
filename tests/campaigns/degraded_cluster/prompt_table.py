"""The table of prompts in the manual is true: python -m tests.campaigns.degraded_cluster.prompt_table.

Each example that the simulation supports runs for each caller; as a Kafka script, only if it is in Kafka's syntax. It
must prompt exactly those that its row names, and treat the others as the row says.
"""

import logging
import os
import re
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from tests.campaigns.interrupted_changes.clock import CLOCK

CLOCK.install()

from kcli.command_line.callers import Caller  # noqa: E402
from kcli.command_line.kafka_scripts import TOOLS  # noqa: E402
from tests.campaigns.degraded_cluster.lines import SET_RETENTION, SLOW_MOVE, Line  # noqa: E402
from tests.campaigns.degraded_cluster.runs import SCRIPT, SCRIPT_ON_TERMINAL, TYPED, Run, Stage  # noqa: E402
from tests.campaigns.interrupted_changes.campaign import import_commands  # noqa: E402
from tests.campaigns.interrupted_changes.runs import PROMPT  # noqa: E402
from tests.support.listed_prompts import listed_prompts  # noqa: E402

BEFORE = {
    "undo": (SET_RETENTION,),
    "reassign stop": (SLOW_MOVE,),
    "reassign drain 1 --end --execute": ("reassign drain 1 --yes",),
    "copy users --to-topic bystander": ("copy users --to-topic bystander --key u7",),
}
# These need what the simulation lacks: gigabytes, a lost ISR, processes, real time or SSH. Their declarations are
# compared with the table in test_declared_prompts.py.
NOT_SIMULATED = ("sql", "leader-election unclean", "cluster", "perf max", "hosts")
# What a row says in its first column.
EXCEPTIONS = {("reassign drain 1 --end --execute", Caller.NO_TERMINAL): "need `--yes`"}


def runs_of(stage: Stage, example: str) -> Iterator[tuple[Caller, Run]]:
    def run(text: str, form: str) -> Run:
        return stage.truth(Line(text, before=BEFORE.get(example, ())), form)

    tool, _, arguments = example.partition(" ")
    yield Caller.NO_TERMINAL, run(example, SCRIPT)
    if tool in TOOLS and arguments.startswith("--"):
        yield Caller.KAFKA_SCRIPT, run(f"kafka-{tool}.sh {arguments}", TYPED)
    yield Caller.SCRIPT, run(f"{example} > captured.txt", SCRIPT_ON_TERMINAL)
    yield Caller.PERSON, run(example, SCRIPT_ON_TERMINAL)
    yield Caller.PERSON, run(example, TYPED)
    if not example.endswith("--fix"):  # it prints only text
        yield Caller.JSON_SCRIPT, run(f"{example} --json", SCRIPT_ON_TERMINAL)
        yield Caller.PERSON, run(f"{example} --json", TYPED)


def treatment(run: Run) -> str:
    if PROMPT in run.steps:
        return "asked"
    if run.changes:
        return "proceed"
    option = re.search(r"--yes|--force", run.output)
    return f"need `{option[0]}`" if run.code and option else f"nothing happens: {run.output}"


def main() -> int:
    for name in [name for name in os.environ if name.startswith("KCLI_")]:
        del os.environ[name]
    import_commands()
    logging.getLogger().addHandler(logging.NullHandler())  # for the nodes
    rows = [row for row in listed_prompts() if not row.example.startswith(NOT_SIMULATED)]
    wrong = 0
    with tempfile.TemporaryDirectory() as directory:
        stage = Stage(Path(directory))
        for _, example, lowest_prompted, others in rows:
            for caller, run in runs_of(stage, example):
                expected = "asked" if caller >= lowest_prompted else EXCEPTIONS.get((example, caller), others)
                if treatment(run) != expected:
                    wrong += 1
                    sys.stdout.write(f"kcli {example}, for {caller.name}: {treatment(run)}, not {expected}\n")
    sys.stdout.write(f"{len(rows)} rows, {wrong} wrong\n")
    return 1 if wrong or not rows else 0


if __name__ == "__main__":
    sys.exit(main())
