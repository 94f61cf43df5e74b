"""Reports of commands that do something on several hosts."""

from collections.abc import Mapping
from typing import Any

from kcli.errors import Failure
from kcli.hosts import render
from kcli.hosts.ssh import parallel
from kcli.report import Report


def report_results(results: Mapping[str, Any], success: str) -> Report:
    """Build a report with a line per host: the `success` message, or the error if the host's result is a Failure."""
    _, failures = parallel.split_failures(results)
    return Report(
        render.results({name: success for name in results if name not in failures}),
        {"hosts": [{"name": name, "error": failures[name].message if name in failures else None} for name in results]},
        failure_lines(failures),
    )


def failure_lines(failures: Mapping[str, Failure]) -> tuple[str, ...]:
    """A line for each host that failed."""
    return tuple(f"{name}: {'. '.join(failure.lines)}" for name, failure in failures.items())
