"""Filters fetched batches: hides transaction markers and, with read_committed, aborted records.

A Fetch response lists the aborted transactions that overlap it; each transaction ends at its marker.
Source: KIP-98.
"""

from collections import deque
from collections.abc import Iterable

from kcli_protocol.records.batch import CONTROL, TRANSACTIONAL, Header


class VisibleBatches:
    """Hides transaction markers and aborted batches in one partition's data from a Fetch response.

    The batches must be passed to `is_visible` in offset order.
    """

    def __init__(self, aborted: Iterable[tuple[int, int]]) -> None:
        """`aborted` has the producer id and the first offset of each aborted transaction."""
        self._aborted = deque(sorted(aborted, key=lambda transaction: transaction[1]))
        self._aborted_producers: set[int] = set()

    def is_visible(self, head: Header) -> bool:
        """Return whether a consumer may see the batch. Must be called for every transactional batch and marker."""
        while self._aborted and self._aborted[0][1] < head.next_offset:
            self._aborted_producers.add(self._aborted.popleft()[0])
        if head.attributes & CONTROL:
            self._aborted_producers.discard(head.producer_id)  # the next marker of a producer ends its transaction
            return False
        return not (head.attributes & TRANSACTIONAL and head.producer_id in self._aborted_producers)
