"""What a recovered log may contain, determined by the simplest possible code."""

from dataclasses import dataclass, field

from kcli_protocol.records import batch, body
from kcli_protocol.records.batch import Header
from kcli_server.log.partition_log import PartitionLog
from kcli_server.log.producer_state_manager import ProducerStateManager
from kcli_server.log.txn_index import AbortedTxn
from kcli_server.model.log_configs import LogConfig
from tests.sim.inodes import Temper
from tests.support.server_parts.logs import at_time

END = 1 << 40  # beyond every offset


@dataclass
class Truth:
    """The expected state of a recovered log: a contiguous run of `batches` that begins and ends within these bounds."""

    batches: list[bytearray] = field(default_factory=list)  # every batch ever appended, including deleted batches
    first: int = 0  # where an empty log begins
    exists: bool = False  # durably
    start: tuple[int, int] = (0, 0)  # inclusive bounds of the log start offset
    synced: int = 0  # offsets below this survive a power cut
    written: int = 0  # offsets below this survive a kill
    started_anew: bool = False  # a full truncation or deletion is in progress, so an empty log is valid too


class Judge:
    """Compares a recovered log with the batches that were written, by the simplest possible code."""

    def __init__(self, seed: int, truth: Truth, config: LogConfig, log: PartitionLog, temper: Temper) -> None:
        self.truth, self.configs, self.log = truth, config, log
        self.words = f"seed {seed}, {temper.name}"
        self.least = truth.written if temper is Temper.KEEP else truth.synced

    def judge(self) -> None:
        log, truth = self.log, self.truth
        if truth.started_anew and log.leo == log.log_start_offset:
            return
        assert truth.start[0] <= log.log_start_offset <= truth.start[1], self.words
        assert log.leo >= self.least, f"{self.words}: ends at {log.leo}, not at {self.least}"
        if log.leo == log.log_start_offset and log.size == 0:
            return  # the log start offset outlived the records before it
        written = [data for data in truth.batches if batch.header(data).base_offset < log.leo]
        readable = [data for data in written if batch.header(data).last_offset >= log.log_start_offset]
        if written:
            assert batch.header(written[-1]).next_offset == log.leo, f"{self.words}: ends within a batch"
        self._batches(readable)
        heads = [batch.header(data) for data in readable]
        self._indexes(heads)
        self._times(readable)
        self._epochs(heads)
        self._producers(written, [data for data in written if batch.header(data).base_offset >= log.segments[0].base])

    def _batches(self, expected: list[bytearray]) -> None:
        log, actual, offset = self.log, bytearray(), self.log.log_start_offset
        while offset < log.leo:
            part = log.read(offset, 500, log.leo)
            assert part.next_offset > offset, f"{self.words}: nothing at {offset}"
            actual += part.data
            offset = part.next_offset
        assert bytes(actual) == b"".join(expected), f"{self.words}: other bytes"
        for at, _ in batch.headers(actual):
            batch.verify(actual, at)

    def _indexes(self, heads: list[Header]) -> None:
        places = {}
        for segment in self.log.segments:
            data = self.log.files.disk.read(segment.log_path)
            assert len(data) == segment.size, self.words
            batches = list(batch.headers(data))
            assert sum(head.size for _, head in batches) == segment.size, self.words
            places.update({head.last_offset: position for position, head in batches})
            for offset, position in zip(segment.offsets.offsets, segment.offsets.positions, strict=True):
                assert places.get(segment.base + offset) == position, f"{self.words}: index"
            largest, first = -1, segment.base
            for _, head in batches:
                if head.max_timestamp > largest:
                    largest, first = head.max_timestamp, head.last_offset
            assert segment.max_timestamp == (largest, first), f"{self.words}: largest timestamp"
        for head in heads:
            segment = self.log.segments[self.log.segments.floor(head.base_offset)]
            for offset in {head.base_offset, head.last_offset}:
                located = segment.locate(offset)
                assert located is not None, self.words
                assert located[0] == places[head.last_offset], self.words

    def _times(self, here: list[bytearray]) -> None:
        log = self.log
        records = [record for data in here for record in body.of_batch(data) if record.offset >= log.log_start_offset]
        for timestamp in {record.timestamp for record in records[:3] + records[-3:]}:
            first = next(record for record in records if record.timestamp >= timestamp)
            result = at_time(log, timestamp)
            assert result is not None, self.words
            assert (result.timestamp, result.offset) == (first.timestamp, first.offset), f"{self.words}: by time"

    def _epochs(self, heads: list[Header]) -> None:
        for head in heads:
            assert self.log.epochs.epoch_of(head.base_offset) == head.partition_leader_epoch or (
                head.base_offset < self.log.log_start_offset
            ), f"{self.words}: epoch"
        for epoch, start in self.log.epochs.entries:
            assert start < self.log.leo or start == self.log.log_start_offset, f"{self.words}: epoch {epoch}"

    def _producers(self, written: list[bytearray], remaining: list[bytearray]) -> None:
        """Check that the producer state has all that the remaining batches imply.

        The state may also reflect deleted batches.
        """
        expected, _ = _replayed(written)
        rest, aborted = _replayed(remaining)
        for entry in self.log.producers.snapshot_entries():
            assert entry in expected.snapshot_entries() or entry in rest.snapshot_entries(), f"{self.words}: {entry}"
        producer_ids = {entry.producer_id for entry in self.log.producers.snapshot_entries()}
        assert producer_ids >= {entry.producer_id for entry in rest.snapshot_entries()}, (
            f"{self.words}: a producer is forgotten"
        )
        if len(written) == len(remaining):
            assert sorted(self.log.producers.snapshot_entries()) == sorted(expected.snapshot_entries()), (
                f"{self.words}: producers"
            )
            assert self.log.aborted_transactions(0, END) == aborted, f"{self.words}: aborted transactions"
            assert self.log.producers.lso(END) == _first_open(expected), f"{self.words}: LSO"


def _replayed(batches: list[bytearray]) -> tuple[ProducerStateManager, list[AbortedTxn]]:
    states, aborted = ProducerStateManager(), []
    for data in batches:
        ended = states.replay(batch.header(data), data, 0)
        if ended is not None:
            aborted.append(ended)
    return states, aborted


def _first_open(states: ProducerStateManager) -> int:
    return min(
        (entry.txn_first_offset for entry in states.snapshot_entries() if entry.txn_first_offset >= 0), default=END
    )
