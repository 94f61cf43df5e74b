"""A measured run of kafka-python's consumer."""

import re
from collections.abc import Callable

from kafka import ConsumerRebalanceListener, KafkaConsumer

from kcli.client.connection import Connection
from kcli.client.kafka_python import call_in_thread
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.errors import Failure
from kcli.perf.consumer_run import ConsumerResult, ConsumerStats, ConsumerTask
from kcli.perf.kafka_python.common import check_cluster, client_metrics, errors_as_failures, now_ms
from kcli.perf.kafka_python.configs import Arguments
from kcli.perf.model import StatsWindow

CLOSE_TIMEOUT_S = 10
LEADING_FLAGS = re.compile(r"^(\(\?[a-zA-Z]+\))+")


class _AssignmentListener(ConsumerRebalanceListener):  # type: ignore[misc]
    def __init__(self, stats: ConsumerStats) -> None:
        self._stats = stats

    def on_partitions_assigned(self, assigned: set[object]) -> None:
        if assigned:
            self._stats.on_assigned()

    def on_partitions_revoked(self, revoked: set[object]) -> None:
        """Do nothing: kafka-python commits the offsets of revoked partitions itself."""


def run_consumer(
    task: ConsumerTask,
    connection: Connection,
    arguments: Arguments,
    *,
    on_window: Callable[[StatsWindow, int, int, int], None],
    notice: Callable[[str], None],
    on_progress: Callable[[int, int, float], None],
    metered: bool,
) -> ConsumerResult:
    """Measure kafka-python's consumer. Raises Failure if the run cannot start; later errors are in the result."""
    selection = task.selection
    # The topic must exist, because kafka-python would let the brokers create it.
    check_cluster(connection, [selection.topic] if selection.topic else [], create=selection.create, notice=notice)
    with errors_as_failures():
        consumer = KafkaConsumer(**arguments)
    stats = ConsumerStats(task, now_ms, on_window=on_window, on_progress=on_progress)
    stopped: BaseException | None = None
    try:
        with DeferredStop(wake=lambda: None) as stop, errors_as_failures():
            _subscribe(consumer, task, stats)
            while not stats.is_over:
                stop.check()
                _poll(consumer, stats)
    except (Failure, KeyboardInterrupt) as error:
        stopped = error
    result = stats.finish(now_ms(), stopped)._replace(client_metrics=client_metrics(consumer) if metered else None)
    try:
        _commit_and_close(consumer)
    except Failure as failure:
        return result._replace(stopped=stopped or failure)
    return result


def _subscribe(consumer: KafkaConsumer, task: ConsumerTask, stats: ConsumerStats) -> None:
    listener = _AssignmentListener(stats)
    if include := task.selection.include:
        # kafka-python also accepts a topic if only the start of its name matches.
        pattern = re.compile(f"(?:{LEADING_FLAGS.sub('', include.pattern)})$", include.flags)
        consumer.subscribe(pattern=pattern, listener=listener)
    else:
        consumer.subscribe([task.selection.topic], listener=listener)


def _poll(consumer: KafkaConsumer, stats: ConsumerStats) -> None:
    count = 0
    size = 0
    for records in consumer.poll(timeout_ms=stats.wait_ms).values():
        count += len(records)
        size += sum(len(record.key or b"") + len(record.value or b"") for record in records)
    stats.add_poll(count, size)


def _commit_and_close(consumer: KafkaConsumer) -> None:
    """Commit offsets and close the consumer. Raises Failure if the commit fails, which `close` would only log."""

    def close() -> None:
        try:
            if consumer.config["group_id"] is not None and consumer.config["enable_auto_commit"]:
                consumer.commit()
        finally:
            consumer.close(autocommit=False)

    try:
        with errors_as_failures():
            call_in_thread(close).result(timeout=CLOSE_TIMEOUT_S)
    except TimeoutError as error:
        raise Failure(f"kafka-python could not commit and leave the group in {CLOSE_TIMEOUT_S} s") from error
