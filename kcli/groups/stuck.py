"""Reads the records at which groups are stuck, and their neighbors, to find the cause."""

from collections.abc import Collection, Mapping
from itertools import product

from kcli.client.admin import Admin
from kcli.client.admin.time_lookup import corrected
from kcli.client.model import TopicPartition
from kcli.client.model.offsets import Place
from kcli.client.model.results import successes
from kcli.client.pipeline.decoding import FetchedBatch, split_batches
from kcli.client.transport import request_trace
from kcli.errors import BrokerError, Failure
from kcli.groups.plan import stuck as plan
from kcli.groups.plan.stuck import RecordOutline, Standstill, StuckPartition
from kcli.records.serialization import KEY, VALUE, Headers, framing
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST

MAX_PLACES = 50  # the maximum number of stuck positions to examine; each request returns at least a batch for each
# Large records arrive one per response. These limit the request rounds for records before a position, and in total.
ROUNDS_BEFORE = 3
ROUNDS = 8
EAGER_LOOKUPS = 500  # up to this number, timestamps are looked up together, even if some turn out to be unnecessary


def stuck_partitions(
    admin: Admin, groups: Collection[plan.GroupOffsets], ends: Mapping[TopicPartition, int], now_ms: int
) -> dict[str, tuple[StuckPartition, ...]]:
    """Return the partitions in which each group is stuck, with the likely cause; groups that are not stuck are omitted.

    Partitions blocked at a record that differs from its neighbors come first.
    """
    oldest: dict[TopicPartition, int] = {}
    for group in groups:
        for partition, offset in plan.unmoved_offsets(group, ends).items():
            oldest[partition] = min(offset, oldest.get(partition, offset))
    if not oldest:
        return {}
    # This only supplements the lag, and is left out if the user lacks the permission.
    with request_trace.optional_requests():
        starts, old_ends = _starts_and_old_ends(admin, oldest, ends, now_ms)
        places = [
            place
            for group in groups
            for place in plan.standstills(group, ends, old_ends)
            if place.partition in old_ends and place.offset >= starts[place.partition]
        ]
        places = sorted(places, key=lambda place: (not place.members, place.standing))[:MAX_PLACES]
        logs = _surroundings(admin, places, starts) if places else {}
    by_group: dict[str, list[StuckPartition]] = {}
    for place in places:
        if stuck := plan.diagnose(place, logs[place.partition, place.offset], now_ms):
            by_group.setdefault(place.group, []).append(stuck)
    return {
        name: tuple(sorted(stuck_list, key=lambda stuck_partition: stuck_partition.difference is None))
        for name, stuck_list in by_group.items()
    }


def _starts_and_old_ends(
    admin: Admin, offsets: Mapping[TopicPartition, int], ends: Mapping[TopicPartition, int], now_ms: int
) -> tuple[dict[TopicPartition, int], dict[TopicPartition, list[int]]]:
    """Look up each partition's start and, for each age in AGES_MS, the first offset whose record is younger than that.

    A partition's list ends with the first result that is not above its offset in `offsets`.
    """
    old_ends: dict[TopicPartition, list[int]] = {}
    starts: dict[TopicPartition, int] = {}
    partitions = sorted(offsets)
    times = [EARLIEST, *(now_ms - age_ms for age_ms in plan.AGES_MS)]
    while partitions and times:
        count = max(1, EAGER_LOOKUPS // len(partitions))
        positions = successes(corrected(admin, admin.look_up_offsets([*product(partitions, times[:count])])))
        for time in times[:count]:
            results = {
                partition: positions[partition, time].offset
                for partition in partitions
                if (partition, time) in positions
            }
            if time == EARLIEST:
                starts = results
                partitions = [*starts]
                continue
            for partition, offset in results.items():
                old_ends.setdefault(partition, []).append(ends[partition] if offset < 0 else offset)
            partitions = [partition for partition in results if old_ends[partition][-1] > offsets[partition]]
        del times[:count]
    return starts, old_ends


def _surroundings(
    admin: Admin, places: Collection[Standstill], starts: Mapping[TopicPartition, int]
) -> dict[Place, plan.Surroundings]:
    stable = admin.list_offsets({place.partition: LATEST for place in places}, committed_only=True)
    stable_offsets = {
        partition: position.offset for partition, position in stable.items() if not isinstance(position, BrokerError)
    }
    windows = {
        (place.partition, place.offset): range(
            max(starts[place.partition], place.offset - plan.NEIGHBOURS),
            min(place.end, place.offset + plan.LOOKAHEAD + plan.NEIGHBOURS),
        )
        for place in places
    }
    return {
        place: plan.Surroundings(None, stable_offsets.get(place[0]), _reason(records))
        if isinstance(records, Failure)
        else plan.Surroundings(records, stable_offsets.get(place[0]))
        for place, records in _read_windows(admin, windows).items()
    }


def _read_windows(admin: Admin, windows: Mapping[Place, range]) -> Mapping[Place, list[RecordOutline] | Failure]:
    """Fetch and summarize the records in a range around each (partition, offset), in at most ROUNDS fetch rounds."""
    outlines: dict[Place, list[RecordOutline]] = {place: [] for place in windows}
    failures: dict[Place, Failure] = {}
    positions = {place: window.start for place, window in windows.items()}
    for number in range(1, ROUNDS + 1):
        results = admin.read_records({(place[0], offset) for place, offset in positions.items()}, whole=True)
        for place, offset in list(positions.items()):
            try:
                records, end = _outlines(place[0], results[place[0], offset], range(offset, windows[place].stop))
            except Failure as failure:
                failures[place] = failure
                del positions[place]
                continue
            outlines[place] += records
            positions[place] = max(end, place[1]) if number >= ROUNDS_BEFORE else end
            if end == offset or end >= windows[place].stop:
                del positions[place]
        if not positions:
            break
    return {**outlines, **failures}


def _outlines(partition: TopicPartition, data: bytes | BrokerError, offsets: range) -> tuple[list[RecordOutline], int]:
    """Summarize the size and format of the fetched records in `offsets`; also return the next offset to fetch.

    Raises Failure.
    """
    if isinstance(data, BrokerError):
        raise data
    outlines = list[RecordOutline]()
    end = offsets.start
    for head, batch_data in split_batches(memoryview(data), str(partition)):
        if head.base_offset >= offsets.stop:
            return outlines, offsets.stop
        batch = FetchedBatch(*partition, head, batch_data, offsets.start)
        end = head.next_offset
        batch.end = min(end, offsets.stop)
        batch.verify()
        outlines += (
            RecordOutline(
                offset=record.offset,
                timestamp_ms=record.timestamp,
                size=len(record.key or b"") + len(record.value or b""),
                key=_form(record.key, record.headers, KEY),
                value=_form(record.value, record.headers, VALUE),
                is_transactional=head.is_transactional,
            )
            for record in (() if head.is_control else batch.records())
        )
    return outlines, end


def _form(data: bytes | None, headers: Headers, part: str) -> plan.Form:
    # This is slow to import, and few groups are stuck.
    import orjson

    if data is None:
        return plan.NULL
    if (schema_id := framing.schema_id_of(data, headers, part)) is not None:
        return plan.SchemaId(schema_id)
    try:
        return plan.JSON if isinstance(orjson.loads(data), dict | list) else plan.OTHER
    except orjson.JSONDecodeError:
        return plan.OTHER


def _reason(failure: Failure) -> str:
    is_forbidden = isinstance(failure, BrokerError) and failure.code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return "this user has no Read permission on the topic" if is_forbidden else failure.message.rstrip(".")
