"""Where a group is stuck, and how the record there differs from its neighbours.

Committed offsets alone prove little: consumers commit at intervals, and a busy partition lags without being stuck. So
`standstills` only names the places that are worth a look, and `diagnose` judges each by its records.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from statistics import median_low
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.groups.plan.lag import COMMIT_INTERVAL_MS

# A consumer that works has committed in this time.
STILL_MS = 2 * COMMIT_INTERVAL_MS
# How long the first unread record of a partition has waited is measured in these steps: 10 s, 40 s, and so on.
AGES_MS = tuple(STILL_MS * 4**step for step in range(8))
# A record is compared with so many on each side.
NEIGHBOURS = 10
# A consumer that commits after each poll stands some records before the one at which it fails.
LOOKAHEAD = 100
# What this share of the neighbours has is usual.
USUAL_SHARE = 0.8
LARGE_FACTOR = 10
MIN_LARGE_BYTES = 1024

# The forms of keys and values that name no schema.
NULL = "null"
JSON = "json"
OTHER = "other"
# How a record differs.
NO_SCHEMA = "no-schema"
OTHER_SCHEMA = "other-schema"
NOT_JSON = "not-json"
MISSING = "missing"
SIZE = "size"


class SchemaId(NamedTuple):
    """The form of a key or value that names a schema by its number or its GUID."""

    id: int | str


Form = SchemaId | str


class RecordOutline(NamedTuple):
    """What is compared of a record. `size` is that of its key and value."""

    offset: int
    timestamp_ms: int
    size: int
    key: Form
    value: Form
    is_transactional: bool = False


class GroupOffsets(NamedTuple):
    """The committed offsets of a group now, and `watched_ms` earlier if they are known."""

    group: str
    members: int
    committed: Mapping[TopicPartition, int]
    earlier: Mapping[TopicPartition, int] = {}
    watched_ms: int = 0


class Standstill(NamedTuple):
    """A partition with unread records in which a group has not been seen to move.

    watched_ms  for how long the offset has been seen to stay the same
    ahead       the number of its other partitions in which the group has moved, keeps up, or is far less behind
    standing    the number of its other partitions that are like this one
    """

    group: str
    members: int
    partition: TopicPartition
    offset: int
    end: int
    watched_ms: int
    ahead: int
    standing: int

    @property
    def lag(self) -> int:
        return self.end - self.offset

    @property
    def is_proven(self) -> bool:
        """Whether a commit would have been seen if the group worked on this partition."""
        return not self.members or self.watched_ms >= STILL_MS

    @property
    def is_singled_out(self) -> bool:
        """Whether the group is not as far behind in all its partitions, as one is that catches up."""
        return self.ahead > 0 or not self.standing

    @property
    def stands_out(self) -> bool:
        """Whether most of the group has moved on, or its members were watched and have no other partition."""
        is_only_one = not self.ahead and not self.standing
        return self.ahead > self.standing or (is_only_one and self.members > 0 and self.is_proven)


class Surroundings(NamedTuple):
    """What the log says about the place of a standstill.

    records        those around it, by offset; None: they cannot be read, and `problem` says why
    stable_offset  where the first open transaction begins, or else the end; None: unknown
    """

    records: Sequence[RecordOutline] | None
    stable_offset: int | None = None
    problem: str | None = None


class Difference(NamedTuple):
    """How a record differs from its neighbours.

    part           "key" or "value"; None for the size
    actual, usual  the schema ids, or the sizes in bytes; None where there is no such thing
    is_lasting     whether the next record is like it, so that skipping it does not help
    """

    kind: str
    offset: int
    part: str | None
    actual: int | str | None
    usual: int | str | None
    is_lasting: bool = False


class StuckPartition(NamedTuple):
    """A standstill with its likely cause.

    record      the first record that differs, or else the first unread one; None: see `problem`
    skipped     the number of records from the group's offset up to and including that one
    is_blocked  whether an open transaction begins there
    """

    place: Standstill
    record: RecordOutline | None
    skipped: int = 1
    difference: Difference | None = None
    is_blocked: bool = False
    problem: str | None = None

    @property
    def is_only_stopped(self) -> bool:
        """Whether nothing is known but that the group has no members."""
        return not self.place.members and self.difference is None and not self.is_blocked

    @property
    def is_certain(self) -> bool:
        """Whether the group is stuck. Otherwise it may only be between two commits."""
        is_odd = self.difference is not None and self.skipped == 1 and self.place.is_singled_out
        return self.place.is_proven or is_odd or self.is_blocked


def unmoved_offsets(offsets: GroupOffsets, ends: Mapping[TopicPartition, int]) -> dict[TopicPartition, int]:
    """The committed offsets of a group that have unread records, and have not been seen to change."""
    return {
        key: offset
        for key, offset in offsets.committed.items()
        if ends.get(key, 0) > offset == offsets.earlier.get(key, offset)
    }


def standstills(
    offsets: GroupOffsets, ends: Mapping[TopicPartition, int], old_ends: Mapping[TopicPartition, Sequence[int]]
) -> list[Standstill]:
    """The places of a group that are worth a look, the one with most unread records first.

    While producers write, every partition has a few unread records. So partitions are compared by how long those have
    waited: the group is ahead where they are recent, or at least two of AGES_MS younger.

    old_ends  for each of AGES_MS, the offset before which the records of a partition are at least so old
    """
    partition_count = sum(bool(ends.get(key)) for key in offsets.committed)
    unmoved = unmoved_offsets(offsets, ends)
    ages = {key: sum(offset < end for end in old_ends.get(key, ())) for key, offset in unmoved.items()}
    # A group without members does not keep up with recent records either.
    standing = {key: age for key, age in ages.items() if age or not offsets.members}
    partitions_by_age = Counter(standing.values())
    places = []
    for key, age in standing.items():
        alike = sum(count for other, count in partitions_by_age.items() if other >= age - 1 or not offsets.members)
        watched_ms = offsets.watched_ms if key in offsets.earlier else 0
        places.append(
            Standstill(
                offsets.group,
                offsets.members,
                key,
                offset=unmoved[key],
                end=ends[key],
                watched_ms=watched_ms,
                ahead=partition_count - alike,
                standing=alike - 1,
            )
        )
    return sorted(places, key=lambda place: (-place.lag, place.partition))


def diagnose(place: Standstill, log: Surroundings, now_ms: int) -> StuckPartition | None:
    """The cause of a standstill; None if nothing speaks for the group being stuck there."""
    records = log.records or ()
    unread = [record for record in records if place.offset <= record.offset < place.end]
    # The marker at the end of a transaction has an offset, too, which consumers need not commit.
    if not unread and (log.records is not None or place.lag == 1):
        return None
    if unread and place.members and now_ms - unread[0].timestamp_ms < STILL_MS:
        return None
    first_offset = unread[0].offset if unread else place.offset
    ordinary = StuckPartition(place, unread[0] if unread else None, problem=log.problem)
    if log.stable_offset is not None and place.offset <= log.stable_offset <= first_offset:
        return ordinary._replace(is_blocked=True)
    first = len(records) - sum(record.offset >= place.offset for record in records)
    for skipped, record in enumerate(unread[: LOOKAHEAD if place.stands_out else 1], 1):
        if difference := next(differences(records, first + skipped - 1), None):
            return StuckPartition(place, record, skipped, difference)
    return ordinary if place.stands_out else None


def differences(records: Sequence[RecordOutline], index: int) -> Iterator[Difference]:
    """How one of these records differs from those around it, the most telling difference first."""
    record = records[index]
    before = records[max(0, index - NEIGHBOURS) : index]
    after = records[index + 1 :]
    neighbours = [*before, *after[:NEIGHBOURS]]
    if not neighbours:
        return
    for part in ("value", "key"):
        form: Form = getattr(record, part)
        # The group has coped with the records before it. At the start of a log, those after it have to do.
        forms = Counter[Form](getattr(other, part) for other in before or neighbours)
        ((usual, count),) = forms.most_common(1)
        if form != usual and count >= USUAL_SHARE * forms.total() and (kind := _kind(form, usual, forms)):
            is_lasting = bool(after) and all(getattr(other, part) == form for other in after[:NEIGHBOURS])
            yield Difference(
                kind, record.offset, part=part, actual=_schema_id(form), usual=_schema_id(usual), is_lasting=is_lasting
            )
    sizes = [other.size for other in neighbours]
    if record.size >= max(MIN_LARGE_BYTES, LARGE_FACTOR * median_low(sizes), 2 * max(sizes)):
        yield Difference(SIZE, record.offset, None, record.size, median_low(sizes))


def _kind(form: Form, usual: Form, known: Mapping[Form, int]) -> str | None:
    """What a consumer of the usual form may not cope with. None: such a consumer takes any bytes."""
    if form == NULL:
        return MISSING
    if isinstance(form, SchemaId):
        return None if form in known or usual == NULL else OTHER_SCHEMA
    if isinstance(usual, SchemaId):
        return NO_SCHEMA
    return NOT_JSON if usual == JSON else None


def _schema_id(form: Form) -> int | str | None:
    return form.id if isinstance(form, SchemaId) else None
