"""Cordon what a plan drains, so that no new partition is placed there, and remove that cordon when the drain ends."""

import contextlib
from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

from kcli.brokers.cordons import cordoned_log_dirs
from kcli.brokers.offered import NOT_OFFERED
from kcli.brokers.plan.features import METADATA_VERSION
from kcli.client.admin import Admin
from kcli.client.model import ConfigChange, ConfigResource, TopicPartition
from kcli.client.model.moves import ALL_LOG_DIRS, CORDONED_LOG_DIRS, Cordons, RecordedReassignment
from kcli.command_line.unknown import without_java_object
from kcli.errors import BrokerError, Failure, Unreachable, few_of
from kcli.polling import Polling
from kcli.printing import print_message
from kcli.reassignments import fencing, queries

# This is metadata.version 4.3-IV0.
FIRST_LEVEL_WITH_CORDONS = 30
# Apache Kafka confirms a cordon change before the broker has applied it and reported it to the controller.
LIFT_TIMEOUT_S = 5.0
LIFT_POLL_S = 0.05


class CordonChange(NamedTuple):
    """The cordoned directories of a broker before and after a change."""

    broker: int
    before: tuple[str, ...]
    after: tuple[str, ...]

    @property
    def name(self) -> str:
        """The broker or directories that are cordoned or released, as a phrase for messages."""
        paths = sorted({*self.before} ^ {*self.after})
        is_whole = ALL_LOG_DIRS in paths or not paths
        return f"broker {self.broker}" if is_whole else f"{few_of(paths)} on broker {self.broker}"


def place_arguments(places: Cordons) -> list[str]:
    """Format brokers and log directories as the BROKER[:DIRECTORY] arguments of `kcli reassign drain`."""
    return [
        str(broker) if path == ALL_LOG_DIRS else f"{broker}:{path}"
        for broker in sorted(places)
        for path in places[broker]
    ]


def _has_cordons(admin: Admin) -> bool:
    try:
        levels = {feature.name: feature.level for feature in admin.describe_features().features}
    except BrokerError as error:
        if error.code not in NOT_OFFERED:
            raise
        return False
    return levels.get(METADATA_VERSION, 0) >= FIRST_LEVEL_WITH_CORDONS


def _live_brokers(admin: Admin, brokers: Collection[int]) -> list[int]:
    """Return the live brokers among `brokers`, since only a broker itself can change its cordons."""
    return sorted(broker.id for broker in admin.describe_cluster().brokers if broker.id in brokers)


def brokers_to_configure(admin: Admin, brokers: Collection[int]) -> list[int]:
    """Return those of these brokers that have to respond for their cordons to change."""
    return _live_brokers(admin, brokers) if brokers and _has_cordons(admin) else []


def additions(admin: Admin, requested: Cordons) -> list[CordonChange]:
    """The changes that add these cordons to those of the live brokers; none if the cluster is too old for cordons."""
    brokers = brokers_to_configure(admin, requested)
    current = cordoned_log_dirs(admin, brokers) if brokers else {}
    changes = []
    for broker in brokers:
        before = current.get(broker, ())
        paths = requested[broker]
        after = (ALL_LOG_DIRS,) if ALL_LOG_DIRS in (*before, *paths) else tuple(dict.fromkeys((*before, *paths)))
        if after != before:
            changes.append(CordonChange(broker, before, after))
    return changes


def is_drain_ended(admin: Admin, entry: RecordedReassignment) -> bool:
    """Whether a stopped drain has lost the cordon that it had set, as after `drain --end` on another machine."""
    return entry.stop_requested and any(
        change.broker in entry.previous_cordons for change in additions(admin, entry.cordons)
    )


def restorations(admin: Admin, previous: Cordons) -> list[CordonChange]:
    """Return the changes that reset each live broker's cordoned log directories to those in `previous`."""
    brokers = _live_brokers(admin, previous) if previous else []
    current = cordoned_log_dirs(admin, brokers) if brokers else {}
    return [
        CordonChange(broker, current.get(broker, ()), previous[broker])
        for broker in brokers
        if current.get(broker) != previous[broker]
    ]


def removals(admin: Admin, places: Cordons, previous: Cordons) -> list[CordonChange]:
    """Return the changes that uncordon these brokers or log directories. Raises Failure if a broker is down.

    previous  the cordons that each broker had before a drain cordoned it, which are kept
    """
    brokers = _live_brokers(admin, places) if _has_cordons(admin) else []
    if dead := previous.keys() - {*brokers}:
        raise Failure(f"Cannot remove the cordon: broker {min(dead)} is not alive", "Start it, and repeat the command.")
    changes = []
    for broker, before in sorted(cordoned_log_dirs(admin, brokers).items()) if brokers else ():
        is_whole = ALL_LOG_DIRS in places[broker]
        after = previous.get(broker, ()) if is_whole else tuple(path for path in before if path not in places[broker])
        if after != before:
            changes.append(CordonChange(broker, before, after))
    return changes


def add_cordons(admin: Admin, changes: Iterable[CordonChange]) -> Cordons:
    """Apply cordon changes, and return the previous cordons of the brokers that may have accepted them.

    A drain also works without cordons, so a failure only prints a warning.
    """
    previous = {}
    for change in changes:
        try:
            _set_cordons(admin, change)
        except (BrokerError, Unreachable) as failure:
            state = "may not be" if queries.is_transient(failure) else "is not"
            reason = without_java_object(failure.message)
            print_message(f"Warning: broker {change.broker} {state} cordoned and may receive new partitions: {reason}")
            if not queries.is_transient(failure):
                continue
        else:
            print_message(f"Cordoned {change.name}; 'drain --end' or a rollback removes the cordon.")
        previous[change.broker] = change.before
    return previous


def restore_cordons(admin: Admin, changes: Iterable[CordonChange]) -> list[str]:
    """Restore previous cordons, and return a message for each cordon that may remain.

    Moves to other brokers do not depend on this.
    """
    failures = []
    for change in changes:
        try:
            _lift(admin, change)
        except (BrokerError, Unreachable) as failure:
            failures.append(f"The cordon of {change.name} may still be set: {without_java_object(failure.message)}")
        else:
            print_message(f"Removed the cordon of {change.name}.")
    return failures


@contextlib.contextmanager
def without_cordons(admin: Admin, directories: Collection[tuple[int, str]]) -> Iterator[None]:
    """Lift the cordons of these (broker, path) directories for the duration of a `with` block."""
    with contextlib.ExitStack() as restoring:
        for broker, before in cordoned_log_dirs(admin, sorted({broker for broker, _ in directories})).items():
            after = tuple(path for path in before if path != ALL_LOG_DIRS and (broker, path) not in directories)
            if after != before:
                restoring.callback(_set_cordons, admin, CordonChange(broker, after, before))
                _lift(admin, CordonChange(broker, before, after))
        yield


def _lift(admin: Admin, change: CordonChange) -> None:
    _set_cordons(admin, change)
    Polling(LIFT_TIMEOUT_S, LIFT_POLL_S).until(lambda: not _is_still_cordoned(admin, change))


def _is_still_cordoned(admin: Admin, change: CordonChange) -> bool:
    directories = queries.describe_log_dirs(admin, [change.broker])[change.broker] or ()
    return ALL_LOG_DIRS not in change.after and any(
        directory.is_cordoned and directory.path not in change.after for directory in directories
    )


def reassign_after_lift(
    admin: Admin, targets: fencing.CheckedTargets, partitions: Iterable[TopicPartition] | None = None
) -> dict[TopicPartition, BrokerError | None]:
    """Submit reassignments just after log directories were uncordoned, retrying while the controller sees a cordon."""
    responses = dict(fencing.reassign(admin, targets, partitions))
    polling = Polling(LIFT_TIMEOUT_S, LIFT_POLL_S)
    while not polling.has_timed_out():
        early = [partition for partition, error in responses.items() if error and "cordoned" in error.message]
        if not early:
            break
        polling.pause()
        responses |= fencing.reassign(admin, targets, early)
    return responses


def _set_cordons(admin: Admin, change: CordonChange) -> None:
    config = ConfigChange(CORDONED_LOG_DIRS, ",".join(change.after) or None, "set" if change.after else "delete")
    changes = {ConfigResource("broker", str(change.broker)): [config]}
    try:
        queries.change_configs(admin, changes)
    except (BrokerError, Unreachable) as failure:
        if not queries.is_transient(failure):
            raise
        queries.change_configs(admin, changes)  # the request is idempotent, so it can be repeated
