"""Cordon what a plan drains, so that no new partition is placed there, and lift that cordon in a rollback."""

from collections.abc import Collection, Iterable
from typing import NamedTuple

from kcli.brokers.cordons import cordoned_log_dirs
from kcli.brokers.plan.features import METADATA_VERSION
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, SettingChange
from kcli.client.model.moves import ALL_LOG_DIRS, CORDONED_LOG_DIRS, Cordons
from kcli.command_line.progress import print_message
from kcli.errors import Failure, Refused, few_of
from kcli.reassignments import queries

# This is metadata.version 4.3-IV0.
FIRST_LEVEL_WITH_CORDONS = 30


class CordonChange(NamedTuple):
    """The cordoned directories of a broker before and after a change."""

    broker: int
    before: tuple[str, ...]
    after: tuple[str, ...]


def possible_cordons(admin: Admin, requested: Cordons, alive: Collection[int]) -> Cordons:
    """Those of live brokers, if the cluster knows cordons."""
    of_live_brokers = {broker: paths for broker, paths in requested.items() if broker in alive}
    if not of_live_brokers:
        return {}
    try:
        levels = {feature.name: feature.level for feature in admin.describe_features().features}
    except Refused:
        return {}
    return of_live_brokers if levels.get(METADATA_VERSION, 0) >= FIRST_LEVEL_WITH_CORDONS else {}


def additions(admin: Admin, requested: Cordons, alive: Collection[int]) -> list[CordonChange]:
    """The changes that add these cordons to the present ones."""
    possible = possible_cordons(admin, requested, alive)
    current = cordoned_log_dirs(admin, possible) if possible else {}
    changes = []
    for broker, paths in sorted(possible.items()):
        before = current.get(broker, ())
        after = (ALL_LOG_DIRS,) if ALL_LOG_DIRS in (*before, *paths) else tuple(dict.fromkeys((*before, *paths)))
        if after != before:
            changes.append(CordonChange(broker, before, after))
    return changes


def restorations(admin: Admin, former: Cordons) -> list[CordonChange]:
    """The changes that give brokers their former cordons."""
    current = cordoned_log_dirs(admin, former) if former else {}
    return [
        CordonChange(broker, current.get(broker, ()), paths)
        for broker, paths in sorted(former.items())
        if current.get(broker) != paths
    ]


def add_cordons(admin: Admin, changes: Iterable[CordonChange]) -> Cordons:
    """Return the former cordons of the brokers that agreed. A drain also works without, so a refusal only warns."""
    former = {}
    for change in changes:
        try:
            _set_cordons(admin, change)
        except Failure as failure:
            print_message(
                f"Warning: broker {change.broker} is not cordoned, and may get new partitions: {failure.message}"
            )
        else:
            former[change.broker] = change.before
            print_message(f"Cordoned {cordon_name(change.broker, change.after)}; a rollback lifts the cordon.")
    return former


def restore_cordons(admin: Admin, changes: Iterable[CordonChange]) -> None:
    for change in changes:
        _set_cordons(admin, change)
        lifted = [path for path in change.before if path not in change.after]
        print_message(f"Lifted the cordon of {cordon_name(change.broker, lifted)}.")


def cordon_name(broker: int, paths: Collection[str]) -> str:
    return f"broker {broker}" if ALL_LOG_DIRS in paths or not paths else f"{few_of(paths)} on broker {broker}"


def _set_cordons(admin: Admin, change: CordonChange) -> None:
    setting = SettingChange(CORDONED_LOG_DIRS, ",".join(change.after) or None, "set" if change.after else "delete")
    queries.change_settings(admin, {ConfigResource("broker", str(change.broker)): [setting]})
