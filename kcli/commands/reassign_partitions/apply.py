"""kcli reassign apply: execute a plan, some partitions at a time."""

import os

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.option_types import FILE
from kcli.commands.reassign_partitions.plan_files import read_plan
from kcli.reassignments.journal import JOURNAL
from kcli.reassignments.rules.entries import plan_of
from kcli.reassignments.runs.apply_options import ApplyOptions, Task
from kcli.reassignments.runs.applying import apply_plan
from kcli.reassignments.runs.options import with_apply_options
from kcli.report import Report

EXAMPLES = """
    kcli reassign drain 3 --plan-file plan.json
    kcli reassign apply plan.json --throttle 50MB
    kcli reassign apply plan.json --throttle auto --moves-per-broker 2
    kcli reassign apply plan.json --batch-size 10 --max-moving-bytes 20GB
    kcli reassign rollback
"""


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("file", type=FILE, metavar="PLAN")
@options.dry_run
@options.yes
@with_apply_options
@options.connection
@options.output
def apply(admin: Admin, file: str, apply_options: ApplyOptions, dry_run: bool, yes: bool) -> Report:
    """Execute a plan in batches and wait for it to complete.

    PLAN is a file from --plan-file, any file that --reassignment-json-file accepts, or an id from 'kcli reassign
    history'. After an interruption, reassignments in progress continue with their throttle. Repeat the command to
    resume with the same limits, or cancel them with 'stop'.
    """
    entry = None if os.path.exists(file) else JOURNAL.get(file)
    plan = read_plan(file) if entry is None else plan_of(entry)
    task = Task(("apply", file), title=f"Apply {file}", yes=yes, dry_run=dry_run)
    return apply_plan(admin, plan, apply_options.inheriting(entry), task)
