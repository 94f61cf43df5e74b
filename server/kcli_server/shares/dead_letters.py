"""Dead letters: the records that a broker writes to a share group's dead-letter topic. Without I/O.

A letter says in its headers which record was rejected or given up, and why. If the group wants it, it has the key and
the value of that record, too. Source: KIP-1191.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.shares.in_flight_batches import DeadRecords

REJECTED = b"Offset rejected by client."
DELIVERED_TOO_OFTEN = b"Offset delivery count exceeded the threshold."


class DeadLetterTopic(NamedTuple):
    """The topic of a group, and what the settings say about it.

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

    def refusal(self, group_id: str) -> str | None:
        """Why no letters can be written, in Apache Kafka's words; None if they can."""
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
    """Where the records of the letters are."""

    group_id: str
    topic: str
    partition: int


def letters_of(
    source: Source, dead: DeadRecords, offsets: range, originals: Mapping[int, Record], now_ms: int
) -> list[Record]:
    """A letter for each of these offsets. `originals` has the records to copy, by offset."""
    before = (
        ("__dlq.errors.topic", source.topic.encode()),
        ("__dlq.errors.partition", b"%d" % source.partition),
    )
    after = (
        ("__dlq.errors.group", source.group_id.encode()),
        ("__dlq.errors.delivery.count", b"%d" % dead.delivery_count),
        ("__dlq.errors.message", REJECTED if dead.rejected else DELIVERED_TOO_OFTEN),
    )
    letters = []
    for offset in offsets:
        original = originals.get(offset)
        key, value = (None, None) if original is None else (original.key, original.value)
        headers = (*before, ("__dlq.errors.offset", b"%d" % offset), *after)
        letters.append(Record(offset, now_ms, key, value, headers))
    return letters


def batches_of(letters: Sequence[Record], max_bytes: int) -> list[bytes]:
    """Record batches that the topic accepts. A copy that is too large for it is left out of its letter."""
    data = build(letters)
    if len(data) <= max_bytes:
        return [data]
    if len(letters) == 1:
        return [build([letters[0]._replace(key=None, value=None)])]
    middle = len(letters) // 2
    return batches_of(letters[:middle], max_bytes) + batches_of(letters[middle:], max_bytes)
