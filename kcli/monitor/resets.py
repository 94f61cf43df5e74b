"""Distinguishes offset resets from consumption, so that a jump is not mistaken for progress. Does no I/O.

Brokers do not report why a committed offset has changed. Some consumers commit without being members of their group, so
a group without members counts as consuming once its offsets move for the second time.
"""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcli.monitor.state import Poll

SECOND_MOVE_MS = 600_000
# Trends and the checks of kcli doctor look back for less than this.
REMEMBERED_MS = 900_000


class Resets(NamedTuple):
    """When each group's offsets were last reset or moved, on the monotonic clock of the polls.

    reset_ms  by group: when its offsets were last reset
    moved_ms  by group: when its offsets last moved while it had no members
    """

    reset_ms: Mapping[str, int] = {}
    moved_ms: Mapping[str, int] = {}

    def after(self, previous: Poll, poll: Poll, announced: Collection[str] = ()) -> Resets:
        """Return the state updated with a new poll. `announced` has the groups that the monitor itself is resetting."""
        now_ms = poll.clock_ms
        reset_ms = {group: ms for group, ms in self.reset_ms.items() if now_ms - ms < REMEMBERED_MS}
        moved_ms = {group: ms for group, ms in self.moved_ms.items() if now_ms - ms < SECOND_MOVE_MS}
        for group in previous.committed.keys() & poll.committed.keys():
            earlier, later = previous.committed[group], poll.committed[group]
            steps = [later[partition].offset - earlier[partition].offset for partition in later.keys() & earlier.keys()]
            if not any(steps):
                continue
            if group in announced or min(steps) < 0:
                reset_ms[group] = now_ms
                moved_ms.pop(group, None)
            elif not (previous.groups[group].members or poll.groups[group].members):
                if group not in moved_ms:
                    reset_ms[group] = now_ms
                moved_ms[group] = now_ms
        return Resets(reset_ms, moved_ms)

    def since(self, clock_ms: int) -> frozenset[str]:
        """Return the groups that were reset at or after `clock_ms`."""
        return frozenset(group for group, ms in self.reset_ms.items() if ms >= clock_ms)


def with_offsets_of(earlier: Poll, poll: Poll, groups: Collection[str]) -> Poll:
    """Return the `earlier` poll with the committed offsets of `groups` replaced by those in `poll`.

    This keeps an offset reset of these groups out of their consumption rates.
    """
    return earlier._replace(committed={**earlier.committed, **{group: poll.committed[group] for group in groups}})
