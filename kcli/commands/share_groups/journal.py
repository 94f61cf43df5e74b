"""The journal of share groups: their start offsets before each change, a row for each partition."""

from collections.abc import Iterable, Mapping

from kcli.changes.journal import journal_of_changes
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import ShareStart
from kcli.errors import Refused

JOURNAL = journal_of_changes("share-groups")
Row = dict[str, object]


def rows_of(group: str, starts: Mapping[TopicPartition, ShareStart | None]) -> list[Row]:
    """The journal's rows for a group. `startOffset` is null if the group had not read the partition."""
    return [
        {"group": group, "topic": topic, "partition": partition, "startOffset": start and start.offset}
        for (topic, partition), start in sorted(starts.items())
    ]


def current_rows(admin: Admin, groups: Iterable[str]) -> list[Row]:
    """The rows for the current offsets of groups; those that brokers refuse to report are left out."""
    names = tuple(groups)
    answers = admin.list_share_group_offsets(names) if names else {}
    rows: list[Row] = []
    for name, answer in answers.items():
        if not isinstance(answer, Refused):
            rows += rows_of(name, {key: start for key, start in answer.items() if not isinstance(start, Refused)})
    return rows
