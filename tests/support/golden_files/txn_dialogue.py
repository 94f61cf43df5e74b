"""Transactional producers that send the requests of a script to a broker, and print the responses.

    a begins                     InitProducerId for the transactional id `a`
    a begins after=0/1           the same, with its current producer ID and epoch (KIP-360)
    a adds 0/0 t-0 t-1           AddPartitionsToTxn, as that producer and epoch
    a writes 0/0 t-0 sequence=3  Produce, one record
    a takes 0/0 g                AddOffsetsToTxn
    a reads 0/0 g                TxnOffsetCommit
    a commits 0/0 ; a aborts 0/0 EndTxn
    a stands                     DescribeTransactions, once markers are written; `a overdue`: once it is not open
    mark 0/0 t-0 abort           WriteTxnMarkers, as an administrator; coordinator=5: its epoch
    producers t-0 ; read t-0     DescribeProducers; Fetch of committed data: LSO, HW, aborted transactions

`v2` at the end of a line uses transaction version 2. 0/1 means the first producer ID seen in this script, with epoch 1.
Retriable errors are not printed, because one broker takes longer than the other.
"""

from collections.abc import Callable
from typing import Any

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.add_offsets_to_txn import AddOffsetsToTxnRequest
from kcli_protocol.messages.add_partitions_to_txn import AddPartitionsToTxnRequest, AddPartitionsToTxnTopic
from kcli_protocol.messages.describe_producers import DescribeProducersRequest, TopicRequest
from kcli_protocol.messages.describe_transactions import DescribeTransactionsRequest
from kcli_protocol.messages.end_txn import EndTxnRequest
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitRequestPartition,
    TxnOffsetCommitRequestTopic,
)
from kcli_protocol.messages.write_txn_markers import WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.support.waiting import until
from tests.support.workloads.raw_client import WAIT_S, RawClient

AGAIN = {
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,  # the topic was just created
    ErrorCode.NOT_ENOUGH_REPLICAS,  # what Produce returns when the coordinator's error is retriable
}
NOBODY = (-1, -1)
OF_GROUPS, OF_TRANSACTIONS = 0, 1
SOME_BYTES = 1 << 20
Words = list[str]


class TxnDialogue:
    """Runs one script against one broker."""

    def __init__(self, bootstrap: str, prefix: str = "") -> None:
        """Connect to the broker.

        `prefix` is added to transactional IDs, groups and topics, so that several scripts can share a broker.
        """
        self._client, self._prefix = RawClient(bootstrap), prefix
        self._ids: list[int] = []
        self._options: dict[str, str] = {}
        self._v2 = False
        for kind in (OF_GROUPS, OF_TRANSACTIONS):  # the first lookup creates the coordinators' topics
            request = FindCoordinatorRequest(key_type=kind, coordinator_keys=[prefix])
            self._settled(request, 4, lambda response: response.coordinators[0].error_code)

    def close(self) -> None:
        self._client.__exit__(None, None, None)

    def __call__(self, command: str) -> str:
        return "\n".join(self._say(line) for line in command.splitlines())

    def _say(self, line: str) -> str:
        words = line.split()
        self._v2 = "v2" in words
        self._options = dict(word.split("=", 1) for word in words if "=" in word)
        plain = [word for word in words if word != "v2" and "=" not in word]
        alone: dict[str, Callable[[Words], str]] = {
            "mark": self._mark,
            "producers": self._producers,
            "read": self._read,
        }
        if plain[0] in alone:
            return alone[plain[0]](plain[1:])
        verb: Callable[[str, Words], str] = getattr(self, f"_{plain[1]}")
        return verb(self._prefix + plain[0] if plain[0] != "''" else "", plain[2:])

    # producer requests

    def _begins(self, id_: str, words: Words) -> str:
        has = self._producer(self._options["after"]) if "after" in self._options else NOBODY
        response = self._settled(
            InitProducerIdRequest(id_, int(self._options.get("timeout", "60000")), *has), 5, lambda a: a.error_code
        )
        return _word(response.error_code) if response.error_code else self._told(response)

    def _adds(self, id_: str, words: Words) -> str:
        topics = [AddPartitionsToTxnTopic(topic, [index]) for topic, index in map(self._place, words[1:])]

        def codes(response: Any) -> list[int]:
            topic_results = response.results_by_topic_v3_and_below
            return [
                partition.partition_error_code
                for topic_result in topic_results
                for partition in topic_result.results_by_partition
            ]

        request = AddPartitionsToTxnRequest((), id_, *self._producer(words[0]), topics)
        return ", ".join(map(_word, codes(self._settled(request, 3, lambda response: codes(response)[0]))))

    def _writes(self, id_: str, words: Words) -> str:
        producer_id, epoch = self._producer(words[0])
        topic, index = self._place(words[1])
        sequence = int(self._options.get("sequence", "0"))
        data = build(
            [Record(0, 0, None, b"x")],
            producer_id=producer_id,
            producer_epoch=epoch,
            base_sequence=sequence,
            transactional="plainly" not in words,
        )
        topic_data = [TopicProduceData(topic, partition_data=[PartitionProduceData(index, data)])]
        request = ProduceRequest(id_ or None, -1, 5000, topic_data)
        return self._code(request, 12 if self._v2 else 11, lambda a: a.responses[0].partition_responses[0].error_code)

    def _takes(self, id_: str, words: Words) -> str:
        request = AddOffsetsToTxnRequest(id_, *self._producer(words[0]), self._prefix + words[1])
        return self._code(request, 3, lambda response: response.error_code)

    def _reads(self, id_: str, words: Words) -> str:
        topics = [
            TxnOffsetCommitRequestTopic(self._place("t-0")[0], partitions=[TxnOffsetCommitRequestPartition(0, 1)])
        ]
        request = TxnOffsetCommitRequest(id_, self._prefix + words[1], *self._producer(words[0]), topics=topics)
        return self._code(request, 5 if self._v2 else 3, lambda response: response.topics[0].partitions[0].error_code)

    def _commits(self, id_: str, words: Words) -> str:
        return self._ends(id_, words, commit=True)

    def _aborts(self, id_: str, words: Words) -> str:
        return self._ends(id_, words, commit=False)

    def _ends(self, id_: str, words: Words, *, commit: bool) -> str:
        request = EndTxnRequest(id_, *self._producer(words[0]), commit)
        response = self._settled(request, 5 if self._v2 else 4, lambda response: response.error_code)
        return self._told(response) if self._v2 and not response.error_code else _word(response.error_code)

    # admin requests

    def _stands(self, id_: str, words: Words, *passing: str) -> str:
        def code(response: Any) -> int:
            state = response.transaction_states[0]
            ending = state.transaction_state in ("PrepareCommit", "PrepareAbort", *passing)
            return ErrorCode.CONCURRENT_TRANSACTIONS if ending else state.error_code

        state = self._settled(DescribeTransactionsRequest([id_]), 0, code).transaction_states[0]
        if state.error_code:
            return _word(state.error_code)
        partitions = [
            f"{topic.topic.removeprefix(self._prefix)}-{i}" for topic in state.topics for i in topic.partitions
        ]
        return " ".join([state.transaction_state, self._told(state), *sorted(partitions)])

    def _overdue(self, id_: str, words: Words) -> str:
        return self._stands(id_, words, "Ongoing")

    def _mark(self, words: Words) -> str:
        topic, index = self._place(words[1])
        epoch = int(self._options.get("coordinator", "-1"))
        topics = [WritableTxnMarkerTopic(topic, [index])]
        marker = WritableTxnMarker(*self._producer(words[0]), words[2] == "commit", topics, epoch)
        return self._code(
            WriteTxnMarkersRequest([marker]), 1, lambda response: response.markers[0].topics[0].partitions[0].error_code
        )

    def _producers(self, words: Words) -> str:
        topic, index = self._place(words[0])
        response = self._client.call(DescribeProducersRequest([TopicRequest(topic, [index])]), 0)
        partition = response.topics[0].partitions[0]
        lines = (
            f"{self._told(producer)}: sequence {producer.last_sequence}, coordinator {producer.coordinator_epoch},"
            f" open from {producer.current_txn_start_offset}"
            for producer in partition.active_producers
        )
        return "\n".join([_word(partition.error_code), *sorted(lines)])

    def _read(self, words: Words) -> str:
        topic, index = self._place(words[0])
        topics = [FetchTopic(topic, partitions=[FetchPartition(index, partition_max_bytes=SOME_BYTES)])]
        request = FetchRequest(max_wait_ms=0, max_bytes=SOME_BYTES, isolation_level=1, topics=topics)
        partition = self._client.call(request, 12).responses[0].partitions[0]
        aborted_transactions = [
            f"{self._ids.index(transaction.producer_id)} from {transaction.first_offset}"
            for transaction in partition.aborted_transactions
        ]
        aborted = ", ".join(aborted_transactions) or "none"
        return f"stable to {partition.last_stable_offset} of {partition.high_watermark}, aborted: {aborted}"

    # helpers

    def _settled(self, request: Any, version: int, code: Callable[[Any], int]) -> Any:
        """Send a request until the response has no retriable error, and return that response."""
        responses: list[Any] = []

        def attempt() -> bool:
            responses.append(self._client.call(request, version))
            return code(responses[-1]) not in AGAIN

        until(attempt, WAIT_S, "an answer")
        return responses[-1]

    def _code(self, request: Any, version: int, code: Callable[[Any], int]) -> str:
        return _word(code(self._settled(request, version, code)))

    def _told(self, producer: Any) -> str:
        if producer.producer_id not in self._ids:
            self._ids.append(producer.producer_id)
        return f"{self._ids.index(producer.producer_id)}/{producer.producer_epoch}"

    def _producer(self, label: str) -> tuple[int, int]:
        number, _, epoch = label.partition("/")
        return self._ids[int(number)] if int(number) < len(self._ids) else 1 << 40, int(epoch)

    def _place(self, label: str) -> tuple[str, int]:
        topic, _, index = label.rpartition("-")
        return self._prefix + topic, int(index)


def _word(code: int) -> str:
    return ErrorCode(code).name
