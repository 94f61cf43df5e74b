"""Deleting committed offsets of a group, after they were written to the journal."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.command_line import dry_runs
from kcli.errors import Refused
from kcli.groups import lookup
from kcli.groups.journal import JOURNAL, record_change
from kcli.groups.plan import groups as plan
from kcli.groups.render import consumer_groups as render
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


def partitions_of_topics(admin: Admin, topics: Iterable[str]) -> tuple[tuple[TopicPartition, ...], dict[str, Refused]]:
    """The partitions of `orders` and `orders:0,1`, and the topics that do not exist."""
    scopes = plan.parse_scopes(topics)
    existing = lookup.topics_of_scopes(admin, scopes)
    names = {topic.name for topic in existing}
    missing = {
        name: Refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        for name, numbers in scopes
        if numbers is None and name not in names
    }
    return plan.partitions_in(scopes, existing), missing


def delete_offsets(
    admin: Admin, name: str, partitions: Sequence[TopicPartition], missing: Mapping[str, Refused], *, dry_run: bool
) -> Report:
    """Delete the committed offsets of a group. `missing` has the topics that do not exist."""
    committed = lookup.committed_offsets(admin, [name], {})[name]
    if dry_run:
        return dry_runs.report(
            (
                f"delete the offset {committed[key].offset} of {name} in {key[0]}-{key[1]}"
                for key in sorted(partitions)
                if key in committed
            ),
            [f"Topic {topic} does not exist." for topic in missing],
        )
    answers: dict[TopicPartition, Refused | None] = dict.fromkeys(partitions)
    group_error = None
    if partitions:
        former = {key: committed[key] for key in partitions if key in committed}
        entry = record_change(admin, "delete-offsets", {name: former}) if former else None
        try:
            answers |= admin.delete_group_offsets(name, partitions)
        except Refused as refused:
            group_error = refused
        if group_error or not any(answers[key] is None for key in former):
            JOURNAL.forget(entry)
    failed = {key: error for key, answer in answers.items() if (error := group_error or answer)}
    data = {
        "action": "delete-offsets",
        "group": name,
        "deleted": [{"topic": key[0], "partition": key[1]} for key in sorted(answers) if key not in failed],
        "failed": [
            {"topic": topic, "partition": partition, "error": refused.name, "message": refused.message}
            for (topic, partition), refused in (
                *failed.items(),
                *(((topic, None), refused) for topic, refused in missing.items()),
            )
        ],
    }
    text = render.deleted_offsets(name, answers, missing, group_error)
    return Report(text, data, failed=bool(failed or missing))
