"""Runs one program on one broker, on a dedicated topic, and describes the result of each step as text."""

from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count
from time import monotonic
from typing import Any

from kcli.clock import wall_clock_ms
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import (
    add_offsets_to_txn,
    add_partitions_to_txn,
    create_topics,
    delete_records,
    delete_topics,
    describe_configs,
    describe_producers,
    describe_transactions,
    end_txn,
    fetch,
    incremental_alter_configs,
    init_producer_id,
    list_offsets,
    offset_commit,
    offset_fetch,
    offset_for_leader_epoch,
    produce,
    txn_offset_commit,
)
from kcli_protocol.special_timestamps import EARLIEST, LATEST, MAX_TIMESTAMP
from kcli_server.log import checkpoint_formats, file_names
from tests.campaigns.differential.batches import MINUTE_MS, ODDITIES, Timeline, build_batch, describe_batches
from tests.campaigns.differential.known_differences import NO_DIRECTORY
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.raw_client import RawClient

IDEMPOTENT = ("i1", "i2")
TRANSACTIONAL = ("t1", "t2", "old")  # `old` uses the protocol before KIP-890, as librdkafka does
SEQUENCE_ODDITIES = ("gap", "repeat", "new_epoch", "old_epoch")
# What a step may wait for, besides a client's name. The broker has settled when its files no longer change.
SETTLE = "settle"
RESTART = "restart"

TIMEOUT_S = 120
TIMEOUT_MS = TIMEOUT_S * 1000
FETCH_WAIT_MS = 700
SLOW_FETCH_ATTEMPTS = 3
FOREVER_MS = 2**31 - 1
TOPIC_RESOURCE = 2
# Retention and compaction run only during their steps.
IDLE_CONFIGS = {"retention.ms": "-1", "retention.bytes": "-1", "min.cleanable.dirty.ratio": "1"}
TOPIC_CONFIGS = IDLE_CONFIGS | {"segment.ms": "3600000", "message.timestamp.after.max.ms": str(2**62)}
HARMLESS_CONFIG = "flush.messages"
RETRIABLE = (
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
)

WaitingStep = Generator[str, Any, str]


@dataclass
class Producer:
    transactional_id: str | None
    id: int = -1
    epoch: int = -1
    sequence: int = 0
    last_batch: bytes = b""


class Player:
    def __init__(self, node: Node, topic: str, timeline: Timeline) -> None:
        self.topic = topic
        self.results: list[str] = []
        self.compaction_end: int | None = None  # the offset that the cleaner is expected to reach
        self._node = node
        self._directory = node.data / f"{topic}-0"
        self._timeline = timeline
        self._client = self._connect()
        self._configs = dict(TOPIC_CONFIGS)
        self._harmless_values = count(10**9)
        self._producers: dict[str, Producer] = {}
        self._producer_names: dict[int, str] = {}

    def play(self, program: Sequence[str]) -> Generator[str, Any]:
        """Run the program and fill `results`.

        The generator yields what each step waits for, and receives the records that a client read.
        """
        try:
            for step in program:
                _wait_for_next_millisecond()
                verb, *arguments = step.split()
                result = getattr(self, verb)(**dict(argument.split("=") for argument in arguments))
                self.results.append(result if isinstance(result, str) else (yield from result))
        finally:
            self._client.close()

    def reconnect(self) -> None:
        self._client.close()
        self._client = self._connect()
        self._wait_for_leader()

    # -- topics

    def create(self, **configs: str) -> str:
        self._configs |= configs
        entries = [create_topics.CreatableTopicConfig(name, value) for name, value in self._configs.items()]
        topic = create_topics.CreatableTopic(self.topic, 1, 1, configs=entries)
        response = self._client.call(create_topics.CreateTopicsRequest([topic], TIMEOUT_MS))
        assert not response.topics[0].error_code, response
        self._wait_for_leader()
        return "NONE"

    def config(self, **configs: str) -> str:
        self._configs |= configs
        self._alter_configs(configs)
        # Apache Kafka describes a config before it applies it, but applies changes in order.
        self._alter_configs({HARMLESS_CONFIG: str(next(self._harmless_values))})
        return "NONE"

    def recreate(self) -> WaitingStep:
        request = delete_topics.DeleteTopicsRequest([delete_topics.DeleteTopicState(self.topic)], timeout_ms=TIMEOUT_MS)
        assert not self._client.call(request).responses[0].error_code
        yield SETTLE
        # A marker in the new topic would make the sequences of these producers invalid.
        self._producers = {name: producer for name, producer in self._producers.items() if name in IDEMPOTENT}
        return self.create()

    def restart(self) -> WaitingStep:
        yield RESTART
        return (yield from self.files())

    # -- producers

    def produce(self, by: str, records: str, time: str, codec: str = "none", odd: str = "") -> str:
        """Produce a batch.

        `odd` is one of ODDITIES or SEQUENCE_ODDITIES, or `twice` to list the partition twice in the request.
        """
        producer = self._producer(by)
        epoch = producer.epoch + {"new_epoch": by in IDEMPOTENT, "old_epoch": -(producer.epoch > 0)}.get(odd, 0)
        sequence = 0 if epoch > producer.epoch else producer.sequence + 5 * (odd == "gap")
        data = build_batch(
            records,
            self._timeline.timestamp(time),
            codec,
            producer_id=producer.id,
            producer_epoch=epoch,
            base_sequence=-1 if by == "plain" else sequence,
            transactional=by in TRANSACTIONAL,
        )
        is_repeated = odd == "repeat" and bool(producer.last_batch)
        data = producer.last_batch if is_repeated else ODDITIES.get(odd, bytes)(data)
        if by == "old":
            self._add_partition(producer)
        entries = [produce.PartitionProduceData(0, data)] * (2 if odd == "twice" else 1)
        topic = produce.TopicProduceData(self.topic, partition_data=entries)
        result = self._send(
            produce.ProduceRequest(producer.transactional_id, -1, TIMEOUT_MS, [topic]),
            version=11 if by == "old" else 12,
            select=lambda response: _only(_only(response.responses).partition_responses),
        )
        if not result.error_code and not is_repeated and epoch >= producer.epoch:
            producer.epoch = epoch
            producer.sequence = sequence + len(records.split(","))
            producer.last_batch = data
        return _describe(
            result,
            "base_offset",
            "log_start_offset",
            append_time=self._timeline.describe(result.log_append_time_ms),
            record_errors=[error.batch_index for error in result.record_errors],
        )

    def init(self, by: str) -> str:
        """Start a new instance of a producer, which aborts the open transaction of the previous instance."""
        producer = self._producers[by] = Producer(f"{self.topic}-{by}" if by in TRANSACTIONAL else None)
        request = init_producer_id.InitProducerIdRequest(producer.transactional_id, FOREVER_MS)
        response = self._send(request, version=4)
        producer.id = response.producer_id
        producer.epoch = response.producer_epoch
        self._producer_names[producer.id] = by
        return _describe(response, "producer_epoch")

    def commit(self, by: str) -> str:
        return self._end_transaction(by, committed=True)

    def abort(self, by: str) -> str:
        return self._end_transaction(by, committed=False)

    def producers(self) -> str:
        request = describe_producers.DescribeProducersRequest([describe_producers.TopicRequest(self.topic, [0])])
        return "\n".join(
            sorted(
                f"{self._producer_names[state.producer_id]}/{state.producer_epoch}/{state.last_sequence}"
                f" time={self._timeline.describe(state.last_timestamp)} transaction={state.current_txn_start_offset}"
                for state in _partition_of(self._client.call(request)).active_producers
            )
        )

    # -- consumers

    def fetch(self, offset: str, isolation: str = "0", max_bytes: str = "1048576", min_bytes: str = "") -> str:
        """Fetch records. With `min_bytes`, the result also says whether the broker waits for more.

        It then has `next_segment` if a segment begins where the readable records end.
        """
        partition = fetch.FetchPartition(0, fetch_offset=int(offset), partition_max_bytes=int(max_bytes))
        topic = fetch.FetchTopic(self.topic, partitions=[partition])
        request = fetch.FetchRequest(isolation_level=int(isolation), topics=[topic])
        if min_bytes:
            request.min_bytes = int(min_bytes)
            request.max_wait_ms = FETCH_WAIT_MS
        response, waits = self._timed_fetch(request)
        result = _only(_only(response.responses).partitions)
        aborted = result.aborted_transactions and [
            f"{self._producer_names[transaction.producer_id]}@{transaction.first_offset}"
            for transaction in result.aborted_transactions
        ]
        summary = _describe(result, "high_watermark", "last_stable_offset", "log_start_offset", aborted=aborted or [])
        if min_bytes:
            end_offset = result.last_stable_offset if request.isolation_level else result.high_watermark
            end_offset = max(end_offset, result.log_start_offset)  # Kafka's last stable offset can be lower
            summary += f" waits={waits}"
            if end_offset and (self._directory / f"{end_offset:020}.log").exists():
                summary += f" next_segment={end_offset}"
        return "\n".join([summary, *self._describe_batches(bytes(result.records or b""))])

    def list_offsets(self, time: str, isolation: str = "0") -> str:
        special = {"earliest": EARLIEST, "latest": LATEST, "max": MAX_TIMESTAMP}
        result = self._list_offset(special.get(time) or self._timeline.timestamp(time), int(isolation))
        text = _describe(result, "leader_epoch", "offset")
        if time == "latest":
            return f"{text} log_start_offset={self._list_offset(EARLIEST).offset}"
        return f"{text} time={self._timeline.describe(result.timestamp)}"

    def epoch_end(self, epoch: str) -> str:
        partition = offset_for_leader_epoch.OffsetForLeaderPartition(0, -1, int(epoch))
        topic = offset_for_leader_epoch.OffsetForLeaderTopic(self.topic, [partition])
        response = self._client.call(offset_for_leader_epoch.OffsetForLeaderEpochRequest(-1, [topic]))
        return _describe(_partition_of(response), "leader_epoch", "end_offset")

    def commit_offset(self, offset: str, by: str = "plain") -> str:
        if by == "plain":
            partition = offset_commit.OffsetCommitRequestPartition(0, int(offset))
            topics = [offset_commit.OffsetCommitRequestTopic(self.topic, partitions=[partition])]
            request = offset_commit.OffsetCommitRequest(self.topic, topics=topics)
            return _describe(self._send(request, version=9, select=_partition_of))
        producer = self._producer(by)
        if by == "old":
            identity = producer.transactional_id, producer.id, producer.epoch
            self._send(add_offsets_to_txn.AddOffsetsToTxnRequest(*identity, self.topic), version=3)
        partition = txn_offset_commit.TxnOffsetCommitRequestPartition(0, int(offset))
        request = txn_offset_commit.TxnOffsetCommitRequest(
            transactional_id=producer.transactional_id,
            group_id=self.topic,
            producer_id=producer.id,
            producer_epoch=producer.epoch,
            topics=[txn_offset_commit.TxnOffsetCommitRequestTopic(self.topic, partitions=[partition])],
        )
        return _describe(self._send(request, version=3 if by == "old" else 5, select=_partition_of))

    def fetch_offset(self, stable: str = "0") -> str:
        topic = offset_fetch.OffsetFetchRequestTopics(self.topic, partition_indexes=[0])
        group = offset_fetch.OffsetFetchRequestGroup(self.topic, topics=[topic])
        request = offset_fetch.OffsetFetchRequest(groups=[group], require_stable=stable == "1")
        result = self._send(request, version=9, select=lambda response: _only(response.groups))
        return _describe(_partition_of(result), "committed_offset")

    def read(self, client: str) -> WaitingStep:
        """Read the whole topic with a real consumer, at both isolation levels."""
        return (yield client)

    # -- the log on disk

    def delete_records(self, offset: str) -> WaitingStep:
        topic = delete_records.DeleteRecordsTopic(self.topic, [delete_records.DeleteRecordsPartition(0, int(offset))])
        result = _partition_of(self._client.call(delete_records.DeleteRecordsRequest([topic], TIMEOUT_MS)))
        return f"{_describe(result, 'low_watermark')}\n{(yield from self.files())}"

    def compact(self) -> WaitingStep:
        if self._list_offset(EARLIEST).offset > 0:
            yield SETTLE  # or the cleaner would race with the deletion of a segment below the log start offset
        stable_offset = self._list_offset(LATEST, isolation=1).offset
        base_offsets = [int(path.stem) for path in self._directory.glob("*.log")]
        end = max((offset for offset in base_offsets if offset <= stable_offset), default=0)
        self.compaction_end = end if end > self._list_offset(EARLIEST).offset else None
        result = yield from self._files_after({"min.cleanable.dirty.ratio": "0"})
        self.compaction_end = None
        return result

    def expire(self, before: str = "", max_bytes: str = "-1") -> WaitingStep:
        age_ms = wall_clock_ms() - self._timeline.timestamp(before) + MINUTE_MS // 2 if before else -1
        return (yield from self._files_after({"retention.ms": str(age_ms), "retention.bytes": max_bytes}))

    def files(self) -> WaitingStep:
        """Describe the partition's files, with the batches of each segment and the leader epochs."""
        yield SETTLE
        return "\n".join(self._describe_files())

    def _files_after(self, configs: Mapping[str, str]) -> WaitingStep:
        self.config(**configs)
        yield SETTLE
        self.config(**IDLE_CONFIGS)
        return "\n".join(self._describe_files())

    def _describe_files(self) -> Iterator[str]:
        if not self._directory.exists():
            yield NO_DIRECTORY
            return
        names = [path.name for path in self._directory.iterdir() if not path.name.endswith(file_names.DELETED)]
        yield " ".join(str(int(name[:20])) + name[20:] if name[0] == "0" else name for name in sorted(names))
        if file_names.EPOCHS in names:
            yield f"epochs: {checkpoint_formats.parse_epochs((self._directory / file_names.EPOCHS).read_bytes())}"
        for path in sorted(self._directory.glob("*.log")):
            yield from (f"{int(path.stem)}.log: {line}" for line in self._describe_batches(path.read_bytes()))

    # -- requests

    def _connect(self) -> RawClient:
        return RawClient(self._node.bootstrap, wait_s=TIMEOUT_S)

    def _send(self, request: Any, *, version: int, select: Callable[[Any], Any] = lambda response: response) -> Any:
        """Retry a request until the selected part of the response has no retriable error, and return that part."""

        def attempt() -> Any:
            result = select(self._client.call(request, version))
            return None if result.error_code in RETRIABLE else result

        return until(attempt, TIMEOUT_S, f"the coordinator, for {request}")

    def _timed_fetch(self, request: Any) -> tuple[Any, bool]:
        """Return the response, and whether the broker waits. One slow response may be due to the machine's load."""
        for _ in range(SLOW_FETCH_ATTEMPTS):
            start = monotonic()
            response = self._client.call(request, 12)
            if not request.max_wait_ms or (monotonic() - start) * 1000 < 0.95 * request.max_wait_ms:
                return response, False
        return response, True

    def _producer(self, name: str) -> Producer:
        if name != "plain" and name not in self._producers:
            self.init(name)
        return self._producers.get(name) or Producer(None)

    def _add_partition(self, producer: Producer) -> None:
        request = add_partitions_to_txn.AddPartitionsToTxnRequest(
            v3_and_below_transactional_id=producer.transactional_id,
            v3_and_below_producer_id=producer.id,
            v3_and_below_producer_epoch=producer.epoch,
            v3_and_below_topics=[add_partitions_to_txn.AddPartitionsToTxnTopic(self.topic, [0])],
        )

        def is_final() -> bool:
            topic = _only(self._client.call(request, 3).results_by_topic_v3_and_below)
            return _only(topic.results_by_partition).partition_error_code not in RETRIABLE

        until(is_final, TIMEOUT_S, f"the coordinator of {producer.transactional_id}")

    def _end_transaction(self, name: str, *, committed: bool) -> str:
        producer = self._producer(name)
        request = end_txn.EndTxnRequest(producer.transactional_id, producer.id, producer.epoch, committed)
        response = self._send(request, version=3 if name == "old" else 5)
        if not response.error_code and name != "old":
            producer.epoch = response.producer_epoch
            producer.sequence = 0

        def has_markers() -> bool:
            states = self._client.call(describe_transactions.DescribeTransactionsRequest([producer.transactional_id]))
            return not _only(states.transaction_states).transaction_state.startswith("Prepare")

        until(has_markers, TIMEOUT_S, f"the markers of {producer.transactional_id}")
        return _describe(response, "producer_epoch")

    def _alter_configs(self, configs: Mapping[str, str]) -> None:
        changes = [incremental_alter_configs.AlterableConfig(name, 0, value) for name, value in configs.items()]
        resource = incremental_alter_configs.AlterConfigsResource(TOPIC_RESOURCE, self.topic, changes)
        response = self._client.call(incremental_alter_configs.IncrementalAlterConfigsRequest([resource]))
        assert not _only(response.responses).error_code, response
        query = describe_configs.DescribeConfigsResource(TOPIC_RESOURCE, self.topic, list(configs))

        def is_described() -> bool:
            entries = _only(self._client.call(describe_configs.DescribeConfigsRequest([query])).results).configs
            return all(entry.value in (configs[entry.name], f"{configs[entry.name]}.0") for entry in entries)

        until(is_described, TIMEOUT_S, f"{configs} of {self.topic}")

    def _list_offset(self, timestamp: int, isolation: int = 0) -> Any:
        topic = list_offsets.ListOffsetsTopic(self.topic, [list_offsets.ListOffsetsPartition(0, -1, timestamp)])
        return _partition_of(self._client.call(list_offsets.ListOffsetsRequest(-1, isolation, [topic], TIMEOUT_MS)))

    def _wait_for_leader(self) -> None:
        until(lambda: not self._list_offset(LATEST).error_code, TIMEOUT_S, f"the leader of {self.topic}", step_s=0.1)

    def _describe_batches(self, data: bytes) -> list[str]:
        return describe_batches(data, self._timeline, self._producer_names)


def _wait_for_next_millisecond() -> None:
    """Keep two steps from getting the same time from the broker's clock, as with LogAppendTime.

    The first batch with the maximum timestamp would otherwise depend on the broker's speed.
    """
    start_ms = wall_clock_ms()
    until(lambda: wall_clock_ms() > start_ms, TIMEOUT_S, "the next millisecond", step_s=0.001)


def _only(items: Sequence[Any]) -> Any:
    (item,) = items
    return item


def _partition_of(response: Any) -> Any:
    return _only(_only(response.topics).partitions)


def _describe(result: Any, *fields: str, **more: object) -> str:
    values = {name: getattr(result, name) for name in fields} | more
    return " ".join([ErrorCode(result.error_code).name, *(f"{name}={value}" for name, value in values.items())])
