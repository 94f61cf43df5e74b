"""The producers and consumers of a `kcli perf max` step.

Each runs in a separate process, and ends early on a signal.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import FetchConfig, ProducerConfig
from kcli.client.pipeline.encoding import RECORD_OVERHEAD, Batch, Headers
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.stop_signals import DeferredStop, Stopped
from kcli.client.producer.sender import FailedRecords
from kcli.client.producer.txn.periodic_transactions import PeriodicTransactions
from kcli.errors import Failure
from kcli.perf.log_offsets import fetcher_at_end
from kcli.perf.max_rate.model import StepPlan
from kcli.perf.max_rate.plan.timeline import Arrivals, ConsumerReport, ProducerReport, Timeline, add_end_to_end
from kcli.perf.max_rate.probes import ConnectionProbe, CpuProbe
from kcli.perf.model import Latencies
from kcli.perf.payloads import Payloads
from kcli.perf.producer_run import CHUNK_BYTES, MAX_CHUNK, prepare_producer
from kcli_protocol.records.batch import APPEND_TIME

LOOK_MS = 50.0
# A producer that wakes up late by less than this does not count as paused.
MIN_PAUSE_MS = 1.0
# How long a producer waits for the responses to its first records, and to its last ones after it has given up.
GREETING_MS = 3000.0
DRAIN_MS = 2000.0

# A callback that signals that a client is ready, waits, and returns the step's start time.
WaitForStart = Callable[[], float]


class Workload(NamedTuple):
    """The client configs and records that `kcli perf max` uses at every rate that it tries.

    record_bytes       the average size of a record's key, value and headers
    limits_end_to_end  whether the search has a limit on the end-to-end latency, and so must measure it
    run_id             the value of the last header, if consumers may also find the records of other producers
    """

    connection: Connection
    producer: ProducerConfig
    fetch: FetchConfig
    payloads: Payloads
    headers: Headers
    record_bytes: int
    transaction_ms: float
    groups: int
    limits_end_to_end: bool
    run_id: bytes | None


class _StepProducer:
    """One of the producers that together send records at a benchmark step's target rate.

    When the producer's buffer is full, records wait, and the wait counts toward their latency.
    """

    def __init__(self, network: Network, workload: Workload, topic: str, plan: StepPlan, number: int) -> None:
        self._network = network
        self._payloads = workload.payloads
        self._topic = topic
        self._plan = plan
        self._headers = workload.headers
        self._timestamp_ms = int(_wall_clock_ms())
        configs = workload.producer
        self._is_transactional = configs.transactional_id is not None
        if self._is_transactional:  # producers with the same id would fence each other
            configs = configs._replace(transactional_id=f"{configs.transactional_id}-{number}")
        self._transactions = PeriodicTransactions(
            network,
            configs,
            workload.transaction_ms,
            failed=self._on_failed,
            delivered=self._on_delivered,
            timestamp_ms=lambda: self._timestamp_ms,
        )
        self._producer = self._transactions.producer
        self._configs = configs
        # Half of the buffer stays free, so that sending never blocks.
        self._room_bytes = workload.producer.buffer_memory // 2
        chunk_bytes = min(CHUNK_BYTES, self._room_bytes)
        self._chunk = max(
            1, min(MAX_CHUNK, chunk_bytes // (max(self._payloads.largest, workload.record_bytes) + RECORD_OVERHEAD))
        )
        leaders = network.topology.topics[topic].leaders
        self._partition_by_leader = {
            leader.node: partition for partition, leader in leaders.items() if leader.node >= 0
        }
        # A socket that ends at a tunnel or proxy shows nothing of the way behind it.
        is_direct = all(map(workload.connection.route.is_direct, network.topology.nodes.values()))
        self._probed_leaders = [*self._partition_by_leader] if is_direct else []
        self._timeline = Timeline(plan)
        self._connections = ConnectionProbe()
        self._start_ms = 0.0
        self._is_aborting = False
        self._pauses_ms: list[float] = []

    def run(self, wait_for_start: WaitForStart, stop: DeferredStop) -> ProducerReport:
        """Produce until the step ends, falls too far behind, or is throttled.

        Raises Failure if a record is rejected.
        """
        self._warm_up_connections()
        self._start_ms = wait_for_start()
        processors = CpuProbe()
        self._producer.hold = stop
        is_complete = False
        with suppress(Stopped):
            self._send()
            is_complete = self._timeline.arrivals.records == self._timeline.planned
        stopped_ms = self._elapsed_ms()
        written = self._timeline.arrivals.records
        process_busy = processors.process_busy()
        machine_busy = processors.machine_busy()
        if not self._network.throttled:
            with suppress(Stopped):
                self._producer.flush(DRAIN_MS)
        self._timeline.close(stopped_ms, self._elapsed_ms())
        self._end_transaction(commit=is_complete)
        return ProducerReport(
            self._timeline,
            written,
            elapsed_ms=max(stopped_ms, self._plan.writing_ms) if written == self._timeline.planned else stopped_ms,
            is_throttled=self._network.throttled,
            process_busy=process_busy,
            machine_busy=machine_busy,
            pauses_ms=self._pauses_ms,
            places=self._connections.places,
            round_trip_ms=self._connections.round_trip_ms,
        )

    def _elapsed_ms(self) -> float:
        return self._network.now_ms() - self._start_ms

    def _warm_up_connections(self) -> None:
        """Connect and send a record to each leader, so that neither that nor a first transaction is measured."""
        prepare_producer(self._network, self._producer, self._configs, [self._topic])
        self._transactions.before_send(self._network.now_ms())
        for partition in self._partition_by_leader.values():
            value = self._payloads.values(0, 1)[0]
            key = self._payloads.keys(0, 1)[0] if self._payloads.keys else None
            self._producer.send(self._topic, key, value, partition=partition)
        self._producer.flush(GREETING_MS)
        if self._is_transactional:
            self._transactions.finish()

    def _end_transaction(self, *, commit: bool) -> None:
        """Leave no transaction open, since it would block read_committed consumers. Raises Failure."""
        self._producer.hold = None
        if not commit:
            self._is_aborting = True
            self._transactions.abort()
        elif self._is_transactional:
            self._transactions.finish()

    def _send_records(self, first: int, count: int) -> None:
        """Send `count` records, timestamped with their scheduled send time, from which consumers measure latency."""
        overdue_ms = self._elapsed_ms() - self._timeline.pace.moment_ms(first)
        self._timestamp_ms = round(_wall_clock_ms() - overdue_ms)
        chunk = self._payloads.chunk(first, self._payloads.values(first, count), self._headers)
        self._transactions.before_send(self._network.now_ms())
        self._producer.send_chunk(self._topic, chunk, mark=first)

    def _send(self) -> None:
        timeline = self._timeline
        producer = self._producer
        sent = 0
        send_ms = 0.0
        next_probe_ms = 0.0
        while timeline.arrivals.records < timeline.planned and not self._network.throttled:
            elapsed_ms = self._elapsed_ms()
            if timeline.overdue_ms(elapsed_ms) > self._plan.patience_ms:
                return
            if elapsed_ms >= next_probe_ms:
                self._connections.look(filter(None, map(self._network.connection_to, self._probed_leaders)), elapsed_ms)
                next_probe_ms = elapsed_ms + LOOK_MS
            count = min(timeline.pace.due(elapsed_ms), timeline.planned, sent + self._chunk) - sent
            may_send = sent < timeline.planned and producer.held_bytes <= self._room_bytes
            if may_send and count > 0 and (count == self._chunk or elapsed_ms >= send_ms):
                self._send_records(sent, count)
                sent += count
                send_ms = timeline.pace.next_ms(elapsed_ms, sent)
            else:
                wait_ms = max((min(send_ms, next_probe_ms) if may_send else next_probe_ms) - elapsed_ms, 0.0)
                producer.poll(wait_ms)
                pause_ms = self._elapsed_ms() - max(elapsed_ms + wait_ms, self._plan.warmup_ms)
                if pause_ms >= MIN_PAUSE_MS:
                    self._pauses_ms.append(pause_ms)
            self._transactions.after_send(self._network.now_ms())

    def _on_delivered(self, topic: str, partition: int, batch: Batch) -> None:
        if self._is_aborting:  # the timeline is closed
            return
        elapsed_ms = self._elapsed_ms()
        for first, indexes in batch.marks:
            assert isinstance(first, int), "records are marked with the index of the first one of their chunk"
            self._timeline.acknowledge(first, indexes, elapsed_ms)

    def _on_failed(self, failed: FailedRecords) -> None:
        if self._is_aborting:
            return
        _, _, reason = failed.records[0]
        raise Failure(f"Records for {failed.topic} were not accepted: {reason}")


def produce(
    network: Network,
    workload: Workload,
    topic: str,
    plan: StepPlan,
    wait_for_start: WaitForStart,
    stop: DeferredStop,
    *,
    number: int,
) -> ProducerReport:
    return _StepProducer(network, workload, topic, plan, number).run(wait_for_start, stop)


def consume(
    network: Network,
    workload: Workload,
    topic: str,
    plan: StepPlan,
    wait_for_start: WaitForStart,
    stop: DeferredStop,
    *,
    group: int,
    member: int,
) -> ConsumerReport:
    """Run one benchmark consumer: read and count the new records in its share of the partitions, checking CRCs.

    Partitions are assigned without a group coordinator, so that no rebalance disturbs the measurement.
    """
    fetcher = fetcher_at_end(network, workload.fetch, topic, slice(member, None, plan.producers))
    arrivals = Arrivals(plan)
    start_ms = wait_for_start()
    processors = CpuProbe()
    end_to_end = Latencies()
    with suppress(Stopped):
        while (remaining_ms := start_ms + plan.writing_ms - network.now_ms()) > 0 and not network.throttled:
            stop.check()
            batches, _ = fetcher.poll(remaining_ms)
            if run_id := workload.run_id:  # a batch has one producer, and ends with the last header of a record
                batches = [batch for batch in batches if batch.decompressed()[-len(run_id) :] == run_id]
            elapsed_ms = network.now_ms() - start_ms
            arrivals.add(sum(batch.count for batch in batches), elapsed_ms)
            read_ms = _wall_clock_ms()
            for batch in batches:
                if batch.head.attributes & APPEND_TIME:
                    _check_append_time(workload, topic)
                # Older timestamps are not from this step.
                elif elapsed_ms >= plan.warmup_ms and read_ms - batch.head.base_timestamp <= elapsed_ms + 1:
                    add_end_to_end(end_to_end, batch.head, read_ms)
    elapsed_ms = network.now_ms() - start_ms
    return ConsumerReport(
        group,
        arrivals,
        end_to_end=end_to_end,
        elapsed_ms=elapsed_ms,
        is_throttled=network.throttled,
        process_busy=processors.process_busy(),
    )


def _check_append_time(workload: Workload, topic: str) -> None:
    """Raise Failure if the search limits the end-to-end latency, which LogAppendTime timestamps cannot measure."""
    if workload.limits_end_to_end:
        raise Failure(
            f"Topic {topic} has message.timestamp.type=LogAppendTime, so the end-to-end latency is unknown",
            "Specify a --topic with CreateTime, or omit --end-to-end-p99.",
        )


def _wall_clock_ms() -> float:
    return time.time_ns() / 1_000_000
