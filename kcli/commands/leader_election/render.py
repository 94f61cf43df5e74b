"""The output of kafka-leader-election.sh, plus kcli's election previews and summaries."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping

from kcli.client.model import Topic, TopicPartition
from kcli.client.model.moves import ElectionPreview
from kcli.errors import BrokerError, exception_class, few_of
from kcli.text.java import partition_order
from kcli.text.units import count_of, count_with_s
from kcli_protocol.errors import ErrorCode

UNCLEAN = "Records that these replicas do not have are lost permanently, even if the offline replicas have them."
ELECTION_NAMES = {"PREFERRED": "a preferred election", "UNCLEAN": "an unclean election"}
PartitionErrors = Mapping[TopicPartition, BrokerError | None]


def elected(election_type: str, results: PartitionErrors) -> str:
    """Format the results of an election as Kafka's tool prints them."""
    completed = [partition for partition, rejected in results.items() if rejected is None]
    unneeded = [
        partition for partition, error in results.items() if error and error.code == ErrorCode.ELECTION_NOT_NEEDED
    ]
    lines = []
    if completed:
        lines.append(f"Successfully completed leader election ({election_type}) for partitions {_names(completed)}")
    if unneeded:
        lines.append(f"Valid replica already elected for partitions {_names(unneeded)}")
    failed = failures(results)
    for partition in partition_order(failed):
        rejected = failed[partition]
        error = f"{exception_class(rejected.code)}: {rejected.message}"
        lines.append(f"Error completing leader election ({election_type}) for partition: {partition}: {error}")
    return "".join(f"{line}\n" for line in lines)


def failures(results: PartitionErrors) -> Mapping[TopicPartition, BrokerError]:
    """Return the partitions whose election failed, except those with ELECTION_NOT_NEEDED."""
    return {
        partition: error
        for partition, error in results.items()
        if error and error.code != ErrorCode.ELECTION_NOT_NEEDED
    }


def preview(election_type: str, preview: ElectionPreview) -> str:
    """Format the leader changes that an election would make."""
    lines = [
        f"{change.topic_partition}: leader {'none' if change.leader is None else change.leader} -> {change.elected}"
        for change in preview.turns
    ]
    lines.append(
        f"{count_with_s(len(preview.turns), 'leader')} would change in a leader election ({election_type}); "
        "nothing was changed."
    )
    return "".join(f"{line}\n" for line in lines)


def skipped(preview: ElectionPreview) -> list[str]:
    """Return a line for each partition that the election skips, with the reason."""
    return [f"Skipping {skip.topic}-{skip.partition}: {skip.why}" for skip in preview.skipped]


def skipped_by_reason(preview: ElectionPreview) -> list[str]:
    """Return a line for each reason why the election skips partitions."""
    return [f"Skipping {line}" for line in _by_reason({skip.topic_partition: skip.why for skip in preview.skipped})]


def losses(preview: ElectionPreview, topics: Iterable[Topic]) -> list[str]:
    """Describe what an unclean election may lose: a line per partition, with the replicas that were last in sync."""
    partitions = {
        TopicPartition(topic.name, partition.id): partition for topic in topics for partition in topic.partitions
    }
    lines = []
    for change in preview.turns:
        partition = partitions[change.topic_partition]
        last_in_sync = partition.isr or partition.elr or partition.last_known_elr
        note = f"; last in sync: {','.join(map(str, last_in_sync))}" if last_in_sync else ""
        lines.append(
            f"{change.topic_partition}: leader none -> {change.elected}, which may lack the newest records{note}"
        )
    return [*lines, UNCLEAN]


def summary(election_type: str, results: PartitionErrors, failure_reasons: Mapping[TopicPartition, str]) -> str:
    """Summarize the results of an election in kcli's format: one line per outcome rather than per partition."""
    completed = sorted(partition for partition, rejected in results.items() if rejected is None)
    lines = [f"Elected a new leader for {few_of(completed)}."] if completed else []
    lines += [f"Could not elect a leader for {line}" for line in _by_reason(failure_reasons)]
    return "".join(f"{line}\n" for line in lines or [f"No partition needs {ELECTION_NAMES[election_type]}."])


def _by_reason(reasons: Mapping[TopicPartition, str]) -> list[str]:
    partitions_by_reason = defaultdict[str, list[TopicPartition]](list)
    for partition, reason in sorted(reasons.items()):
        partitions_by_reason[reason].append(partition)
    return [
        f"{first}: {reason.removesuffix('.')}."
        + (f" The same for {count_of(len(others), 'more partition')}." if others else "")
        for reason, (first, *others) in partitions_by_reason.items()
    ]


def data(election_type: str, results: PartitionErrors, preview: ElectionPreview | None, *, dry_run: bool) -> object:
    """Return the document for --output json, as defined by schemas/output/leader-election.schema.json."""
    codes = {partition: error and error.code for partition, error in sorted(results.items())}
    return {
        "electionType": election_type,
        "dryRun": dry_run,
        "elected": [_partition_data(partition) for partition, code in codes.items() if code is None],
        "alreadyValid": [
            _partition_data(partition) for partition, code in codes.items() if code == ErrorCode.ELECTION_NOT_NEEDED
        ],
        "failed": [
            {**_partition_data(partition), "error": rejected.name, "message": rejected.message}
            for partition, rejected in sorted(failures(results).items())
        ],
        "skipped": [
            {**_partition_data(skip.topic_partition), "why": skip.why} for skip in (preview.skipped if preview else ())
        ],
        "moves": [
            {**_partition_data(change.topic_partition), "leader": change.leader, "elected": change.elected}
            for change in (preview.turns if preview and dry_run else ())
        ],
    }


def _partition_data(partition: TopicPartition) -> dict[str, object]:
    return {"topic": partition.topic, "partition": partition.partition}


def _names(partitions: Collection[TopicPartition]) -> str:
    return ", ".join(str(partition) for partition in partition_order(partitions))
