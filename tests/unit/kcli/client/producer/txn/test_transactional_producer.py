"""The requests of a transactional producer as protocol messages, and how it reads the responses."""

from typing import Any

import pytest

from kcli.client.connection import Connection
from kcli.client.pipeline.client_settings import ProducerSettings
from kcli.client.pipeline.network import Network
from kcli.client.producer.txn.transaction import (
    AddPartitions,
    EndTransaction,
    FindCoordinator,
    InitProducerId,
    ProducerEpoch,
    Request,
)
from kcli.client.producer.txn.transactional_producer import TransactionRequests, _errors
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
    ("asked", "expected"),
    [
        (FindCoordinator("x"), FindCoordinatorRequest("x", 1)),
        (InitProducerId(ME), InitProducerIdRequest("x", 60_000, 7, 3)),
        (AddPartitions(ME, (("b", 1), ("a", 0), ("b", 0))), AddPartitionsToTxnRequest((), "x", 7, 3, TOPICS)),
        (EndTransaction(ME, committed=True), EndTxnRequest("x", 7, 3, committed=True)),
    ],
)
def test_requests(asked: Request, expected: Any) -> None:
    settings = ProducerSettings.of({"transactional.id": "x", "transaction.timeout.ms": "60000"}, transactions=True)
    with Network(Connection((("h", 1),), {})) as network:
        assert TransactionRequests(network, settings)._message(asked) == expected


def test_partitions_that_were_announced() -> None:
    rows = [AddPartitionsToTxnTopicResult("t", [AddPartitionsToTxnPartitionResult(1, 29)])]
    assert _errors(AddPartitionsToTxnResponse(results_by_topic_v3_and_below=rows)) == {("t", 1): 29}
