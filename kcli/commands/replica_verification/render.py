"""The output of kafka-replica-verification.sh, and the result of a run as data."""

from collections.abc import Sequence

from kcli.client.model.replicas import BatchDifference, LargestLag

STARTED = "verification process is started"


def difference(difference: BatchDifference) -> str:
    (first, other) = difference.replicas
    (first_batch, other_batch) = difference.batches
    partition = f"partition {difference.partition}"
    if difference.of_offsets:
        return (
            f"{partition}: replica {first}'s offset {first_batch.last_offset} doesn't match "
            f"replica {other}'s offset {other_batch.last_offset}"
        )
    return (
        f"{partition} has unmatched checksum at offset {other_batch.last_offset}; replica {first}'s checksum "
        f"{first_batch.checksum}; replica {other}'s checksum {other_batch.checksum}"
    )


def compacted(topic: str) -> str:
    return (
        f"Topic {topic} is compacted, and brokers compact independently, so healthy replicas can differ. "
        "To compare only new records, use --time -1 and --rounds."
    )


def lag(lag: LargestLag, partitions: int) -> str:
    position = f"partition {lag.partition} at offset {lag.offset}"
    return f"max lag is {lag.records} for {position} among {partitions} partitions"


def data(partitions: int, lag: LargestLag, differences: Sequence[BatchDifference]) -> dict[str, object]:
    """Return the result of a verification as data for --output json."""
    return {
        "partitions": partitions,
        "maxLag": lag.records,
        "differences": [
            {
                "topic": difference.partition.topic,
                "partition": difference.partition.partition,
                "replicas": [
                    {"broker": broker, "offset": batch.last_offset, "checksum": batch.checksum}
                    for broker, batch in zip(difference.replicas, difference.batches, strict=True)
                ],
            }
            for difference in differences
        ],
    }
