"""Fetches and caches the oldest unconsumed records of groups, whose timestamps give the lag in time."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import chain, zip_longest

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.offsets import Lookup, Place
from kcli.errors import Unreachable
from kcli.groups import unread_records
from kcli.groups.plan.unread_records import KnownLog, LogPiece, is_plausible
from kcli.monitor import stalls
from kcli.monitor.late_positions import AgeCheck
from kcli.monitor.state import Poll

MAX_STALLS_READ = 100  # stalled positions whose records are kept, beside those of the most lagging partitions
MAX_TURNS = 50  # positions that a poll reads only because a lookup by time cannot decide them
RETRY_INTERVAL_MS = 30_000  # between repetitions of failed fetches, since a broker logs each one that it denies


class OldestRecords:
    """Keeps a piece of the log for each offset that it reads, so an idle group costs one fetch."""

    def __init__(self, admin: Admin) -> None:
        self._admin = admin
        self.positions: stalls.Positions = {}
        self._pieces: dict[Place, LogPiece] = {}
        self._failed: set[Place] = set()
        self._retry_at_ms = 0
        self._last_turns: dict[tuple[str, TopicPartition], tuple[int, Place]] = {}  # by group: when, and what was read

    def forget_topics(self, names: Collection[str]) -> None:
        self._pieces = {place: piece for place, piece in self._pieces.items() if place[0].topic not in names}
        self._failed = {place for place in self._failed if place[0].topic not in names}

    def deciding_places(self, check: AgeCheck, recent_offsets: Mapping[Lookup, int]) -> Iterator[Place]:
        """Yield the places to read for a check. One late record decides it, so this is usually one place.

        A single late offset is often a transaction's marker, and several can be a gap that compaction has left.
        """
        for place, count in check.late_offsets(recent_offsets).items():
            yield place
            if count != 1 and self._may_be_late(place, check.limit_ms):
                return

    def places_in_turn(
        self, checks: Iterable[AgeCheck], recent_offsets: Mapping[Lookup, int], poll: Poll
    ) -> set[Place]:
        """Return the undecided places that have waited the longest, and for each check one that was just found late.

        Most lagging partitions of a healthy group are undecided, so reading them all would fetch too much.
        """
        turns = self._last_turns
        waiting: dict[tuple[str, TopicPartition], Place] = {}
        chosen = {}
        for check in checks:
            places = {(check.group, place[0]): place for place in check.undecided_places(recent_offsets)}
            waiting |= places
            times_ms = {key: self._timestamp(turns[key][1]) for key in places.keys() & turns.keys()}
            if late := [(time_ms, key) for key, time_ms in times_ms.items() if time_ms and time_ms < check.limit_ms]:
                _, key = min(late)
                chosen[key] = places[key]
        in_order = sorted(waiting, key=lambda key: turns[key][0] if key in turns else -1)
        chosen |= {key: waiting[key] for key in in_order[:MAX_TURNS]}
        self._last_turns = {key: turn for key, turn in turns.items() if key[1] in poll.committed.get(key[0], ())}
        self._last_turns |= {key: (poll.clock_ms, place) for key, place in chosen.items()}
        return {*chosen.values()}

    def read(self, poll: Poll, most_lagging: Iterable[Place]) -> dict[TopicPartition, list[LogPiece]]:
        """Return the pieces at these offsets and at those of stalled partitions, in ascending order.

        If a fetch fails, its piece is missing.
        """
        self.positions = stalls.track_positions(self.positions, poll)
        places = self._with_stalls({*most_lagging}, poll)
        self._pieces = {place: piece for place, piece in self._pieces.items() if place in places}
        self._failed &= places
        if poll.clock_ms >= self._retry_at_ms:
            self._failed.clear()
            self._retry_at_ms = poll.clock_ms + RETRY_INTERVAL_MS
        offsets = {place: self._next_offset(place) for place in places - self._failed if not self._has_record(place)}
        self._fetch({place: offset for place, offset in offsets.items() if offset < poll.ends[place[0]]})
        pieces: dict[TopicPartition, list[LogPiece]] = {}
        for place in sorted(self._pieces):
            pieces.setdefault(place[0], []).append(self._pieces[place])
        return pieces

    def _with_stalls(self, most_lagging: set[Place], poll: Poll) -> set[Place]:
        """Add stalled positions up to the limit. Groups take turns, so that a wide one hides no other.

        A group that has consumed a whole transaction rests before its marker. Such positions do not use up the limit.
        """
        by_group = stalls.stalled_places(self.positions, poll)
        at_markers = {place for place in chain.from_iterable(by_group) if self._has_only_markers(place, poll)}
        chosen = most_lagging | at_markers
        turns = zip_longest(*([place for place in places if place not in chosen] for places in by_group))
        others = dict.fromkeys(place for turn in turns for place in turn if place)
        return chosen.union([*others][:MAX_STALLS_READ])

    def _may_be_late(self, place: Place, limit_ms: int) -> bool:
        return place not in self._pieces or (self._timestamp(place) or limit_ms) < limit_ms

    def _timestamp(self, place: Place) -> int | None:
        """Return the timestamp of the first record at a place; None if it has not been read, or is implausible."""
        since_ms = self._pieces[place].unread(place[1])[1] if place in self._pieces else None
        return since_ms if since_ms is not None and is_plausible(since_ms) else None

    def _has_record(self, place: Place) -> bool:
        return place in self._pieces and self._pieces[place].unread(place[1])[0] > 0

    def _has_only_markers(self, place: Place, poll: Poll) -> bool:
        return self._next_offset(place) >= poll.ends[place[0]] and not self._has_record(place)

    def _next_offset(self, place: Place) -> int:
        """Return where the search for the first record at or after `place` continues."""
        return self._pieces[place].end if place in self._pieces else place[1]

    def _fetch(self, offsets: Mapping[Place, int]) -> None:
        """Fetch each place's piece from the given offset. The log has no records between the place and that offset."""
        by_partition: dict[TopicPartition, list[int]] = {}
        for partition, offset in sorted({(partition, offset) for (partition, _), offset in offsets.items()}):
            by_partition.setdefault(partition, []).append(offset)
        self._failed.update(offsets)
        try:
            fetched = unread_records.read_pieces(self._admin, by_partition, {})
        except Unreachable:  # these ages are unknown, but the rest of the poll is valid
            return
        for (partition, start), offset in offsets.items():
            if piece := KnownLog(0, 0, fetched[partition]).piece(offset):
                self._pieces[partition, start] = LogPiece(start, piece.batches)
                self._failed.remove((partition, start))
