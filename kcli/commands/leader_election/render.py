"""The output of kafka-leader-election.sh, and kcli's own lines about previews."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping

from kcli.client.model import Topic, TopicPartition
from kcli.client.model.moves import ElectionPreview
from kcli.errors import Refused, exception_class, few_of
from kcli.text.java import partition_order
from kcli.text.units import count_of, count_with_s
from kcli_protocol.errors import ErrorCode

UNCLEAN = "Records that these replicas do not have are lost permanently, even if the offline replicas have them."
ELECTION_NAMES = {"PREFERRED": "a preferred election", "UNCLEAN": "an unclean election"}
Answers = Mapping[TopicPartition, Refused | None]


def elected(election_type: str, answers: Answers) -> str:
    """Kafka's lines about the result of an election."""
    completed = [key for key, refused in answers.items() if refused is None]
    unneeded = [key for key, refused in answers.items() if refused and refused.code == ErrorCode.ELECTION_NOT_NEEDED]
    lines = []
    if completed:
        lines.append(f"Successfully completed leader election ({election_type}) for partitions {_names(completed)}")
    if unneeded:
        lines.append(f"Valid replica already elected for partitions {_names(unneeded)}")
    failed = failures(answers)
    for key in partition_order(failed):
        refused = failed[key]
        error = f"{exception_class(refused.code)}: {refused.message}"
        lines.append(f"Error completing leader election ({election_type}) for partition: {key}: {error}")
    return "".join(f"{line}\n" for line in lines)


def failures(answers: Answers) -> Mapping[TopicPartition, Refused]:
    """The partitions that failed; not those whose leader was already the right one."""
    return {
        key: refused for key, refused in answers.items() if refused and refused.code != ErrorCode.ELECTION_NOT_NEEDED
    }


def preview(election_type: str, preview: ElectionPreview) -> str:
    """What an election would do."""
    lines = [
        f"{turn.key}: leader {'none' if turn.leader is None else turn.leader} -> {turn.elected}"
        for turn in preview.turns
    ]
    lines.append(
        f"{count_with_s(len(preview.turns), 'leader')} would change in a leader election ({election_type}); "
        "nothing was changed."
    )
    return "".join(f"{line}\n" for line in lines)


def skipped(preview: ElectionPreview) -> list[str]:
    """The partitions that are left out, with the reasons, a line each."""
    return [f"Skipping {row.topic}-{row.partition}: {row.why}" for row in preview.skipped]


def skipped_by_reason(preview: ElectionPreview) -> list[str]:
    """The partitions that are left out, a line for each reason."""
    return [f"Skipping {line}" for line in _by_reason({row.key: row.why for row in preview.skipped})]


def losses(preview: ElectionPreview, topics: Iterable[Topic]) -> list[str]:
    """What an unclean election may lose: a line for each partition, with the replicas that may have more records."""
    partitions = {
        TopicPartition(topic.name, partition.id): partition for topic in topics for partition in topic.partitions
    }
    lines = []
    for turn in preview.turns:
        partition = partitions[turn.key]
        last_in_sync = partition.isr or partition.elr or partition.last_known_elr
        note = f"; last in sync: {','.join(map(str, last_in_sync))}" if last_in_sync else ""
        lines.append(f"{turn.key}: leader none -> {turn.elected}, which may lack the newest records{note}")
    return [*lines, UNCLEAN]


def summary(election_type: str, answers: Answers, failure_reasons: Mapping[TopicPartition, str]) -> str:
    """kcli's own view of the result of an election: a line for each outcome, however many partitions have it."""
    completed = sorted(key for key, refused in answers.items() if refused is None)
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


def data(election_type: str, answers: Answers, preview: ElectionPreview | None, *, dry_run: bool) -> object:
    """For --output json: schemas/output/leader-election.schema.json."""
    codes = {key: refused and refused.code for key, refused in sorted(answers.items())}
    return {
        "electionType": election_type,
        "dryRun": dry_run,
        "elected": [_row(key) for key, code in codes.items() if code is None],
        "alreadyValid": [_row(key) for key, code in codes.items() if code == ErrorCode.ELECTION_NOT_NEEDED],
        "failed": [
            {**_row(key), "error": refused.name, "message": refused.message}
            for key, refused in sorted(failures(answers).items())
        ],
        "skipped": [{**_row(row.key), "why": row.why} for row in (preview.skipped if preview else ())],
        "moves": [
            {**_row(turn.key), "leader": turn.leader, "elected": turn.elected}
            for turn in (preview.turns if preview and dry_run else ())
        ],
    }


def _row(key: TopicPartition) -> dict[str, object]:
    return {"topic": key.topic, "partition": key.partition}


def _names(keys: Collection[TopicPartition]) -> str:
    return ", ".join(str(key) for key in partition_order(keys))
