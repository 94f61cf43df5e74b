"""kcli features upgrade, downgrade, disable, history and undo."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import click

from kcli.brokers.plan import features as plan
from kcli.changes import change_history
from kcli.changes.execution import Change, NoPrompt, execute_change
from kcli.changes.journal import ChangeEntry
from kcli.changes.resources import Errors
from kcli.changes.undo import carry_out_undo, plan_undo
from kcli.client.admin import Admin
from kcli.client.model.features import Feature
from kcli.command_line import argparse4j, options
from kcli.command_line.confirmation import Prompt
from kcli.commands.features import render
from kcli.commands.features.levels import JOURNAL, FeatureLevels
from kcli.errors import Failure
from kcli.printing import print_message
from kcli.report import Report


class LevelOptions(NamedTuple):
    """The options of `kcli features upgrade` and `downgrade` that specify the new feature levels."""

    feature: tuple[str, ...]
    metadata: str | None
    release_version: str | None


# The options that upgrade and downgrade share.
_levels = options.together(
    click.option("--feature", metavar="NAME=LEVEL", multiple=True, help="A feature and its target level; repeatable."),
    click.option("--metadata", metavar="X.Y[-IVn]", help="The target metadata.version. Deprecated."),
    click.option(
        "--release-version", metavar="X.Y[-IVn]", help="Set all features to the default levels of this release."
    ),
    options.dry_run,
)


@click.command(cls=argparse4j.Tool, examples="kcli features upgrade --release-version 4.4 --dry-run")
@_levels
@argparse4j.connection
@options.output
@options.gathered(levels=LevelOptions)
def upgrade(admin: Admin, controllers: bool, levels: LevelOptions, dry_run: bool) -> Report:
    """Enable features or upgrade their levels."""
    return _change(admin, "upgrade", "upgrade", _requested_levels("upgrade", levels), dry_run=dry_run)


@click.command(cls=argparse4j.Tool, examples="kcli features downgrade --feature transaction.version=1")
@_levels
@click.option("--unsafe", is_flag=True, help="Proceed even if metadata may be lost.")
@argparse4j.connection
@options.output
@options.gathered(levels=LevelOptions)
def downgrade(admin: Admin, controllers: bool, levels: LevelOptions, dry_run: bool, unsafe: bool) -> Report:
    """Downgrade feature levels."""
    mode = "unsafe" if unsafe else "downgrade"
    return _change(admin, "downgrade", mode, _requested_levels("downgrade", levels), dry_run=dry_run)


@click.command(cls=argparse4j.Tool, examples="kcli features disable --feature share.version")
@click.option("--feature", metavar="NAME", multiple=True, help="The feature; repeatable.")
@click.option("--unsafe", is_flag=True, help="Proceed even if metadata may be lost.")
@options.dry_run
@argparse4j.connection
@options.output
def disable(admin: Admin, controllers: bool, feature: Sequence[str], unsafe: bool, dry_run: bool) -> Report:
    """Disable features."""
    levels = plan.requested_levels("disable", [(name, 0) for name in feature])
    return _change(admin, "disable", "unsafe" if unsafe else "downgrade", levels, dry_run=dry_run)


def _requested_levels(action: str, levels: LevelOptions) -> dict[str, int]:
    """Return the level that the options specify for each feature. Raises Failure."""
    from kcli.server_files import features

    if levels.release_version is not None:
        if levels.metadata is not None or levels.feature:
            raise Failure("Can not specify `release-version` with other feature flags.")
        return plan.requested_levels(
            action, plan.release_levels(features.release_levels(levels.release_version), upgrade=action == "upgrade")
        )
    metadata_levels = []
    if levels.metadata is not None:
        print_message(render.DEPRECATED, on_stdout=True)
        metadata_levels.append((plan.METADATA_VERSION, features.release_levels(levels.metadata)[0].level))
    return plan.requested_levels(action, [*metadata_levels, *map(plan.parse_level, levels.feature)])


def _change(admin: Admin, action: str, mode: str, levels: Mapping[str, int], *, dry_run: bool) -> Report:
    """Update the cluster's feature levels. `mode` is "upgrade", "downgrade" or "unsafe" (downgrade)."""
    resources = FeatureLevels(admin, dict.fromkeys(levels, mode))
    change = Change(resources, resources.read(levels), levels, action)
    errors = resources.update(levels, validate_only=True) if dry_run else execute_change(change, NoPrompt.NO_LOSS)
    advice = _needed_release(levels, resources.features) if any(errors.values()) else None
    return _report(action, change, errors, dry_run=dry_run)._replace(advice=advice)


def _report(action: str, change: Change[str, int], errors: Errors[str], *, dry_run: bool) -> Report:
    feature_errors = {name: errors[name] for name in change.new}
    text = render.outcome(action, change.new, feature_errors, dry_run=dry_run)
    data = render.outcome_data(action, change.new, change.former, feature_errors, changed=not dry_run)
    return Report(text, data, render.failed(feature_errors))


def _needed_release(levels: Mapping[str, int], features: Sequence[Feature]) -> str | None:
    """Return a hint with the Kafka release required for feature levels that the nodes do not support, or None."""
    from kcli.server_files.features import first_release

    highest = {feature.name: feature.highest for feature in features}
    releases = [first_release(name, level) for name, level in levels.items() if level > highest.get(name, 0)]
    release = max(filter(None, releases), default=None)
    return release and f"This requires Apache Kafka {release} or later on all nodes."


def _line(change: ChangeEntry) -> str:
    return f"{change.id}  {change.what}: {render.recorded(change.former, change.new or {})}"


history = change_history.history_command(
    JOURNAL, "List the feature changes made from this machine.", _line, abbreviations=True
)


@change_history.undo_command(JOURNAL, cls=argparse4j.Tool)
@argparse4j.connection
@options.output
def undo(admin: Admin, controllers: bool, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Revert a feature change, by default the most recent one if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), _line)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"steps": []})
    resources = FeatureLevels(admin, {})
    undo_plan = plan_undo(resources, change, dry_run=dry_run)
    reverse = undo_plan.change
    # If a broker already reports the previous level, the journal entry determines the direction.
    current = {name: level for name, level in reverse.former.items() if level != reverse.new[name]}
    resources.modes = plan.reverse_modes(reverse.new, {**(change.new or {}), **current})
    prompt = Prompt([f"  {render.recorded(reverse.former, reverse.new)}"], "Restore these levels?", yes)
    errors = resources.update(reverse.new, validate_only=True) if dry_run else carry_out_undo(undo_plan, prompt)
    steps = dict[str, dict[str, int]]()
    for name, level in reverse.new.items():
        if name in undo_plan.pending or errors[name]:
            steps.setdefault(resources.modes[name], {})[name] = level
    reports = [
        _report(mode, reverse._replace(new=steps[mode]), errors, dry_run=dry_run)
        for mode in sorted(steps, reverse=True)
    ]
    text = "".join(report.text for report in reports) or "The levels are already those before that change.\n"
    failures = tuple(line for report in reports for line in report.failures)
    return Report(text, {"steps": [report.data for report in reports]}, failures)
