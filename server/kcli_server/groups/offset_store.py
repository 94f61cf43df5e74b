"""OffsetStore: the committed offsets of all groups of a shard, replayed from the log.

Offsets that are committed in a transaction are pending until its marker arrives. Then they are valid, unless an offset
was committed outside of the transaction in the meantime, in a later record.

Source: KIP-98 (transactional offsets), KIP-211 (expiry), KIP-320 (leader epochs), KIP-447 (require_stable), KIP-496
(OffsetDelete), KIP-848 (topic ids).
"""

from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from typing import NamedTuple
from uuid import UUID

from kcli_protocol.ids import ZERO_UUID
from kcli_server.groups.offset_records import (
    EXPIRE_TIMESTAMP_VERSION,
    NO_TIMESTAMP,
    OFFSET_TYPES,
    OffsetCommitKey,
    OffsetCommitValue,
)
from kcli_server.model.coordination import Entry

OffsetsByTopic = dict[str, dict[int, "StoredOffset"]]


class StoredOffset(NamedTuple):
    """A committed offset. `record_offset` is the offset of its record in __consumer_offsets."""

    offset: int
    leader_epoch: int
    metadata: str
    timestamp_ms: int
    expires_ms: int = NO_TIMESTAMP
    topic_id: UUID = ZERO_UUID
    record_offset: int = -1


def offset_record(group_id: str, topic: str, partition: int, committed: StoredOffset) -> Entry:
    value = OffsetCommitValue(
        committed.offset,
        committed.metadata,
        committed.timestamp_ms,
        committed.leader_epoch,
        committed.expires_ms,
        committed.topic_id,
    )
    version = None if committed.expires_ms == NO_TIMESTAMP else EXPIRE_TIMESTAMP_VERSION
    return OFFSET_TYPES.entry(OffsetCommitKey(group_id, topic, partition), value, version)


def offset_tombstone(group_id: str, topic: str, partition: int) -> Entry:
    return OFFSET_TYPES.entry(OffsetCommitKey(group_id, topic, partition), None)


class OffsetStore:
    def __init__(self) -> None:
        self._groups: dict[str, OffsetsByTopic] = {}
        # The pending offsets by producer id, and then by group id.
        self._pending: dict[int, dict[str, OffsetsByTopic]] = {}
        # The producers with pending offsets, by group id.
        self._producers: dict[str, set[int]] = {}

    # queries

    def get_offset(self, group_id: str, topic: str, partition: int) -> StoredOffset | None:
        return self.offsets_of(group_id).get(topic, {}).get(partition)

    def offsets_of(self, group_id: str) -> OffsetsByTopic:
        return self._groups.get(group_id, {})

    def _pending_offsets_of(self, group_id: str) -> list[OffsetsByTopic]:
        return [self._pending[producer_id][group_id] for producer_id in self._producers.get(group_id, ())]

    def is_pending(self, group_id: str, topic: str, partition: int) -> bool:
        return any(partition in offsets.get(topic, ()) for offsets in self._pending_offsets_of(group_id))

    def has_pending_offsets(self, group_id: str) -> bool:
        return group_id in self._producers

    def all_partitions(self, group_id: str) -> Iterator[tuple[str, int]]:
        """Iterate over the group's partitions with a committed or pending offset, sorted and without duplicates."""
        stores = (self.offsets_of(group_id), *self._pending_offsets_of(group_id))
        return iter(sorted({(topic, index) for offsets in stores for topic in offsets for index in offsets[topic]}))

    def partitions_of_topics(self, group_id: str, topic_ids: Mapping[str, AbstractSet[UUID]]) -> list[tuple[str, int]]:
        """Return the partitions of these topics for which the group has a committed or pending offset.

        `topic_ids` maps topic names to ids. An offset without a topic id matches any topic of that name.
        """
        partitions = {
            (topic, index)
            for offsets in (self.offsets_of(group_id), *self._pending_offsets_of(group_id))
            for topic, ids in topic_ids.items()
            for index, committed in offsets.get(topic, {}).items()
            if committed.topic_id == ZERO_UUID or committed.topic_id in ids
        }
        return sorted(partitions)

    def group_ids(self) -> Iterable[str]:
        """The groups with offsets, committed or pending."""
        return self._groups.keys() | self._producers.keys()

    # replay

    def replay(
        self, key: OffsetCommitKey, value: OffsetCommitValue | None, record_offset: int, producer_id: int
    ) -> None:
        if value is None:
            self._remove(key)
            return
        committed = StoredOffset(
            value.offset,
            value.leader_epoch,
            value.metadata,
            value.commit_timestamp,
            value.expire_timestamp,
            value.topic_id,
            record_offset,
        )
        groups = self._groups
        if producer_id >= 0:
            groups = self._pending.setdefault(producer_id, {})
            self._producers.setdefault(key.group, set()).add(producer_id)
        groups.setdefault(key.group, {}).setdefault(key.topic, {})[key.partition] = committed

    def _remove(self, key: OffsetCommitKey) -> None:
        """Apply an offset tombstone, which removes both the committed offset and pending transactional offsets."""
        for offsets in (self.offsets_of(key.group), *self._pending_offsets_of(key.group)):
            if key.topic in offsets:
                offsets[key.topic].pop(key.partition, None)
                if not offsets[key.topic]:
                    del offsets[key.topic]
        if key.group in self._groups and not self._groups[key.group]:
            del self._groups[key.group]

    def on_transaction_end(self, producer_id: int, committed: bool) -> None:
        for group_id, offsets in self._pending.pop(producer_id, {}).items():
            self._producers[group_id].discard(producer_id)
            if not self._producers[group_id]:
                del self._producers[group_id]
            for topic, partitions in offsets.items() if committed else ():
                for partition, pending in partitions.items():
                    current = self.get_offset(group_id, topic, partition)
                    if current is None or pending.record_offset > current.record_offset:
                        self._groups.setdefault(group_id, {}).setdefault(topic, {})[partition] = pending
