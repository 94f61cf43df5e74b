"""Reads compacted origin topics to find dead-letter records whose keys have changed since the failure."""

from collections import defaultdict
from collections.abc import Callable, Iterable

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.dead_letters.key_history import KeyChange, KeyHistory, change_in_topic, producers_hash
from kcli.dead_letters.origins import Origins
from kcli.dead_letters.plan import DeadLetter
from kcli.errors import BrokerError
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import control
from kcli_protocol.records.batch import Record


class NewerValues:
    """Detects whether replaying a dead-letter record would overwrite a newer value in its compacted source topic.

    Each source topic is read when first needed, and incrementally after that. Methods raise Failure.

    all_records  returns all dead-letter records for origins that may be compacted, with the records to send; only
                 the keys are kept in memory
    """

    def __init__(
        self,
        cluster: RangeSource,
        origins: Origins,
        bar: ReadProgressBar,
        all_records: Callable[[], Iterable[tuple[DeadLetter, Record]]],
    ) -> None:
        self._cluster = cluster
        self._origins = origins
        self._bar = bar
        self._all_records = all_records
        self._histories: dict[TopicPartition, KeyHistory] | None = None
        self._hash_names: dict[str, str | None] = {}
        self._up_to_date: set[TopicPartition] = set()
        self._unreadable: set[TopicPartition] = set()

    def refresh(self) -> None:
        """Make later checks include the records that have arrived in the meantime."""
        self._up_to_date.clear()

    def change(self, dead_letter: DeadLetter, record: Record) -> KeyChange | None:
        """Return whether the record's key was updated or deleted in its origin topic after the failure.

        Returns None if the origin topic cannot be read.
        """
        if self._histories is None:
            self._histories = self._empty_histories()
        # The key may be in any partition: producers differ in how they choose one, and topics get more of them.
        topic = str(dead_letter.cause.origin)
        histories = []
        for partition in (TopicPartition(topic, index) for index in range(self._origins.partitions(topic))):
            history = self._histories.get(partition)
            # An original may have come or gone while the keys were collected.
            if history is None or record.key not in history.keys:
                return None
            if partition not in self._up_to_date and partition not in self._unreadable:
                self._catch_up(partition, history)
            if partition in self._unreadable:
                return None
            histories.append(history)
        if topic not in self._hash_names:
            self._hash_names[topic] = producers_hash(histories)
        return change_in_topic(histories, dead_letter, record, self._hash_names[topic])

    def _empty_histories(self) -> dict[TopicPartition, KeyHistory]:
        keys = defaultdict[str, set[bytes]](set)
        offsets = defaultdict[TopicPartition, set[int]](set)
        for dead_letter, record in self._all_records():
            _, topic, partition, offset, *_ = dead_letter.cause
            if topic is not None and record.key is not None:
                keys[topic].add(record.key)
                if partition is not None and offset is not None:
                    offsets[TopicPartition(topic, partition)].add(offset)
        return {
            TopicPartition(topic, index): KeyHistory(keys[topic], offsets[TopicPartition(topic, index)])
            for topic in keys
            for index in range(self._origins.partitions(topic))
        }

    def _catch_up(self, partition: TopicPartition, history: KeyHistory) -> None:
        (log,) = self._cluster.resolve([partition])
        try:
            reader = self._cluster.read([log._replace(start=max(log.start, history.end))], markers=True)
            for batch in reader:
                _add_batch(history, batch)
                self._bar.update(reader.progress)
        except (Corrupt, Rejected, BrokerError) as failure:
            if isinstance(failure, BrokerError) and failure.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                raise
            self._unreadable.add(partition)
        history.end = log.end
        self._up_to_date.add(partition)


def _add_batch(history: KeyHistory, batch: FetchedBatch) -> None:
    """Raises Corrupt, and Rejected for a transaction marker that cannot be decoded."""
    head = batch.head
    if not head.is_control:
        history.add(batch.records(), head.producer_id if head.is_transactional else None)
        return
    for record in batch.records():
        if isinstance(marker := control.decode(record.key, record.value), control.EndTxn):
            history.end_transaction(head.producer_id, is_committed=marker.commit)
