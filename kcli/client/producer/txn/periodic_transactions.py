"""Sends records in consecutive transactions of a given duration, or without transactions."""

from collections.abc import Callable
from typing import NamedTuple

from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.encoding import Batch
from kcli.client.pipeline.meter import timing
from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.client.producer.producer import Producer
from kcli.client.producer.sender import FailedRecords
from kcli.client.producer.txn.transactional_producer import TransactionalProducer
from kcli.clock import wall_clock_ms
from kcli.errors import Failure

ABORTED = "The open transaction was aborted: read_committed consumers will not see its records."


class TransactionEnd(NamedTuple):
    """How an attempt to abort a transaction has ended. `is_committed` is None if that was not confirmed."""

    notice: str
    is_committed: bool | None


class PeriodicTransactions:
    """Produces in transactions of `duration_ms` each. Without a transactional.id, `producer` is a plain Producer."""

    def __init__(
        self,
        network: Network,
        config: ProducerConfig,
        duration_ms: float = FOREVER_MS,
        *,
        failed: Callable[[FailedRecords], None],
        delivered: Callable[[str, int, Batch], None],
        timestamp_ms: Callable[[], int] = wall_clock_ms,
        offsets: bool = False,
    ) -> None:
        self._transactional: TransactionalProducer | None = None
        self._meter = network.meter
        self.producer: Producer
        if config.transactional_id is None:
            self.producer = Producer(
                network, config, failed=failed, delivered=delivered, timestamp_ms=timestamp_ms, offsets=offsets
            )
        else:
            self.producer = self._transactional = TransactionalProducer(
                network, config, failed=failed, delivered=delivered, timestamp_ms=timestamp_ms, offsets=offsets
            )
            with timing(self._meter, "txn init"):
                self._transactional.start()
        self._duration_ms = duration_ms
        self._began: float | None = None

    def before_send(self, now_ms: float) -> None:
        """Begin a transaction, unless one is open."""
        if self._transactional and self._began is None:
            with timing(self._meter, "txn begin"):
                self._transactional.begin()
            self._began = now_ms

    def after_send(self, now_ms: float) -> None:
        """Commit the transaction if it has been open for `duration_ms`. Raises Failure."""
        if self._began is not None and now_ms - self._began >= self._duration_ms:
            self.finish()

    def finish(self) -> None:
        """Send all records, and commit them. Raises Failure."""
        if self._transactional and self._began is not None:
            with timing(self._meter, "txn commit"):
                self._transactional.commit()
            self._began = None
        else:
            self.producer.flush()

    def abort(self) -> TransactionEnd | None:
        """Abort the open transaction. Returns None if there is none."""
        if self._transactional is None or self._began is None:
            return None
        if self._transactional.is_committing:
            return _complete_commit(self._transactional)
        try:
            with timing(self._meter, "txn abort"):
                self._transactional.abort()
        except Failure as failure:
            return TransactionEnd(f"The open transaction could not be aborted: {failure.message}", is_committed=None)
        return TransactionEnd(ABORTED, is_committed=False)


def _complete_commit(producer: TransactionalProducer) -> TransactionEnd:
    """Wait for a commit that was interrupted. It cannot be aborted, since the coordinator may have accepted it."""
    try:
        producer.wait_for_commit()
    except Failure as failure:
        notice = f"The commit was not confirmed, so the transaction may or may not be committed: {failure.message}"
        return TransactionEnd(notice, is_committed=None)
    return TransactionEnd("The open transaction was committed: its commit had already begun.", is_committed=True)
