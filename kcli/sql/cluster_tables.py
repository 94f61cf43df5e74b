"""The tables about the cluster itself: kcli.topics, kcli.partitions and others. What is not known is NULL."""

from collections.abc import Callable, Iterator
from itertools import chain
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, TopicPartition
from kcli.errors import BrokerError
from kcli.groups import lag
from kcli.groups.lookup import Failed, list_offsets
from kcli.groups.render.lag import replaced_records, unreadable_topics
from kcli.printing import print_message
from kcli.topics import factors
from kcli.topics.plan.selection import combine_descriptions
from kcli_protocol.special_timestamps import EARLIEST, LATEST

Rows = Iterator[tuple[object, ...]]


class ClusterTable(NamedTuple):
    """The definition of a SQL table of cluster metadata, such as kcli.topics or kcli.partitions.

    columns  as in CREATE TABLE
    read     returns the rows, and adds what it cannot read to its second argument
    """

    columns: str
    read: Callable[[Admin, Failed], Rows]

    @property
    def column_names(self) -> list[str]:
        return [column.split()[0] for column in self.columns.split(",")]


def _topics(admin: Admin, failed: Failed) -> Rows:
    topics = admin.describe_topics()
    moves = chain.from_iterable(factors.read_moves(admin, topics).values())
    for description in combine_descriptions(topics, lambda _: (), moves):
        topic = description.topic
        replicas = min(map(description.factor, topic.partitions), default=0) or None
        yield topic.name, topic.id, len(topic.partitions), replicas, topic.internal


def _partitions(admin: Admin, failed: Failed) -> Rows:
    partitions = {
        TopicPartition(topic.name, part.id): part for topic in admin.describe_topics() for part in topic.partitions
    }
    online = [tp for tp, partition in partitions.items() if partition.leader is not None]
    starts, ends = (list_offsets(admin, online, place, failed) for place in (EARLIEST, LATEST))
    for tp, partition in partitions.items():
        yield *tp, partition.leader, partition.replicas, partition.isr, starts.get(tp), ends.get(tp)


def _groups(admin: Admin, failed: Failed) -> Rows:
    yield from admin.list_groups(failed)


def _lag(admin: Admin, failed: Failed) -> Rows:
    polled = lag.poll(admin)
    lags = lag.lags(admin, polled, None)
    if note := unreadable_topics(lags, polled.failed):
        print_message(note)
    for line in replaced_records(lags):
        print_message(line)
    for group in lags:
        for part in group.partitions or ():
            seconds = None if part.lag_ms is None else part.lag_ms / 1000
            records = part.lag if part.first_lost_offset is None else None
            yield group.group, part.topic, part.partition, part.committed, part.end, records, seconds
    failed |= polled.failed


def _brokers(admin: Admin, failed: Failed) -> Rows:
    yield from admin.describe_cluster(fenced=True).brokers


def _configs(admin: Admin, failed: Failed) -> Rows:
    resources = [ConfigResource("topic", topic.name) for topic in admin.list_topics()]
    resources += [ConfigResource("broker", str(broker.id)) for broker in admin.describe_cluster().brokers]
    for resource, configs in admin.describe_configs(resources).items():
        if isinstance(configs, BrokerError):
            failed[" ".join(resource)] = configs
        else:
            yield from ((*resource, config.name, config.value, config.source) for config in configs)


def _acls(admin: Admin, failed: Failed) -> Rows:
    for acl in admin.describe_acls():
        yield *acl.pattern, *acl.entry


TABLES = {
    "topics": ClusterTable("name TEXT, id TEXT, partitions INT, replication_factor INT, internal BOOL", _topics),
    "partitions": ClusterTable(
        "topic TEXT, partition INT, leader INT, replicas INT[], isr INT[], start_offset BIGINT, end_offset BIGINT",
        _partitions,
    ),
    "groups": ClusterTable("group_id TEXT, type TEXT, protocol TEXT, state TEXT", _groups),
    "lag": ClusterTable(
        "group_id TEXT, topic TEXT, partition INT, committed_offset BIGINT, end_offset BIGINT, lag BIGINT, "
        "lag_seconds DOUBLE",
        _lag,
    ),
    "brokers": ClusterTable("id INT, host TEXT, port INT, rack TEXT, fenced BOOL", _brokers),
    "configs": ClusterTable("resource_type TEXT, resource_name TEXT, name TEXT, value TEXT, source TEXT", _configs),
    "acls": ClusterTable(
        "resource_type TEXT, resource_name TEXT, pattern_type TEXT, principal TEXT, host TEXT, operation TEXT, "
        "permission TEXT",
        _acls,
    ),
}
