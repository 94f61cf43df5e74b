"""The output of kafka-get-offsets.sh and kafka-delete-records.sh, and the additions of kcli."""

from collections.abc import Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.client.model.offsets import LogPosition, RecordDeletion
from kcli.errors import BrokerError, exception_class
from kcli.text.java import partition_order
from kcli.text.joining import join_lines
from kcli.text.tables import table_lines, table_text
from kcli.text.units import count_of, count_with_s

LowWatermarks = Mapping[TopicPartition, int | BrokerError]


def offsets(positions: Sequence[tuple[TopicPartition, LogPosition]]) -> str:
    return "".join(f"{topic}:{index}:{position.offset}\n" for (topic, index), position in positions)


def offsets_table(positions: Sequence[tuple[TopicPartition, LogPosition]]) -> str:
    rows = [(topic, str(index), str(position.offset)) for (topic, index), position in sorted(positions)]
    return table_text(("TOPIC", "PARTITION", "OFFSET"), rows, right=(1, 2)) if rows else ""


def skipped_partition(partition: TopicPartition, error: BrokerError) -> str:
    name = str(partition)
    return f"Skip getting offsets for topic-partition {name} due to error: {java_exception(error)}"


def offsets_data(
    positions: Sequence[tuple[TopicPartition, LogPosition]], failed: Mapping[TopicPartition, BrokerError]
) -> dict[str, object]:
    """Return the offsets and errors of get-offsets for --output json."""
    return {
        "offsets": [
            {
                **_partition_data(partition),
                "offset": position.offset,
                "timestampMs": None if position.timestamp_ms < 0 else position.timestamp_ms,
            }
            for partition, position in positions
        ],
        "failed": _errors_data(failed),
    }


def deleted(low_watermarks: LowWatermarks) -> str:
    """Format each partition's new low watermark or error, as kafka-delete-records.sh prints them."""
    lines = ["Executing records delete operation", "Records delete operation completed:"]
    for partition in partition_order(low_watermarks):
        result = low_watermarks[partition]
        text = f"error: {java_exception(result)}" if isinstance(result, BrokerError) else f"low_watermark: {result}"
        lines.append(f"partition: {partition[0]}-{partition[1]}\t{text}")
    return join_lines(lines)


def deleted_table(low_watermarks: LowWatermarks) -> str:
    """Format the terminal view of the partitions whose records were deleted."""
    starts = {partition: start for partition, start in low_watermarks.items() if not isinstance(start, BrokerError)}
    rows = [(topic, str(index), str(start)) for (topic, index), start in sorted(starts.items())]
    table = table_text(("TOPIC", "PARTITION", "START-OFFSET"), rows, right=(1, 2))
    return f"{table}The partitions now start at these offsets.\n" if rows else ""


def deletion_table(deletions: Sequence[RecordDeletion], failed: Mapping[TopicPartition, BrokerError]) -> list[str]:
    """Return the terminal view of `deletion_preview`."""
    rows = [
        (str(tp), f"{start} -> {until}", str(until - start), str(end - until)) for tp, start, until, end in deletions
    ]
    lines = table_lines(("PARTITION", "START-OFFSET", "DELETED", "KEPT"), rows, right=(2, 3)) if rows else []
    lines += [f"{partition}: {failed[partition].message}" for partition in sorted(failed)]
    total = sum(deletion.until - deletion.start for deletion in deletions)
    return [*lines, f"{count_of(total, 'record')} of {count_of(len(deletions), 'partition')} would be deleted"]


def compacted_topic_error(topic: str) -> str:
    """Why the records of a compacted topic cannot be deleted."""
    return (
        f"The cleanup.policy of {topic} does not include 'delete', so its records can be deleted only by key. "
        "Produce a tombstone for each key, or set cleanup.policy=delete temporarily."
    )


def deletion_preview(deletions: Sequence[RecordDeletion], failed: Mapping[TopicPartition, BrokerError]) -> list[str]:
    """What delete-records would do: a line for each partition, and the total."""
    lines = [
        f"partition: {partition}\tlow_watermark: {start} -> {until}\t"
        f"would delete {count_with_s(until - start, 'record')} and keep {end - until}"
        for partition, start, until, end in deletions
    ]
    lines += [f"partition: {partition}\terror: {java_exception(failed[partition])}" for partition in sorted(failed)]
    total = sum(deletion.until - deletion.start for deletion in deletions)
    return [*lines, f"{count_with_s(total, 'record')} of {count_with_s(len(deletions), 'partition')} would be deleted"]


def deleted_data(
    low_watermarks: LowWatermarks, deletions: Sequence[RecordDeletion], *, dry_run: bool
) -> dict[str, object]:
    """Return the result of delete-records for --output json.

    In a dry run, `low_watermarks` has only failing partitions.
    """
    return {
        "dryRun": dry_run,
        "partitions": [
            {**_partition_data(partition), "lowWatermark": result}
            for partition, result in sorted(low_watermarks.items())
            if not isinstance(result, BrokerError)
        ],
        "failed": _errors_data(
            {partition: result for partition, result in low_watermarks.items() if isinstance(result, BrokerError)}
        ),
        "wouldDelete": [
            {
                **_partition_data(deletion.partition),
                "from": deletion.start,
                "until": deletion.until,
                "endOffset": deletion.end,
            }
            for deletion in deletions
        ],
    }


def java_exception(error: BrokerError) -> str:
    """An error as Java prints an exception."""
    return f"{exception_class(error.code)}: {error.message}"


def _errors_data(failed: Mapping[TopicPartition, BrokerError]) -> list[dict[str, object]]:
    return [
        {**_partition_data(partition), "error": error.name, "message": error.message}
        for partition, error in sorted(failed.items())
    ]


def _partition_data(partition: TopicPartition) -> dict[str, object]:
    return {"topic": partition.topic, "partition": partition.partition}
