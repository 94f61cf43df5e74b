"""The summary in the terminal view of one topic: what it holds, which groups consume it, and who may use it."""

from collections.abc import Sequence

from kcli.access import authorizer
from kcli.access.plan import topic_access
from kcli.changes.optional_reads import Unknown
from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, Topic, TopicPartition
from kcli.client.model.acls import Acl
from kcli.clock import wall_clock_ms
from kcli.command_line.suggestions import suggest_command
from kcli.commands.topics import size_cells
from kcli.commands.topics.columns import COMPACT, Configs, may_be_compacted, retention_text
from kcli.commands.topics.size_cells import PartitionSize, Sizes
from kcli.commands.topics.sizes import SIZE_READS, background_read, query_sizes
from kcli.commands.topics.views import summary_lines
from kcli.errors import BrokerError, few_of
from kcli.groups.topic_groups import TopicGroup, TopicGroups, topic_groups
from kcli.list_view import Reads
from kcli.report import printable
from kcli.text.columns import COUNT, SIZE, UNKNOWN_CELL, format_value
from kcli.topics.plan.selection import MIN_ISR
from kcli_protocol.errors import ErrorCode

NO_AUTHORIZER = (ErrorCode.SECURITY_DISABLED, ErrorCode.UNSUPPORTED_VERSION)


class TopicSummary:
    """Creating it starts its reads, so that they run while the command reads the topic's configs."""

    def __init__(self, admin: Admin, topic: Topic, *, waits_for_sizes: bool) -> None:
        self._admin = admin
        self._name = topic.name
        self._leaders = {TopicPartition(topic.name, partition.id): partition.leader for partition in topic.partitions}
        self._asked = SIZE_READS if waits_for_sizes else ()
        reads = Reads(admin)
        self._groups = reads.start(lambda admin: topic_groups(admin, topic))
        self._acls = reads.start(lambda admin: authorizer.acls_of_topic(admin, topic.name))
        self._started = [
            reads.start(background_read(name, self._leaders)) for name in SIZE_READS if name not in self._asked
        ]

    def sizes(self) -> tuple[Sizes, tuple[str, ...]]:
        return query_sizes(self._admin, self._leaders, self._asked, self._started)

    def lines(self, sizes: Sizes, entries: Sequence[ConfigEntry] | None) -> list[str]:
        configs = None if entries is None else {entry.name: entry.value for entry in entries}
        lines = summary_lines("Holds", _amounts([*sizes.values()], configs))
        lines += summary_lines("Configs", _main_configs(configs))
        lines += summary_lines("Groups", _groups_text(self._groups(), self._name))
        if allowed := _allowed_text(self._acls(), self._name):
            lines += summary_lines("Allowed", allowed)
        return lines


def _amounts(sizes: Sequence[PartitionSize], configs: Configs) -> str:
    records = format_value(size_cells.record_count(sizes, may_be_compacted=may_be_compacted(configs)), COUNT)
    text = f"{records} {'record' if records == '1' else 'records'}, "
    text += f"{format_value(size_cells.byte_count(sizes), SIZE)} in one replica"
    last_write_ms = size_cells.total_size(sizes).last_write_ms
    if last_write_ms is None or last_write_ms < 0:
        return text
    return f"{text}, last written {size_cells.write_cell(last_write_ms, wall_clock_ms())}"


def _main_configs(configs: Configs) -> str:
    if configs is None:
        return "unknown"
    retention = retention_text(configs)
    parts = [] if retention == COMPACT else [f"retention {retention}"]
    parts += ["compacted"] if may_be_compacted(configs) else []
    return ", ".join([*parts, f"{MIN_ISR} {configs.get(MIN_ISR) or UNKNOWN_CELL}"])


def _groups_text(result: TopicGroups | Unknown, topic: str) -> str:
    if isinstance(result, Unknown):
        return _unknown_text(result, ("lag", "-t", topic))
    if not result.groups:
        return "none visible" if result.is_complete else "unknown: some groups could not be read"
    running = [_with_lag(group) for group in result.groups if group.has_members]
    stopped = [_with_lag(group) for group in result.groups if not group.has_members]
    parts = [few_of(running), f"without members: {few_of(stopped, most=3)}" if stopped else ""]
    parts.append("" if result.is_complete else "others could not be read")
    return "; ".join(filter(None, parts))


def _with_lag(group: TopicGroup) -> str:
    lag = UNKNOWN_CELL if group.lag is None else f"{'' if group.is_lag_complete else '>='}{group.lag}"
    return f"{printable(group.id)} (lag {lag})"


def _allowed_text(acls: Sequence[Acl] | Unknown, topic: str) -> str | None:
    """Return None if the cluster has no ACLs at all."""
    if not isinstance(acls, Unknown):
        return printable(topic_access.summary_text(acls))
    if isinstance(acls.failure, BrokerError) and acls.failure.code in NO_AUTHORIZER:
        return None
    return _unknown_text(acls, ("acls", "-t", topic))


def _unknown_text(unknown: Unknown, command: Sequence[str]) -> str:
    """`command` shows the same facts, and waits for slow brokers."""
    if isinstance(unknown.failure, BrokerError) and unknown.failure.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        return "unknown to this user"
    return f"unknown; try {suggest_command(*command)}"
