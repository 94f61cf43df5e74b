"""Tells resets of committed offsets from consumption, so that a jump is not taken for progress. Pure.

Brokers do not report why an offset has changed. Some consumers commit without being members of their group, so a group
without members counts as reading once its offsets move for the second time.
"""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcli.monitor.state import Poll

SECOND_MOVE_MS = 600_000
# Trends and the checks of kcli doctor look back for less than this.
REMEMBERED_MS = 900_000


class Resets(NamedTuple):
    """Times by group, on the monotonic clock of the polls.

    reset_ms  when its offsets were last reset
    moved_ms  when its offsets last moved while it had no members
    """

    reset_ms: Mapping[str, int] = {}
    moved_ms: Mapping[str, int] = {}

    def after(self, previous: Poll, poll: Poll, announced: Collection[str] = ()) -> "Resets":
        """What is known after another poll. The `announced` groups are reset by the monitor itself."""
        now_ms = poll.clock_ms
        reset_ms = {group: ms for group, ms in self.reset_ms.items() if now_ms - ms < REMEMBERED_MS}
        moved_ms = {group: ms for group, ms in self.moved_ms.items() if now_ms - ms < SECOND_MOVE_MS}
        for group in previous.committed.keys() & poll.committed.keys():
            earlier, later = previous.committed[group], poll.committed[group]
            steps = [later[key].offset - earlier[key].offset for key in later.keys() & earlier.keys()]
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
        """The groups that were reset at this time or later."""
        return frozenset(group for group, ms in self.reset_ms.items() if ms >= clock_ms)


def with_offsets_of(earlier: Poll, poll: Poll, groups: Collection[str]) -> Poll:
    """An earlier poll in which these groups already have their new offsets, so that rates count from there."""
    return earlier._replace(committed={**earlier.committed, **{group: poll.committed[group] for group in groups}})
