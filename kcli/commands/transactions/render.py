"""The tables of kafka-transactions.sh: every cell is padded and followed by a tab."""

from collections.abc import Sequence

from kcli.client.model import item_errors
from kcli.client.model.item_errors import Failed
from kcli.client.model.transactions import ActiveProducer, HangingTransaction, Transaction, TransactionListing

NONE = "None"


def listing(transactions: Sequence[TransactionListing]) -> str:
    heading = ("TransactionalId", "Coordinator", "ProducerId", "TransactionState")
    return _table(
        [
            heading,
            *(
                (transaction.id, transaction.coordinator, transaction.producer_id, transaction.state)
                for transaction in transactions
            ),
        ]
    )


def listing_data(transactions: Sequence[TransactionListing], failed: Failed) -> dict[str, object]:
    """Return the document for `list --output json`."""
    return {
        "action": "list",
        "transactions": [
            {
                "transactionalId": transaction.id,
                "coordinator": transaction.coordinator,
                "producerId": transaction.producer_id,
                "state": transaction.state,
            }
            for transaction in transactions
        ],
        "failed": item_errors.errors_data(failed),
    }


def description(transaction: Transaction, now_ms: int) -> str:
    heading = (
        "CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs",
        "CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions",
    )  # fmt: skip
    times = (NONE, NONE) if transaction.start_ms is None else (transaction.start_ms, now_ms - transaction.start_ms)
    partitions = ",".join(str(partition) for partition in transaction.partitions)
    first_cells = (
        transaction.coordinator,
        transaction.id,
        transaction.producer_id,
        transaction.producer_epoch,
        transaction.state,
        transaction.timeout_ms,
    )
    return _table([heading, (*first_cells, *times, partitions)])


def description_data(transaction: Transaction, now_ms: int) -> dict[str, object]:
    """Return the document for `describe --output json`."""
    return {
        "action": "describe",
        "transactionalId": transaction.id,
        "coordinator": transaction.coordinator,
        "producerId": transaction.producer_id,
        "producerEpoch": transaction.producer_epoch,
        "state": transaction.state,
        "timeoutMs": transaction.timeout_ms,
        "startMs": transaction.start_ms,
        "durationMs": None if transaction.start_ms is None else now_ms - transaction.start_ms,
        "partitions": [{"topic": topic, "partition": index} for topic, index in transaction.partitions],
    }


def producers(producers: Sequence[ActiveProducer]) -> str:
    heading = (
        "ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp",
        "CurrentTransactionStartOffset",
    )  # fmt: skip
    return _table(
        [heading, *((*producer[:5], NONE if producer.start is None else producer.start) for producer in producers)]
    )


def producers_data(producers: Sequence[ActiveProducer]) -> dict[str, object]:
    """Return the document for `describe-producers --output json`."""
    return {"action": "describe-producers", "producers": [_producer_data(producer) for producer in producers]}


def hanging(transactions: Sequence[HangingTransaction]) -> str:
    heading = (
        "Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp",
        "Duration(min)",
    )  # fmt: skip
    rows = [
        (
            transaction.topic,
            transaction.partition,
            *transaction.producer[:3],
            -1 if transaction.producer.start is None else transaction.producer.start,
            transaction.producer.last_timestamp_ms,
            transaction.minutes,
        )
        for transaction in transactions
    ]
    return _table([heading, *rows])


def hanging_data(transactions: Sequence[HangingTransaction], failed: Failed) -> dict[str, object]:
    """Return the document for `find-hanging --output json`."""
    return {
        "action": "find-hanging",
        "transactions": [
            {
                "topic": transaction.topic,
                "partition": transaction.partition,
                "minutes": transaction.minutes,
                **_producer_data(transaction.producer),
            }
            for transaction in transactions
        ],
        "failed": item_errors.errors_data(failed),
    }


def _producer_data(producer: ActiveProducer) -> dict[str, object]:
    return {
        "producerId": producer.producer_id,
        "producerEpoch": producer.epoch,
        "coordinatorEpoch": producer.coordinator_epoch,
        "lastSequence": producer.last_sequence,
        "lastTimestampMs": producer.last_timestamp_ms,
        "startOffset": producer.start,
    }


def _table(rows: Sequence[Sequence[object]]) -> str:
    texts = [[str(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*texts, strict=True)]
    return "".join(
        "".join(f"{cell:<{width}}\t" for cell, width in zip(row, widths, strict=True)) + "\n" for row in texts
    )
