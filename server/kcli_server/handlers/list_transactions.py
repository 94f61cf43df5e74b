"""ListTransactions (key 66): the transactional ids that this broker coordinates.

A transaction has to match all filters; empty and negative ones are ignored. Unknown states match nothing, and are
returned. The pattern has to match the whole id.

Errors: COORDINATOR_LOAD_IN_PROGRESS, INVALID_REGULAR_EXPRESSION.
Source: KIP-664, KIP-994 (v1), KIP-1152 (v2).
"""

from collections.abc import Iterator

from kcli_protocol.messages.list_transactions import ListTransactionsRequest, ListTransactionsResponse, TransactionState
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext
from kcli_server.txn.transaction_metadata import BY_LABEL, TransactionMetadata


async def handle(broker: Broker, ctx: RequestContext, request: ListTransactionsRequest) -> ListTransactionsResponse:
    pattern = request.transactional_id_pattern
    if pattern:
        await broker.regex_matcher.validate(pattern)
    transactions: list[TransactionState] = []
    for shard in broker.txn_coordinator.shards:
        await broker.loop_turns.next_turn()
        await shard.wait_until_loaded()
        transactions += _filter_transactions(shard.core.list_transactions(), request, broker.clock.timestamp_ms())
    if pattern:
        ids = [transaction.transactional_id for transaction in transactions]
        matches = set(await broker.regex_matcher.matching_names(pattern, ids))
        transactions = [transaction for transaction in transactions if transaction.transactional_id in matches]
    return ListTransactionsResponse(
        unknown_state_filters=[label for label in request.state_filters if label not in BY_LABEL],
        transaction_states=transactions,
    )


def _filter_transactions(
    transactions: Iterator[tuple[str, TransactionMetadata]], request: ListTransactionsRequest, now_ms: int
) -> Iterator[TransactionState]:
    """The transactions that match all filters except the pattern."""
    states = {BY_LABEL[label] for label in request.state_filters if label in BY_LABEL}
    producer_ids, duration_ms = set(request.producer_id_filters), request.duration_filter
    for transactional_id, txn in transactions:
        if (
            (not producer_ids or txn.producer_id in producer_ids)
            and (not request.state_filters or txn.state in states)
            and (duration_ms < 0 or now_ms - txn.started_ms > duration_ms)
        ):
            yield TransactionState(transactional_id, txn.producer_id, txn.state.label)
