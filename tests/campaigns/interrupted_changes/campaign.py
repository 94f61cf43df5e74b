"""Runs the cases of each scenario, and reports those that violate a rule."""

import gc
import importlib
import logging
import multiprocessing
import pkgutil
import re
import tempfile
import traceback
from pathlib import Path
from random import Random
from typing import NamedTuple

import kcli
import kcli_protocol
import kcli_server.handlers
from tests.campaigns.interrupted_changes.clock import CLOCK
from tests.campaigns.interrupted_changes.rules import Judge
from tests.campaigns.interrupted_changes.runs import (
    AFTER_END,
    AT_PROMPTS,
    AT_REQUESTS,
    BEFORE_START,
    NEW_RECORD,
    ONLY_AT_CHANGES,
    PROMPT,
    REPLACED_TOPIC,
    Case,
    Stage,
)

# These load large libraries, and no command of a scenario needs them. Each megabyte makes every fork slower.
NOT_IMPORTED = re.compile(
    r"__main__|sql|hosts|monitor|pytest|perf|protobuf|avro|line_editor|metadata_shell|jmx|metrics_listener|consumer\.|certificate|numpy|kerberos|testing"
)
LIBRARIES = ("jsonschema", "yaml", "orjson", "tabulate")


class Tally(NamedTuple):
    line: str
    runs: int
    reports: list[str]


def import_commands():
    """Import all modules up front, so that each command, run in a fork of this process, need not import them again."""
    for package in (kcli, kcli_protocol, kcli_server.handlers):
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            if not NOT_IMPORTED.search(module.name):
                importlib.import_module(module.name)
    for name in LIBRARIES:
        importlib.import_module(name)
    gc.freeze()


def play_all(scenarios, jobs, sample, seed, interferences=AT_REQUESTS):
    """Yield a Tally for each scenario. `sample` is the number of cases to run per scenario, or None for all."""
    import_commands()
    logging.getLogger().addHandler(logging.NullHandler())  # for the nodes
    with multiprocessing.get_context("fork").Pool(jobs, maxtasksperchild=1) as pool:
        yield from pool.imap_unordered(
            _play_safely, [(scenario, sample, seed, interferences) for scenario in scenarios]
        )


def _play_safely(arguments):
    CLOCK.detach()
    with tempfile.TemporaryDirectory() as directory:
        try:
            return _play(Stage(arguments[0], Path(directory)), *arguments[1:])
        except Exception:
            return Tally(arguments[0].line, 0, [traceback.format_exc()])


def _play(stage, sample, seed, interferences):
    clean = stage.observe(Case())
    # A command that reads a file cannot prompt.
    typed = clean if " < " in stage.scenario.line else stage.observe(Case(is_typed=True))
    assert clean.result.code == 0, clean.result
    assert clean.facts != stage.start, f"the command changes nothing: {clean.result}"
    assert typed.facts == clean.facts, f"typed at a terminal, it has another result: {typed.result}"
    kinds = [kind for kind in interferences if stage.allows(kind)]
    cases = [
        Case(kind, position)
        for position, point in enumerate(clean.points)
        for kind in kinds
        if point.is_change or kind not in ONLY_AT_CHANGES
    ]
    cases += [
        Case(kind, position, is_typed=True)
        for position, point in enumerate(typed.points)
        for kind in kinds
        if point.name == PROMPT and kind in AT_PROMPTS
    ]
    if stage.scenario.before and REPLACED_TOPIC in kinds:
        cases.append(Case(REPLACED_TOPIC, BEFORE_START))
    if sample is not None:
        cases = Random(f"{seed} {stage.scenario.line}").sample(cases, min(sample, len(cases)))
    colleagues = {case.interference for case in cases if stage.colleague(case.interference)}
    colleague_first = {kind: stage.observe(Case(kind, BEFORE_START)) for kind in colleagues}
    positions = (BEFORE_START, AFTER_END) if any(case.interference == NEW_RECORD for case in cases) else ()
    judge = Judge(stage, clean, colleague_first, [stage.observe(Case(NEW_RECORD, position)) for position in positions])
    reports = []
    for case in cases:
        observed = stage.observe(case)
        if violations := [*judge.violations(case, observed)]:
            reports.append(_report(case, observed, violations))
    return Tally(stage.scenario.line, len(cases), reports)


def _report(case, observed, violations):
    names = [
        f"[{point.name}]" if position == case.position else point.name for position, point in enumerate(observed.points)
    ]
    lines = [f"{case.interference}, at {' '.join(names)}", *violations, f"exit code {observed.result.code}:"]
    return "\n".join([*lines, *(f"| {line}" for line in observed.result.output.splitlines())])
