"""Finds the positions at which groups may be further behind than a rule `behind` allows, without fetching records.

Leaders report the first offset that is not older than the rule's limit. The unread offsets before it are late. If
a group has consumed that offset, only its next record can tell: a replay can have put an older one there.
"""

import re
from collections.abc import Iterable, Mapping
from math import inf
from typing import NamedTuple

from kcli.client.model.offsets import Lookup, Place
from kcli.monitor import stalls
from kcli.monitor.alert_rules import BEHIND, AlertRule
from kcli.monitor.state import Poll


class AgeCheck(NamedTuple):
    """One rule for one group: the record at one of these places is late if it is older than `limit_ms`."""

    limit_ms: int
    places: list[Place]
    group: str

    def late_offsets(self, recent_offsets: Mapping[Lookup, int]) -> dict[Place, int | None]:
        """Return the number of late offsets at each place that has some, the most first.

        The places whose lookup has failed follow, with None.

        recent_offsets  the first offset at or after each time
        """
        known = {
            (partition, offset): recent_offsets[partition, self.limit_ms] - offset
            for partition, offset in self.places
            if (partition, self.limit_ms) in recent_offsets
        }
        late = {place: known[place] for place in sorted(known, key=known.__getitem__, reverse=True) if known[place] > 0}
        return {**late, **{place: None for place in self.places if place not in known}}

    def undecided_places(self, recent_offsets: Mapping[Lookup, int]) -> list[Place]:
        """Return the places that follow a record which is not late."""
        return [place for place in self.places if recent_offsets.get((place[0], self.limit_ms), inf) < place[1]]


def age_checks(rules: Iterable[AlertRule], poll: Poll) -> list[AgeCheck]:
    return [
        AgeCheck(max(0, poll.at_ms - int(1000 * rule.above)), _consumed_places(poll, group), group)
        for rule in rules
        for group in poll.committed
        if rule.when == BEHIND and re.fullmatch(rule.group, group, re.DOTALL)
    ]


def _consumed_places(poll: Poll, group: str) -> list[Place]:
    dropped = stalls.dropped_topics(poll, group)
    positions = poll.unread_positions(group)
    return [(partition, offset) for _, partition, offset in positions if partition.topic not in dropped]
