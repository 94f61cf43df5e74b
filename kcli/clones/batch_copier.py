"""Copies batches from the source to the logs of a stopped cluster.

A batch keeps its bytes, with two exceptions. A batch that crosses a bound of its range is cut there. And if aborted
records and markers are left out, committed batches lose their `transactional` flag: a log that ends between a batch and
its marker would otherwise have an open transaction, and read_committed consumers would stop before it.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import groupby

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.clones.schema_copier import SchemaCopier
from kcli.cluster.offline.stopped_cluster import StoppedCluster
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.reader import RangeReader
from kcli_protocol.buffers import Buffer
from kcli_protocol.records import build
from kcli_protocol.records.batch import CONTROL, TRANSACTIONAL, Header, header


class BatchCopier:
    """Writes record batches from a source cluster directly into the log files of a stopped local cluster.

    records, bytes  how many were copied so far, by partition
    is_full         whether it has stopped at `max_bytes`
    """

    def __init__(
        self, local: StoppedCluster, schemas: SchemaCopier | None, *, committed: bool, max_bytes: int | None
    ) -> None:
        self._local = local
        self._schemas = schemas
        self._committed = committed
        self._max_bytes = max_bytes
        self.records = Counter[TopicPartition]()
        self.bytes = Counter[TopicPartition]()
        self._total_bytes = 0
        self.is_full = False

    def copy(self, reader: RangeReader, ranges: Sequence[OffsetRange], bar: ReadProgressBar) -> None:
        """Copy until the ranges end. A signal takes effect between two writes. Raises Failure, Stopped.

        reader  must check CRCs
        """
        deletions = 0
        with DeferredStop(reader.stop):
            for offset_range in ranges:
                self._local.open_log(offset_range.topic_partition, offset_range.start)
            while not reader.is_finished:
                batches = reader.poll()
                for deleted in reader.deleted[deletions:]:
                    self._local.skip_to(deleted.topic_partition, deleted.end)
                deletions = len(reader.deleted)
                self._append(self._within_limit(batches))
                if self.is_full:
                    return
                bar.update(reader.progress)
            for offset_range in ranges:  # its last offsets may have been markers, aborted, or compacted
                self._local.extend_to(offset_range.topic_partition, reader.position(offset_range.topic_partition))

    def _within_limit(self, batches: list[FetchedBatch]) -> list[FetchedBatch]:
        """Return the leading batches that fit into `max_bytes`.

        A run's first batch always does, so that it makes progress.
        """
        if self._max_bytes is None:
            return batches
        for index, batch in enumerate(batches):
            size = batch.head.size * batch.count // batch.head.count
            if self._total_bytes and self._total_bytes + size > self._max_bytes:
                self.is_full = True
                return batches[:index]
            self._total_bytes += size
        return batches

    def _append(self, batches: Sequence[FetchedBatch]) -> None:
        if self._schemas is not None:
            self._schemas.copy_schemas_of(batches)
        for partition, of_partition in groupby(batches, lambda batch: batch.topic_partition):
            pieces = []
            heads = []
            records = 0
            for batch in of_partition:
                head, data = self._local_batch(batch)
                pieces.append(data)
                heads.append(head)
                records += 0 if head.attributes & CONTROL else head.count
            joined = b"".join(pieces)
            self._local.append(partition, joined, verified=heads)
            self.records[partition] += records
            self.bytes[partition] += len(joined)

    def _local_batch(self, batch: FetchedBatch) -> tuple[Header, Buffer]:
        head = batch.head
        data: Buffer = batch.data
        if not batch.is_whole:
            data = build.cut(head, batch.records(), max(batch.start, head.base_offset), batch.end)
            head = header(data)
        if self._committed and head.attributes & TRANSACTIONAL:
            data = build.without_transaction(data)
            head = header(data)
        return head, data
