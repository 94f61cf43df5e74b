"""Compares what two runs of a line have shown and changed. A version may show more, and may reword its messages."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from tests.campaigns.interrupted_changes.site import CRASHED
from tests.campaigns.last_release.differences import (
    CHANGES,
    CRASH,
    EXIT_CODE,
    FIGURES,
    NOTHING,
    OUTPUT,
    PROMPTS,
    Difference,
)
from tests.campaigns.last_release.versions import Line

PROMPT = re.compile(r"(?m)^.*(?:\[y/N\]|\(y/n\)|name of the context:)")
NUMBER = r"(?<![\w.])-?\d+(?:,\d{3})*(?:\.\d+)?"
# What differs between two runs in any case, and what takes its place.
VARYING = {
    r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d[\d:.+]*Z?|\d\d:\d\d:\d\d[\d.]*": "TIME",
    r"\[TIME,\d{3}\]": "[TIME]",  # Log4j puts a comma before the milliseconds
    r"\b\d{8}-\d{6}[\w-]*|\b1\d{9}(\d{3})?(\.\d+)?\b": "TIME",
    r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b": "ID",
    r"\b((?:console|perf|test)-[a-z-]+)[\d-]+": r"\1ID",
    r'"kcli": "[\d.]+"': '"kcli": "VERSION"',
    r"127\.0\.0\.1:\d+": "ADDRESS",
    r"/\S*/kcli-last-release-\w+/\w+": "DIRECTORY",
    rf"{NUMBER} ?(ms|s|seconds?)\b": "# s",
    r" +# s +": " # s ",  # a table pads a time to the width of its column
    r"# s ago +\t": "# s ago\t",
    r"(?m)^(__\w+ +\d+ +\d+) .* last \d+m": r"\1 RATES",  # those of a young topic change with each second
    r"\bproducer_id=\d+": "producer_id=ID",  # each broker has its own block of them
    r"""(?i)((?:seconds|ms|timestamp|time)\w*": )-?[\d.]+""": r"\1#",
}
BENCHMARK = re.compile(r"kcli (perf|\S+-perf-test|e2e-latency)\b")
# In a benchmark, every other number is a time or a rate.
MEASUREMENT = re.compile(rf'(?<!records": )(?>{NUMBER})(?! records(?!/))( [kKMG]?B\b)?')


class Outcome(NamedTuple):
    """What a run has done.

    output   all that a terminal shows; in a pipe, the standard output
    errors   in a pipe, the standard error
    changes  the requests that change the cluster, with a row for each item
    """

    code: int
    output: str
    errors: str
    changes: set[str]


def compare(line: Line, old: Outcome, new: Outcome) -> Iterator[Difference]:
    old, new = (_without_varying_parts(line, outcome) for outcome in (old, new))
    if new.code == CRASHED:
        yield Difference(CRASH, line, _ending(old), _ending(new))
    elif old.code != new.code:
        # Everything else follows from this, except for the changes.
        yield Difference(EXIT_CODE, line, _ending(old), _ending(new))
    else:
        yield from _compare_texts(line, old, new)
    if old.changes != new.changes:
        yield Difference(CHANGES, line, listed(old.changes - new.changes), listed(new.changes - old.changes))


def _compare_texts(line: Line, old: Outcome, new: Outcome) -> Iterator[Difference]:
    old_prompts, new_prompts = (PROMPT.findall(outcome.output + outcome.errors) for outcome in (old, new))
    if old_prompts != new_prompts:
        yield Difference(PROMPTS, line, listed(old_prompts), listed(new_prompts))
    # Scripts parse the standard output, so none of its lines may change.
    if not line.is_terminal and (lost := {*_rows(old.output)} - {*_rows(new.output)}):
        yield Difference(OUTPUT, line, listed(lost), listed({*_rows(new.output)} - {*_rows(old.output)}))
    old_rows = _rows(old.output if line.is_terminal else old.errors)
    new_rows = _rows(new.output + new.errors)
    if lost := {
        row for row in old_rows if _figures(row) and not any(_shows_figures_of(row, other) for other in new_rows)
    }:
        yield Difference(FIGURES, line, listed(lost), listed({*new_rows} - {*old_rows}))


def masked(text: str) -> str:
    for pattern, replacement in VARYING.items():
        text = re.sub(pattern, replacement, text)
    return text


def _without_varying_parts(line: Line, outcome: Outcome) -> Outcome:
    output, errors = masked(outcome.output), masked(outcome.errors)
    if BENCHMARK.match(str(line)):
        output, errors = (re.sub(" +", " ", MEASUREMENT.sub("#", text)) for text in (output, errors))
    return Outcome(outcome.code, output, errors, {*map(masked, outcome.changes)})


def _rows(text: str) -> list[str]:
    """Split a text into lines. In JSON, a line gets a comma when a field is added after it."""
    return [row.rstrip().removesuffix(",") for row in text.splitlines() if row.strip()]


def _figures(row: str) -> list[str]:
    return re.findall(rf"{NUMBER}|#", row)


def _shows_figures_of(old_row: str, new_row: str) -> bool:
    """Whether a row has all figures of an old one in their order, and one of its words as a label."""
    new_figures = iter(_figures(new_row))
    old_words, new_words = ({*re.findall("[a-z]{2,}", row.lower())} for row in (old_row, new_row))
    return all(figure in new_figures for figure in _figures(old_row)) and bool(old_words & new_words or not old_words)


def _ending(outcome: Outcome) -> str:
    return f"{outcome.code}: {' | '.join(_rows(outcome.errors or outcome.output)[-2:])}"


def listed(rows) -> str:
    return " | ".join(sorted(" ".join(row.split()) for row in rows)) or NOTHING
