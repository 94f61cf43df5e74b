"""A simulated operator who runs reassignments round by round, on a machine with a separate journal.

The tests own the clock, so several operators can take turns, and a run can be killed between any two requests.
"""

import contextlib
import io
import os
from unittest import mock

import click

from kcli.commands.reassign_partitions.rollback import plan_rollback
from kcli.commands.reassign_partitions.unthrottle import unthrottle_leftovers
from kcli.errors import Failure
from kcli.reassignments import journal
from kcli.reassignments.queries import log_dir_moves_in_progress
from kcli.reassignments.runs import stopping
from kcli.reassignments.runs.apply_options import ApplyOptions, Task
from kcli.reassignments.runs.applying import Job
from kcli.reassignments.runs.preparation import prepare
from kcli.reassignments.runs.stop_requests import Stopped

DEFAULTS = ApplyOptions()


class Operator:
    """Runs reassignments step by step. `output` has the stderr lines, and `report` the result of the last ended run."""

    def __init__(self, admin, home):
        self.admin = admin
        self.home = home
        self.output = []
        self.report = None
        self.job = None
        self.run = None

    @contextlib.contextmanager
    def machine(self):
        stderr = io.StringIO()
        with (
            mock.patch.dict(os.environ, XDG_STATE_HOME=str(self.home)),
            click.Context(click.Command("reassign")),
            contextlib.redirect_stderr(stderr),
        ):
            try:
                yield
            finally:
                self.output += stderr.getvalue().splitlines()

    def apply(self, plan, options=DEFAULTS, task=None, write_rates=None):
        """Begin a reassignment run. Raises Failure if the plan is rejected."""
        self.report = None
        with self.machine():
            self.job = Job(
                self.admin, prepare(self.admin, plan, options, task or Task()).with_write_rates(write_rates or {})
            )
            self.run = self.job.run

    def roll_back(self, options=DEFAULTS, write_rates=None):
        with self.machine():
            plan, task = plan_rollback(self.admin.cluster_id(), None)
        self.apply(plan, options, task, write_rates)

    def stop(self):
        """Begin `kcli reassign stop`. Its report is the throttles that it has restored."""
        with self.machine():
            moves = self.admin.list_partition_reassignments()
            self.job = stopping.begin_stop(self.admin, moves, log_dir_moves_in_progress(self.admin))
            self.run = self.job.run

    def step(self, now_ms):
        """Run one round, if a run is in progress. Return True if no run is in progress afterwards."""
        if self.run is not None:
            with self.machine():
                try:
                    if self.run.step(now_ms):
                        self._end(None)
                except Failure as failure:
                    self.output.append(failure.message)
                    self._end(failure)
                except Stopped as stopped:
                    self._end(stopped)
        return self.run is None

    def interrupt(self):
        with self.machine():
            self._end(Stopped(130))

    def kill(self):
        if isinstance(self.job, Job) and self.job.entry:
            with self.machine():
                self.job.entry.close()
        self.job = self.run = None

    def entries(self):
        with self.machine():
            return journal.recent_entries(self.admin.cluster_id())

    def clear_leftovers(self):
        with self.machine():
            return unthrottle_leftovers(self.admin, dry_run=False)

    def _end(self, cause):
        job = self.job
        self.job = self.run = None
        self.report = job.record_outcomes() if isinstance(job, stopping.Stop) else job.end(cause)
