"""Builds the record batches of a program, and describes batches without the details that vary between runs."""

from collections.abc import Callable, Mapping
from typing import Any

from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import APPEND_TIME, CODECS, CONTROL, NO_TIMESTAMP, Header, Record
from tests.support.sample_data.corruption import corrupt, with_linked_lz4_blocks

MINUTE_MS = 60_000
NOW_MINUTES = 12 * 60  # a timestamp this close to the origin comes from the broker's clock
VALUE_SIZES = {"": 20, "+": 5000}  # the large one gets an index entry


def _with_header(**fields: Callable[[Header], int]) -> Callable[[bytes], bytes]:
    return lambda data: corrupt(data, **{name: value(batch.header(data)) for name, value in fields.items()})


ODDITIES: dict[str, Callable[[bytes], bytes]] = {
    "base_offset": _with_header(base_offset=lambda head: 7),
    "leader_epoch": _with_header(partition_leader_epoch=lambda head: 9),
    "append_time": _with_header(attributes=lambda head: head.attributes | APPEND_TIME),
    "control": _with_header(attributes=lambda head: head.attributes | CONTROL),
    "no_max_timestamp": _with_header(max_timestamp=lambda head: NO_TIMESTAMP),
    "late_max_timestamp": _with_header(max_timestamp=lambda head: head.max_timestamp + 500 * MINUTE_MS),
    "count": _with_header(count=lambda head: head.count + 1),
    "offset_delta": _with_header(last_offset_delta=lambda head: head.last_offset_delta + 1),
    "crc": lambda data: data[:-1] + bytes([data[-1] ^ 1]),
    "two_batches": lambda data: data + data,
    "linked_lz4": lambda data: with_linked_lz4_blocks(build.recompress(data, batch.NONE)),
}


class Timeline:
    """Converts a program's times, which are minutes from an origin near the current time, to timestamps and back."""

    def __init__(self, origin_ms: int) -> None:
        self._origin_ms = origin_ms

    def timestamp(self, minutes: int | str) -> int:
        return self._origin_ms + int(minutes) * MINUTE_MS

    def describe(self, timestamp: int) -> str:
        minutes = (timestamp - self._origin_ms) // MINUTE_MS
        return "none" if timestamp == NO_TIMESTAMP else "now" if abs(minutes) < NOW_MINUTES else str(minutes)


def build_batch(records: str, timestamp: int, codec: str, **producer: Any) -> bytes:
    """Build a batch from a key list such as `a,b-,c+,_`.

    `-` marks a tombstone, `+` a large value, and `_` a null key.
    """
    return build.build(
        [
            Record(
                offset=0,
                timestamp=timestamp + index * 2 % 3 * MINUTE_MS,  # not in order
                key=None if text[0] == "_" else text[0].encode(),
                value=None if text[1:] == "-" else b"v" * VALUE_SIZES[text[1:]],
            )
            for index, text in enumerate(records.split(","))
        ],
        codec=CODECS.index(codec),
        **producer,
    )


def describe_batches(data: bytes, timeline: Timeline, producer_names: Mapping[int, str]) -> list[str]:
    """Return one line for each complete batch, describing its header and records."""
    return [
        _describe_batch(data[position : position + head.size], timeline, producer_names)
        for position, head in batch.headers(data)
        if position + head.size <= len(data)
    ]


def _describe_batch(data: bytes, timeline: Timeline, producer_names: Mapping[int, str]) -> str:
    head = batch.header(data)
    try:
        batch.verify(data)
        records = list(body.of_batch(data))
    except Rejected as error:
        return f"{head.base_offset}..{head.last_offset} is unreadable: {error}"
    words = [f"{head.base_offset}..{head.last_offset}", f"epoch={head.partition_leader_epoch}"]
    words.append(CODECS[head.codec] if head.codec else f"{head.size}B")
    base_time = "horizon" if head.has_delete_horizon else timeline.describe(head.base_timestamp)
    words.append(
        f"{'append' if head.has_append_time else 'create'}={base_time}/{timeline.describe(head.max_timestamp)}"
    )
    if head.producer_id >= 0:
        words.append(f"{producer_names[head.producer_id]}/{head.producer_epoch}/{head.base_sequence}")
    if head.is_transactional:
        words.append("marker" if head.is_control else "transactional")
    for record in records:
        key = ("abort", "commit")[record.key[-1]] if head.is_control else (record.key or b"_").decode()
        words.append(f"{record.offset}:{key}{'-' * (record.value is None)}@{timeline.describe(record.timestamp)}")
    return " ".join(words)
