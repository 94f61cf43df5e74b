"""kcli perf merge: one result for runs that several machines made at the same time."""

import sys

import click
import orjson

from kcli.command_line import options
from kcli.command_line.option_types import FILE
from kcli.commands.perf import merging
from kcli.commands.perf.stored_results import STDIN, load_results
from kcli.errors import Failure, UsageError
from kcli.report import Report
from kcli.text.units import count_of

EXAMPLES = """
    kcli perf merge host1.json host2.json > all.json
    kcli perf plot all.json
"""


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("files", type=FILE, metavar="FILE...", nargs=-1)
@options.output
def merge(files: tuple[str, ...]) -> Report:
    """Merge concurrent runs from several machines into one JSON result.

    The files are results of producer-perf-test or consumer-perf-test, which may be concatenated. Without a file, or
    for -, it reads standard input. The machines' clocks must be synchronized. It exits with 1 if a worker
    has left no result.
    """
    paths = files or (() if sys.stdin.isatty() else (STDIN,))  # noqa: TID251
    stored = [*map(load_results, paths)]
    runs = [run for file in stored for run in file.results]
    if len(runs) + sum(file.missing for file in stored) < 2:
        raise UsageError("Specify at least two results, in files or on standard input.")
    if not runs:
        raise Failure("No worker has finished its result.", "See the workers' standard error.")
    unfinished = [f"{count_of(file.missing, 'worker')} of {file.source}" for file in stored if file.missing]
    result = merging.merge_runs(runs, unfinished)
    text = orjson.dumps(result, option=orjson.OPT_INDENT_2 | orjson.OPT_APPEND_NEWLINE).decode()
    return Report(text, result, failed=bool(unfinished), advice=merging.summary(result))
