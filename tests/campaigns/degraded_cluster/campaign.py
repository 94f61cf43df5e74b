"""Runs command lines in each form (script, terminal, JSON) with each account, and reports rule violations."""

import logging
import multiprocessing
import re
import tempfile
import traceback
from pathlib import Path

from tests.campaigns.degraded_cluster import lines, permissions, rules
from tests.campaigns.degraded_cluster.runs import JSON, SCRIPT, TYPED, Stage
from tests.campaigns.interrupted_changes.campaign import Tally, import_commands
from tests.campaigns.interrupted_changes.clock import CLOCK

REPORTED_LINES = 30
_stage = None  # of this worker process


def play_all(chosen, jobs):
    """Run each command line, and yield its Tally.

    `chosen` pairs each line with a regex for the accounts to try, or with None for only the super user.
    """
    import_commands()
    logging.getLogger().addHandler(logging.NullHandler())  # for the nodes
    with tempfile.TemporaryDirectory() as directory, multiprocessing.get_context("fork").Pool(jobs) as pool:
        yield from pool.imap_unordered(_play_safely, [(line, accounts, directory) for line, accounts in chosen])


def _play_safely(arguments):
    global _stage
    line, accounts, directory = arguments
    try:
        if _stage is None:
            CLOCK.detach()
            _stage = Stage(Path(tempfile.mkdtemp(dir=directory)))
        return _play(_stage, line, accounts)
    except Exception:
        return Tally(line.text, 0, [traceback.format_exc()])


def _play(stage, line, accounts):
    is_view = line in lines.VIEWS
    # A command that reads a file cannot prompt.
    first_form = SCRIPT if " < " in line.text else TYPED
    first_truth = stage.truth(line, first_form)
    if violations := [*rules.violations_of_truth(line, first_truth, is_view=is_view)]:
        return Tally(line.text, 1, [_report(f"{first_form}, by a super user", first_truth, violations)])
    if accounts is None:
        return Tally(line.text, 1, [])
    violations_of = rules.violations_of_view if is_view else rules.violations_of_change
    runs = 1
    reports = []
    for form, truth in _truths(stage, line, {first_form: first_truth}, is_view=is_view).items():
        if not is_view and (truth.code != 0 or not truth.changes):
            reports.append(_report(f"{form}, by a super user", truth, ["the change fails"]))
            continue
        restricted = permissions.restricted_accounts(truth.used, permissions.parse(line.needs))
        for account in (permissions.UNRESTRICTED, *restricted):
            if re.search(accounts, account.description):
                run = stage.run(line, form, account)
                runs += 1
                if violations := [*violations_of(line, form, account, run, truth)]:
                    reports.append(_report(f"{form}, {account.description}", run, violations))
    return Tally(line.text, runs, reports)


def _truths(stage, line, known_truths, *, is_view):
    """Return the super user's run in each form that the other accounts try.

    The terminal form is skipped if its output equals the script form's, unless the line loses records.
    """
    truths = {SCRIPT: known_truths.get(SCRIPT) or stage.truth(line, SCRIPT)}
    typed = known_truths.get(TYPED)
    if typed and (typed.output != truths[SCRIPT].output or line.is_lossy or rules.loses_records(typed)):
        truths[TYPED] = typed
    if is_view and (as_json := stage.truth(line, JSON)).document is not None:
        truths[JSON] = as_json
    return truths


def _report(title, run, violations):
    output = run.output.splitlines()[:REPORTED_LINES]
    return "\n".join([title, *violations, f"exit code {run.code}:", *(f"| {line}" for line in output)])
