"""Transactions on one broker: the responses to producers, consumers and administrators."""

import asyncio
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER
from kcli_protocol.messages.add_offsets_to_txn import AddOffsetsToTxnRequest
from kcli_protocol.messages.describe_transactions import DescribeTransactionsRequest, TopicData, TransactionState
from kcli_protocol.messages.end_txn import EndTxnRequest
from kcli_protocol.messages.fetch import AbortedTransaction
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest, InitProducerIdResponse
from kcli_protocol.messages.list_transactions import ListTransactionsRequest
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics
from kcli_protocol.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitRequestPartition,
    TxnOffsetCommitRequestTopic,
)
from kcli_protocol.records import batch
from kcli_server.broker.coordinators.txn_coordinator import PATIENCE_MS
from kcli_server.broker.partitions.purgatory import DelayedFetch
from kcli_server.handlers.txn_offset_commit import FIRST_ADDING_VERSION, FIRST_ID_VERSION
from kcli_server.model.coordination import Producer
from tests.support.server_parts.data_plane import DataPlane
from tests.unit.server.handlers.transactions import V1, V2, Client, coordinating, mark, read


async def settled(plane: DataPlane, transactional_id: str = "t") -> str:
    """Wait until the transaction's markers are written, and return the state of the transactional ID."""
    while True:
        state = (await plane.call(DescribeTransactionsRequest([transactional_id]), 0)).transaction_states[0]
        if not str(state.transaction_state).startswith("Prepare"):
            return str(state.transaction_state)
        await asyncio.sleep(0.01)


async def begun(plane: DataPlane, version: int = V2) -> Client:
    client = Client(plane, version=version)
    assert await client.init() == ErrorCode.NONE
    if version < V2:
        assert await client.add("a", 0) == [ErrorCode.NONE]
    return client


@pytest.mark.parametrize("version", [V1, V2])
@pytest.mark.parametrize("commit", [True, False])
async def test_read_committed_fetch_returns_records_only_after_the_txn_ends(version: int, commit: bool) -> None:
    p = coordinating(a=1)
    client = await begun(p, version)
    assert (await client.send(b"x")).base_offset == 0
    open_now = await read(p)
    assert (open_now.last_stable_offset, open_now.high_watermark, open_now.records) == (0, 1, b"")
    assert (await client.end(commit)).error_code == ErrorCode.NONE
    assert await settled(p) == ("CompleteCommit" if commit else "CompleteAbort")
    ended = await read(p)
    assert (ended.last_stable_offset, ended.high_watermark) == (2, 2)
    assert isinstance(ended.records, bytes | memoryview)
    assert [head.is_control for _, head in batch.headers(ended.records)] == [False, True]
    assert list(ended.aborted_transactions or ()) == ([] if commit else [AbortedTransaction(1000, 0)])


async def test_transactions_v2_bump_the_producer_epoch_on_every_end_txn() -> None:
    p = coordinating(a=1)
    client = await begun(p)
    for epoch in range(3):
        assert client.producer == (1000, epoch)
        assert (await client.send(b"x")).error_code == ErrorCode.NONE
        assert (await client.end(commit=True)).error_code == ErrorCode.NONE
    assert await settled(p) == "CompleteCommit"


async def test_produce_to_a_partition_not_added_to_the_transaction_is_rejected() -> None:
    """KIP-890: the error depends on the version of Produce."""

    p = coordinating(a=1, b=1)
    client = await begun(p, V1)
    assert (await client.send(b"x", "b")).error_code == ErrorCode.TRANSACTION_ABORTABLE
    client.version = 10
    assert (await client.send(b"x", "b")).error_code == ErrorCode.INVALID_TXN_STATE


async def test_late_batch_after_end_txn_does_not_open_a_hanging_transaction() -> None:
    """KIP-890: no coordinator would ever end that transaction."""

    p = coordinating(a=1)
    client = await begun(p, V1)
    assert (await client.send(b"x")).error_code == ErrorCode.NONE
    await client.end(commit=True)
    assert await settled(p) == "CompleteCommit"
    assert (await client.send(b"late")).error_code == ErrorCode.TRANSACTION_ABORTABLE
    assert (await read(p)).last_stable_offset == 2


async def test_late_transactions_v2_batch_gets_invalid_producer_epoch() -> None:
    p = coordinating(a=1)
    client = await begun(p)
    assert (await client.send(b"x")).error_code == ErrorCode.NONE
    previous = client.producer
    await client.end(commit=True)
    await settled(p)
    client.producer, client.sequences = previous, {("a", 0): 1}
    assert (await client.send(b"late")).error_code == ErrorCode.INVALID_PRODUCER_EPOCH


async def test_produce_gets_invalid_txn_state_if_the_transaction_aborts_during_verification() -> None:
    """KIP-890: the coordinator's response was about a transaction that has since ended."""

    p = coordinating(a=1)
    client = await begun(p, V1)
    verify = p.broker.txn_verification.verify

    async def slowly(*args: object) -> object:
        codes = await verify(*args)  # type: ignore[arg-type]
        assert await mark(p, client.producer, commit=False) == ErrorCode.NONE
        return codes

    p.broker.txn_verification.verify = slowly  # type: ignore[method-assign, assignment]
    assert (await client.send(b"x")).error_code == ErrorCode.INVALID_TXN_STATE


async def test_transactional_produce_to_a_follower_gets_not_leader_or_follower() -> None:
    """A follower may lack the transaction's records; a transaction error would make the producer abort needlessly."""

    p = coordinating(a=1)
    client = await begun(p)
    assert (await client.send(b"x")).error_code == ErrorCode.NONE
    p.publish(p.registration("a", leader=2, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    assert (await client.send(b"y")).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_losing_leadership_during_txn_verification_gets_not_leader() -> None:
    p = coordinating(a=1)
    client = await begun(p)
    verify = p.broker.txn_verification.verify

    async def slowly(*args: object) -> object:
        codes = await verify(*args)  # type: ignore[arg-type]
        p.partition("a").log.producers.verifications.clear()
        p.publish(p.registration("a", leader=2, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
        return codes

    p.broker.txn_verification.verify = slowly  # type: ignore[method-assign, assignment]
    assert (await client.send(b"x")).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_fenced_producer_is_rejected_by_produce_add_partitions_and_end_txn() -> None:
    p = coordinating(a=1)
    old, new = await begun(p, V1), Client(p, version=V1)
    assert (await old.send(b"x")).error_code == ErrorCode.NONE
    assert await new.init() == ErrorCode.NONE  # returns once the old producer's transaction is aborted
    assert new.producer == (1000, 2)
    assert (await old.send(b"y")).error_code == ErrorCode.INVALID_PRODUCER_EPOCH
    assert await old.add("a", 0) == [ErrorCode.PRODUCER_FENCED]
    with pytest.raises(Rejected) as fenced:
        await old.end(commit=True)
    assert fenced.value.code == ErrorCode.PRODUCER_FENCED
    with pytest.raises(Rejected) as before_v2:
        await p.call(EndTxnRequest("t", *old.producer, True), 1)
    assert before_v2.value.code == ErrorCode.INVALID_PRODUCER_EPOCH


async def test_concurrent_transactions_is_returned_after_a_bounded_wait() -> None:
    p = coordinating(a=1, b=1)
    client = await begun(p, V1)
    await client.send(b"x")
    p.publish(p.registration("a", leader=NO_LEADER, epoch=1))  # no leader can write the marker
    await client.end(commit=True)
    started = asyncio.get_running_loop().time()
    assert await client.add("b", 0) == [ErrorCode.CONCURRENT_TRANSACTIONS]
    assert await client.init() == ErrorCode.CONCURRENT_TRANSACTIONS
    waited_s = asyncio.get_running_loop().time() - started
    assert round(waited_s * 1000) == 2 * PATIENCE_MS


async def test_admin_can_abort_a_hanging_transaction_with_write_txn_markers() -> None:
    """KIP-664: a marker with the producer's own epoch."""

    p = coordinating(a=1)
    client = await begun(p, V1)
    await client.send(b"x")
    assert await mark(p, Producer(1000, -1), commit=False) == ErrorCode.INVALID_PRODUCER_EPOCH
    assert await mark(p, client.producer, commit=False, epoch=5) == ErrorCode.NONE
    assert (await read(p)).last_stable_offset == 2
    assert await mark(p, client.producer, commit=False, epoch=4) == ErrorCode.TRANSACTION_COORDINATOR_FENCED


async def test_transactions_v2_marker_needs_a_bumped_producer_epoch() -> None:
    """KIP-1228; a marker that was already written may be repeated."""

    p = coordinating(a=1)
    client = await begun(p)
    await client.send(b"x")
    assert await mark(p, Producer(1000, 0), commit=True, version=2) == ErrorCode.INVALID_PRODUCER_EPOCH
    assert await mark(p, Producer(1000, 1), commit=True, version=2) == ErrorCode.NONE
    assert await mark(p, Producer(1000, 1), commit=True, version=2) == ErrorCode.NONE
    assert await mark(p, Producer(1000, 0), commit=True, version=2) == ErrorCode.INVALID_PRODUCER_EPOCH


async def test_add_partitions_with_an_unknown_partition_adds_none_of_the_others() -> None:
    p = coordinating(a=1)
    client = await begun(p, V1)
    codes = await client.add("a", 0, 7)
    assert codes == [ErrorCode.OPERATION_NOT_ATTEMPTED, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]


async def test_invalid_init_producer_id_and_end_txn_requests_are_rejected() -> None:
    p = coordinating(a=1)
    for begins, code in (
        (InitProducerIdRequest("", 1000), ErrorCode.INVALID_REQUEST),
        (InitProducerIdRequest("t", 1000, 5, -1), ErrorCode.INVALID_REQUEST),
        (InitProducerIdRequest("t", 0), ErrorCode.INVALID_TRANSACTION_TIMEOUT),
    ):
        assert await p.call(begins, 4) == InitProducerIdResponse(0, code, -1, -1)
    for request, code in (
        (EndTxnRequest("nobody", 1, 1, True), ErrorCode.INVALID_PRODUCER_ID_MAPPING),
        (EndTxnRequest("", 1, 1, True), ErrorCode.INVALID_REQUEST),
    ):
        with pytest.raises(Rejected) as rejected:
            await p.call(request, 4)
        assert rejected.value.code == code, request


async def test_delayed_fetch_is_woken_by_the_end_of_a_transaction() -> None:
    """The response does not wait for min_bytes, because a marker is small."""

    p = coordinating(a=1)
    client = await begun(p)
    await client.send(b"x" * 1000)
    waits = DelayedFetch([p.partition("a")], 500, 60_000, follows=False)
    await client.end(commit=True)
    assert await waits.wait()


@pytest.mark.timeout(20)
async def test_list_transactions_pattern_cannot_cause_catastrophic_backtracking() -> None:
    """Python's own regular expressions would need 2**60 steps."""

    p = coordinating()
    await Client(p, "a" * 60).init()
    response = await p.call(ListTransactionsRequest(transactional_id_pattern="(a+)+b"), 2)
    assert response.transaction_states == []


async def test_transactional_ids_are_listed_with_filters_and_described() -> None:
    p = coordinating(a=2)
    client = await begun(p, V1)
    started = p.clock.timestamp_ms()
    await client.add("a", 1)
    other = Client(p, "other")
    await other.init()

    async def listed(**filters: object) -> list[str]:
        response = await p.call(ListTransactionsRequest(**filters), 2)  # type: ignore[arg-type]
        return sorted(state.transactional_id for state in response.transaction_states)

    assert await listed() == ["other", "t"]
    assert await listed(state_filters=["Ongoing", "Strange"]) == ["t"]
    assert await listed(state_filters=["Strange"]) == []
    assert await listed(producer_id_filters=[1001]) == ["other"]
    assert await listed(transactional_id_pattern="oth.*") == ["other"]
    assert await listed(transactional_id_pattern="oth") == []
    # An ID that never began a transaction matches any duration, as in Kafka.
    assert await listed(duration_filter=1000) == ["other"]
    response = await p.call(ListTransactionsRequest(["Strange"]), 2)
    assert response.unknown_state_filters == ["Strange"]
    with pytest.raises(Rejected) as rejected:
        await listed(transactional_id_pattern="oth[")
    assert rejected.value.code == ErrorCode.INVALID_REGULAR_EXPRESSION

    t, unknown = (await p.call(DescribeTransactionsRequest(["t", "nobody"]), 0)).transaction_states
    assert t == TransactionState(0, "t", "Ongoing", 60_000, started, 1000, 0, [TopicData("a", [0, 1])])
    assert unknown.error_code == ErrorCode.TRANSACTIONAL_ID_NOT_FOUND


@pytest.mark.parametrize("commit", [True, False])
@pytest.mark.parametrize("version", [3, FIRST_ADDING_VERSION, FIRST_ID_VERSION])
async def test_txn_offset_commit_takes_effect_only_if_the_transaction_commits(commit: bool, version: int) -> None:
    p = coordinating(a=1)
    p.create("__consumer_offsets", 1, cleanup_policy="compact")
    client = await begun(p, V2 if version >= FIRST_ADDING_VERSION else V1)
    if version < FIRST_ADDING_VERSION:
        offsets = await p.call(AddOffsetsToTxnRequest("t", *client.producer, "g"), 3)
        assert offsets.error_code == ErrorCode.NONE
    name = {"topic_id": p.broker.image.topics["a"].topic_id} if version >= FIRST_ID_VERSION else {"name": "a"}
    partitions = [TxnOffsetCommitRequestPartition(0, 42), TxnOffsetCommitRequestPartition(9)]
    topics = [TxnOffsetCommitRequestTopic(**name, partitions=partitions)]
    request = TxnOffsetCommitRequest("t", "g", *client.producer, topics=topics)
    response = await p.call(request, version)
    codes = {
        partition.partition_index: partition.error_code for topic in response.topics for partition in topic.partitions
    }
    assert codes == {0: ErrorCode.NONE, 9: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
    assert await committed(p) == -1
    await client.end(commit)
    await settled(p)
    assert await committed(p) == (42 if commit else -1)


async def test_txn_offset_commit_for_an_unknown_topic_id_is_rejected() -> None:
    p = coordinating(a=1)
    p.create("__consumer_offsets", 1, cleanup_policy="compact")
    client = await begun(p, V2)
    unknown = TxnOffsetCommitRequestTopic(topic_id=UUID(int=9), partitions=[TxnOffsetCommitRequestPartition(0, 42)])
    response = await p.call(TxnOffsetCommitRequest("t", "g", *client.producer, topics=[unknown]), FIRST_ID_VERSION)
    (topic,) = response.topics
    assert (topic.topic_id, topic.partitions[0].error_code) == (UUID(int=9), ErrorCode.UNKNOWN_TOPIC_ID)


async def test_txn_offset_commit_without_add_offsets_to_txn_is_rejected() -> None:
    p = coordinating(a=1)
    p.create("__consumer_offsets", 1, cleanup_policy="compact")
    client = await begun(p, V1)
    topics = [TxnOffsetCommitRequestTopic("a", partitions=[TxnOffsetCommitRequestPartition(0, 42)])]
    request = TxnOffsetCommitRequest("t", "g", *client.producer, topics=topics)
    for version, code in ((3, ErrorCode.INVALID_TXN_STATE), (4, ErrorCode.TRANSACTION_ABORTABLE)):
        with pytest.raises(Rejected) as rejected:
            await p.call(request, version)
        assert rejected.value.code == code


async def committed(p: DataPlane) -> int:
    group = OffsetFetchRequestGroup("g", topics=[OffsetFetchRequestTopics("a", partition_indexes=[0])])
    response = await p.call(OffsetFetchRequest(groups=[group]), 8)
    return int(response.groups[0].topics[0].partitions[0].committed_offset)
