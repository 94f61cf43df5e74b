"""Dead-letter records, which a broker writes to a share group's dead-letter topic. Without I/O.

The headers of a dead-letter record say which record was rejected or delivered too often, and why. If the group's
configs request it, it also has that record's key and value. Source: KIP-1191.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.shares.in_flight_batches import DeadRecords

REJECTED = b"Offset rejected by client."
DELIVERED_TOO_OFTEN = b"Offset delivery count exceeded the threshold."


class DeadLetterTopic(NamedTuple):
    """A share group's dead-letter topic, and the configs that apply to it.

    name         empty: the group has no dead-letter topic any more
    enabled      the topic's errors.deadletterqueue.group.enable
    prefix       what names of such topics must begin with
    can_create   whether brokers may create it
    """

    name: str
    exists: bool
    enabled: bool
    prefix: str
    can_create: bool

    def rejection(self, group_id: str) -> str | None:
        """Return Kafka's error message if dead-letter records cannot be written to this topic, else None."""
        if not self.name:
            return f"Configured DLQ topic name in share group: {group_id} is empty."
        if self.name.startswith("__"):
            return f"Configured DLQ topic name in share group: {group_id} cannot start with __, topic: {self.name}."
        if self.exists and not self.enabled:
            return f"DLQ is not enabled on configured DLQ topic for share group: {group_id}, topic: {self.name}."
        if not self.exists and not self.can_create:
            return (
                "DLQ topic does not exist and auto create is disabled on cluster "
                f"for share group: {group_id}, topic: {self.name}."
            )
        if not self.name.startswith(self.prefix):
            return (
                "Configured DLQ topic name does not comply with the DLQ topic prefix "
                f"in share group: {group_id}, topic: {self.name}, prefix: {self.prefix}."
            )
        return None


class Source(NamedTuple):
    """The share group and partition that dead-letter records originate from."""

    group_id: str
    topic: str
    partition: int


def dead_letters_of(
    source: Source, dead: DeadRecords, offsets: range, originals: Mapping[int, Record], now_ms: int
) -> list[Record]:
    """Build a dead-letter record for each of `offsets`. `originals` has the records to copy, by offset."""
    before = (
        ("__dlq.errors.topic", source.topic.encode()),
        ("__dlq.errors.partition", b"%d" % source.partition),
    )
    after = (
        ("__dlq.errors.group", source.group_id.encode()),
        ("__dlq.errors.delivery.count", b"%d" % dead.delivery_count),
        ("__dlq.errors.message", REJECTED if dead.rejected else DELIVERED_TOO_OFTEN),
    )
    dead_letters = []
    for offset in offsets:
        original = originals.get(offset)
        key, value = (None, None) if original is None else (original.key, original.value)
        headers = (*before, ("__dlq.errors.offset", b"%d" % offset), *after)
        dead_letters.append(Record(offset, now_ms, key, value, headers))
    return dead_letters


def batches_of(dead_letters: Sequence[Record], max_bytes: int) -> list[bytes]:
    """Split dead-letter records into batches of at most `max_bytes`. An oversized record loses its key and value."""
    data = build(dead_letters)
    if len(data) <= max_bytes:
        return [data]
    if len(dead_letters) == 1:
        return [build([dead_letters[0]._replace(key=None, value=None)])]
    middle = len(dead_letters) // 2
    return batches_of(dead_letters[:middle], max_bytes) + batches_of(dead_letters[middle:], max_bytes)
