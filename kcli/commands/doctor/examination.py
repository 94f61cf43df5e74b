"""kcli doctor: take a snapshot of the cluster, run the checks on it, and offer the fixes."""

import time
from collections.abc import Sequence
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.command_line import options, suggestions
from kcli.commands.doctor import fixes
from kcli.doctor import plan, render
from kcli.doctor.model import NOTE, EarlierSnapshots, Snapshot
from kcli.doctor.plan import capacity
from kcli.doctor.snapshot import take_snapshot
from kcli.errors import UsageError
from kcli.printing import terminal_columns
from kcli.report import Report
from kcli.text import spelling
from kcli.waits import Wait

PROBLEMS_FOUND = 2  # the exit code


class DoctorRequest(NamedTuple):
    checks: Sequence[str]
    skip: Sequence[str]
    listing: bool
    interval: int | None
    fix: bool
    dry_run: bool
    yes: bool


def examine_cluster(connection: Connection, request: DoctorRequest) -> Report:
    _check_names((*request.checks, *request.skip))
    requested = request.checks or (plan.CHECKS if request.listing else plan.DEFAULT_CHECKS)
    chosen = [name for name in plan.CHECKS if name in requested and name not in request.skip]
    if request.listing:
        about = {name: plan.CHECKS[name].about for name in chosen}
        return Report(
            render.listing(about, terminal_columns()), [{"check": name, "about": text} for name, text in about.items()]
        )
    # The findings show the commands that --fix would run.
    runs_fixes = request.fix and not request.dry_run
    if runs_fixes and not request.yes:
        fixes.require_terminal()
    snapshot = _take_snapshot(connection, chosen, request.interval, is_view=not runs_fixes)
    cluster_options = render.working_options(suggestions.cluster_options(), snapshot)
    advice_options = suggestions.without_implied(cluster_options)
    findings = plan.run_checks(snapshot, chosen, request.checks)
    successes = fixes.run_fixes(findings, advice_options, yes=request.yes) if runs_fixes else []
    if successes:
        snapshot = _take_snapshot(connection, chosen, None, is_view=False)
        findings = plan.run_checks(snapshot, chosen, request.checks)
    affected_checks = plan.checks_affected(snapshot, chosen)
    has_problems = any(finding.severity != NOTE for finding in findings)
    return Report(
        render.text(findings, snapshot, chosen, advice_options, terminal_columns()),
        render.data(findings, snapshot, chosen, affected_checks, cluster_options),
        render.unknown(snapshot),
        failed=not all(successes) and any(finding.fixable for finding in findings),
        exit_code=PROBLEMS_FOUND if has_problems else 0,
    )


def _take_snapshot(connection: Connection, checks: Sequence[str], interval: int | None, *, is_view: bool) -> Snapshot:
    """Take a snapshot of the cluster. With an interval, take two and return the second, compared with the first."""
    connect = options.admin_factory()
    parts = plan.parts_needed(checks)
    snapshot = take_snapshot(connect, connection, parts, is_view=is_view)
    if interval is None:
        return snapshot
    with Wait(f"{interval} s to pass between two snapshots"):
        time.sleep(interval)
    earlier = EarlierSnapshots(snapshot, snapshot, capacity.measure_disk_space(snapshot))
    return take_snapshot(connect, connection, parts, earlier, is_view=is_view)


def _check_names(names: Sequence[str]) -> None:
    for name in names:
        if name not in plan.CHECKS:
            advice = spelling.did_you_mean(name, plan.CHECKS) or "See: kcli doctor --list"
            raise UsageError(f"Unknown check '{name}'.", advice)
