"""The log that an offset belongs to. An offset alone does not say that, since logs are truncated and topics recreated.

Source: KIP-320 (leader epochs), KIP-516 (topic ids).
"""

from collections.abc import Mapping
from typing import NamedTuple
from uuid import UUID

from kcli.client.consumer.truncation import NO_EPOCH
from kcli_protocol.ids import ZERO_UUID


class OffsetOrigin(NamedTuple):
    """The id of an offset's topic, and the leader epoch of the record before the offset. Either may be unknown."""

    topic_id: UUID = ZERO_UUID
    epoch: int = NO_EPOCH


class ReadLog(NamedTuple):
    """What a fetcher has seen of a partition's log.

    start         the origin of the offset at which it began
    epoch_starts  for each leader epoch, the first offset that was fetched in it
    """

    start: OffsetOrigin = OffsetOrigin()
    epoch_starts: Mapping[int, int] = {}

    def origin(self, offset: int) -> OffsetOrigin:
        epochs = [epoch for epoch, first_offset in self.epoch_starts.items() if first_offset < offset]
        return OffsetOrigin(self.start.topic_id, max(epochs)) if epochs else self.start
