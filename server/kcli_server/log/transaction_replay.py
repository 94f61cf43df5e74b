"""Finds the aborted transactions of segments that have lost their transaction index.

A transaction may begin in an earlier segment than its marker, so batches are replayed from the nearest producer
snapshot on. No file is changed, and a corrupt segment only causes a warning.
"""

import logging
from bisect import bisect_left
from collections.abc import Generator
from contextlib import closing

from kcli_protocol.errors import Rejected
from kcli_server.log import batch_scan, file_names, producer_snapshot_format, producer_snapshots
from kcli_server.log.log_segment import HEADERS_PER_STEP
from kcli_server.log.producer_state_manager import ProducerStateManager
from kcli_server.log.txn_index import AbortedTxn
from kcli_server.ports import Disk

log = logging.getLogger(__name__)


class TransactionReplay:
    def __init__(self, disk: Disk, directory: str) -> None:
        self._disk = disk
        self._directory = directory
        files = filter(None, map(file_names.split, disk.list(directory)))
        self._bases = sorted(base for base, suffix in files if suffix == file_names.LOG)
        self._producers = ProducerStateManager()
        self._next = 0  # `_producers` is the state before the segment with this index

    def aborted_in(self, base: int) -> Generator[int, None, list[AbortedTxn]]:
        """Return the index entries of a segment, yielding the bytes that are read. Ask in ascending order."""
        first = last = bisect_left(self._bases, base)
        while not self._load_snapshot(self._bases[first]) and first > self._next:
            first -= 1
        self._next = last + 1
        for earlier_base in self._bases[first:last]:
            yield from self._replay(earlier_base)
        return (yield from self._replay(base))

    def _load_snapshot(self, base: int) -> bool:
        try:
            entries = producer_snapshot_format.parse(self._disk.read(producer_snapshots.path_of(self._directory, base)))
        except FileNotFoundError, ValueError:
            return False
        self._producers.load_snapshot(entries)
        return True

    def _replay(self, base: int) -> Generator[int, None, list[AbortedTxn]]:
        path = f"{self._directory}/{file_names.stem(base)}{file_names.LOG}"
        aborted = []
        step_began = 0
        self._producers.forget_completed(base)
        with closing(self._disk.open(path)) as file:
            try:
                for number, (at, head, data) in enumerate(batch_scan.batches(file, 0, file.size()), 1):
                    if head.is_transactional and (entry := self._producers.replay(head, data, 0)):
                        aborted.append(entry)
                    if number % HEADERS_PER_STEP == 0:
                        yield at - step_began
                        step_began = at
            except Rejected as error:
                log.warning("Cannot read all transactions of %s: %s", path, error)
                self._producers.clear()  # a missed commit must not become part of a later abort
        return aborted
