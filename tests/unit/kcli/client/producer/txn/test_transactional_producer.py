"""The requests of a transactional producer as protocol messages, and how it reads the responses."""

from typing import Any

import pytest

from kcli.client.model import TopicPartition
from kcli.client.producer.txn.transaction import (
    AddPartitions,
    EndTransaction,
    FindCoordinator,
    InitProducerId,
    ProducerEpoch,
    Request,
)
from kcli.client.producer.txn.transactional_producer import partition_errors, request_message
from kcli_protocol.messages.add_partitions_to_txn import (
    AddPartitionsToTxnPartitionResult,
    AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse,
    AddPartitionsToTxnTopic,
    AddPartitionsToTxnTopicResult,
)
from kcli_protocol.messages.end_txn import EndTxnRequest
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest

ME = ProducerEpoch(7, 3)
TOPICS = [AddPartitionsToTxnTopic("a", (0,)), AddPartitionsToTxnTopic("b", (0, 1))]


@pytest.mark.parametrize(
    ("request_", "expected"),
    [
        (FindCoordinator("x"), FindCoordinatorRequest("x", 1)),
        (InitProducerId(ME), InitProducerIdRequest("x", 60_000, 7, 3)),
        (
            AddPartitions(ME, (TopicPartition("b", 1), TopicPartition("a", 0), TopicPartition("b", 0))),
            AddPartitionsToTxnRequest((), "x", 7, 3, TOPICS),
        ),
        (EndTransaction(ME, committed=True), EndTxnRequest("x", 7, 3, committed=True)),
    ],
)
def test_transaction_requests_map_to_protocol_messages(request_: Request, expected: Any) -> None:
    assert request_message(request_, "x", transaction_timeout_ms=60_000) == expected


def test_add_partitions_to_txn_has_an_error_for_each_partition() -> None:
    results = [AddPartitionsToTxnTopicResult("t", [AddPartitionsToTxnPartitionResult(1, 29)])]
    assert partition_errors(AddPartitionsToTxnResponse(results_by_topic_v3_and_below=results)) == {("t", 1): 29}
