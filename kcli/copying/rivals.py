"""Notices that another machine runs the same copy, by the records that it writes among this run's copies. Pure.

Of two runs that write the same records, the one that reads the target back later sees both. The rounds of the runs can
differ, so the other producers' records are also compared with later rounds.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch, own_records
from kcli.client.pipeline.encoding import Batch
from kcli.copying.contents import content_hash
from kcli.errors import Failure
from kcli_protocol.records.batch import Record

# Of each partition. The oldest ones are kept, since a run that is ahead has written them first.
MAX_PROBES = 200


class _Probe(NamedTuple):
    """A record of another producer, with the timestamp with which it was sent."""

    offset: int
    timestamp: int
    content: int


class RivalCheck:
    """Compares a run's copies with the first and the last record that each other producer has written beside them."""

    def __init__(self) -> None:
        self._probes = defaultdict[TopicPartition, list[_Probe]](list)

    def find(self, partition: TopicPartition, sent: Sequence[Batch], others: Iterable[FetchedBatch]) -> int | None:
        """Return the offset of another producer's record that equals one of `sent`, or None.

        others  the batches that other producers have written since the previous call
        """
        probes = [*self._probes[partition], *_probes(others)]
        self._probes[partition] = probes[:MAX_PROBES]
        for batch in sent if probes else ():
            if offsets := {content: offset for offset, time_ms, content in probes if _spans(batch, time_ms)}:
                with suppress(Failure):  # no copy can be compared with a corrupt batch
                    for record in own_records(batch):
                        if (content := content_hash(record, with_timestamp=True)) in offsets:
                            return offsets[content]
        return None


def _spans(batch: Batch, time_ms: int) -> bool:
    return batch.base_ms <= time_ms <= batch.max_ms


def _probes(batches: Iterable[FetchedBatch]) -> list[_Probe]:
    by_producer = defaultdict[int, list[FetchedBatch]](list)
    for batch in batches:
        if batch.head.producer_id >= 0:  # a copy always has a producer id
            by_producer[batch.head.producer_id].append(batch)
    records = list[Record]()
    for first, last in ((written[0], written[-1]) for written in by_producer.values()):
        with suppress(Corrupt):
            if first.has_append_time:  # only the header still has a timestamp that was sent, that of the first record
                for batch in (first, last):
                    records += (record._replace(timestamp=batch.head.base_timestamp) for record in batch.records()[:1])
            else:
                records += [*first.records()[:1], *last.records()[-1:]]
    return [_Probe(record.offset, record.timestamp, content_hash(record, with_timestamp=True)) for record in records]
