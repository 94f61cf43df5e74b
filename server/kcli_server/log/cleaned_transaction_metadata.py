"""Which batches of a log under compaction belong to aborted transactions, and which markers are still needed.

Every batch is passed in, in order. A marker is needed as long as records of its transaction remain; an entry of the
transaction index is needed as long as its marker remains.
Source: KIP-98, KIP-534.
"""

from collections.abc import Iterable

from kcli_protocol.buffers import Buffer
from kcli_protocol.records.batch import TRANSACTIONAL, Header
from kcli_server.log.producer_state_manager import ABORT, read_marker
from kcli_server.log.txn_index import AbortedTxn


class CleanedTransactionMetadata:
    def __init__(self, aborted: Iterable[AbortedTxn]) -> None:
        self._upcoming = sorted(aborted, key=lambda txn: txn.first_offset, reverse=True)
        # By producer ID: aborted transactions whose marker has not been read yet.
        self._aborted: dict[int, AbortedTxn] = {}
        self._seen: set[int] = set()  # producers whose aborted transaction has data here
        self._committed: set[int] = set()  # producers whose open, not aborted, transaction has data here
        self.kept_aborted: list[AbortedTxn] = []  # of the segment being written

    def begin_segment(self) -> None:
        self.kept_aborted = []

    def _advance_to(self, offset: int) -> None:
        while self._upcoming and self._upcoming[-1].first_offset <= offset:
            txn = self._upcoming.pop()
            self._aborted[txn.producer_id] = txn

    def on_batch_read(self, head: Header) -> bool:
        """Record a data batch; return whether it is aborted."""
        if not head.attributes & TRANSACTIONAL:
            return False
        self._advance_to(head.last_offset)
        if head.producer_id in self._aborted:
            self._seen.add(head.producer_id)
            return True
        self._committed.add(head.producer_id)
        return False

    def on_control_batch_read(self, head: Header, data: Buffer) -> bool:
        """Process a transaction marker during compaction; return whether no record of its transaction remains."""
        self._advance_to(head.last_offset)
        marker = read_marker(data, 0, head) if head.producer_id >= 0 else None
        if marker is None:
            return head.producer_id >= 0 and head.count == 0
        if marker.kind != ABORT:
            empty = head.producer_id not in self._committed
            self._committed.discard(head.producer_id)
            return empty
        txn = self._aborted.pop(head.producer_id, None)
        if txn is not None and head.producer_id in self._seen:
            self._seen.discard(head.producer_id)
            self.kept_aborted.append(txn)
            return False
        return True
