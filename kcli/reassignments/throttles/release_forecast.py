"""Predict which throttles a release would change, by playing its decisions on a copy of the configs."""

from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import Claims, ConfigKey, LeftoverThrottles, RecordedReassignment
from kcli.reassignments import live_entry
from kcli.reassignments.throttles import cluster_throttles, throttle_claims
from kcli.reassignments.throttles.throttle_claims import ConfigChanges
from kcli.reassignments.throttles.throttle_configs import parse_list, with_changes


class PendingRelease(NamedTuple):
    """The arguments of a call of `cluster_throttles.release`."""

    claims: Claims
    partitions: Collection[TopicPartition]
    is_late: bool = False

    @classmethod
    def of(cls, entry: RecordedReassignment, *, is_late: bool = True) -> "PendingRelease":
        return cls(entry.claims, {target.topic_partition for target in entry.plan}, is_late)


class Forecast(NamedTuple):
    """Where throttles would change, and where they would stay for a copy. A topic can be in both."""

    changed: LeftoverThrottles = cluster_throttles.NOWHERE
    in_use: LeftoverThrottles = cluster_throttles.NOWHERE


def ended_entries(entries: Iterable[RecordedReassignment]) -> list[RecordedReassignment]:
    """Return the entries with throttles that no running command is going to release."""
    return [entry for entry in entries if entry.claims and not live_entry.is_running(entry.id)]


def forecast(
    admin: Admin,
    releases: Sequence[PendingRelease],
    ending: Collection[TopicPartition],
    earlier_changes: Iterable[ConfigChanges] = (),
) -> Forecast:
    """Return the effect of these releases once the `ending` partitions no longer move. Raises Failure.

    earlier_changes  what the command changes before the releases
    """
    claims = {key: claim for release in reversed(releases) for key, claim in release.claims.items()}
    if not claims:
        return Forecast()
    moves = [move for move in admin.list_partition_reassignments() if move.topic_partition not in ending]
    before, others, _ = cluster_throttles.read_use(admin, moves, throttle_claims.places(claims), ending)
    before = configs = throttle_claims.with_hidden_rates(before, claims)
    for changes in earlier_changes:
        configs = with_changes(configs, changes)
    still_used = set[ConfigKey]()
    for release in releases:
        changes, remaining = throttle_claims.release_claims(
            release.claims, release.partitions, configs, moves=moves, others=others, is_late=release.is_late
        )
        configs = with_changes(configs, changes)
        still_used.update(remaining)
    changed = [key for key in claims.keys() & before.keys() if not _is_same(before[key], configs[key])]
    return Forecast(throttle_claims.places(changed), throttle_claims.places([*filter(configs.get, still_used)]))


def _is_same(value: str | None, other: str | None) -> bool:
    return value == other if None in (value, other) else parse_list(value) == parse_list(other)
