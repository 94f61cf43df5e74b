"""Log directories: the requested brokers and topics, and the sizes of topics on all brokers."""

import re
from collections.abc import Collection, Iterable, Mapping

from kcli.client.model import Topic
from kcli.client.model.moves import LogDirectory
from kcli.commands.log_dirs.model import TopicSize
from kcli.errors import Failure

MAX_ID = (1 << 31) - 1


def split(text: str) -> tuple[str, ...]:
    """Split a comma-separated list, dropping duplicates and empty items."""
    return tuple(dict.fromkeys(item for item in text.split(",") if item))


def brokers(text: str, existing: Collection[int]) -> tuple[int, ...]:
    """Return the broker ids that `text` lists, or all brokers if it is empty. Raises Failure for an unknown broker."""
    requested = []
    for item in split(text):
        if not re.fullmatch(r"[+-]?[0-9]{1,40}", item) or abs(int(item)) > MAX_ID:
            raise Failure(f'For input string: "{item}"', "--broker-list expects broker ids, such as 0,1,2")
        requested.append(int(item))
    if missing := sorted({*requested}.difference(existing)):
        raise Failure(
            f"ERROR: The given brokers do not exist from --broker-list: {','.join(map(str, missing))}. "
            f"Current existent brokers: {','.join(map(str, sorted(existing)))}"
        )
    return tuple(sorted({*(requested or existing)}))


def with_topics(
    directories: Mapping[int, tuple[LogDirectory, ...]], topics: Collection[str]
) -> Mapping[int, tuple[LogDirectory, ...]]:
    """Limit each log directory to the replicas of `topics`; keep all replicas if `topics` is empty."""
    if not topics:
        return directories
    return {
        broker: tuple(
            directory._replace(replicas=tuple(replica for replica in directory.replicas if replica.topic in topics))
            for directory in log_dirs
        )
        for broker, log_dirs in directories.items()
    }


def by_topic(directories: Mapping[int, Iterable[LogDirectory]], topics: Iterable[Topic]) -> tuple[TopicSize, ...]:
    """The size of each topic, the largest first.

    A follower measures its lag against its own high watermark, so only the ISRs of `topics` show that it is behind.
    """
    out_of_sync = {
        (broker, topic.name, partition.id)
        for topic in topics
        for partition in topic.partitions
        for broker in partition.replicas
        if broker not in partition.isr
    }
    sizes: dict[str, list[int]] = {}
    lagging: dict[str, int] = {}
    for broker, replica in (
        (broker, replica)
        for broker, log_dirs in directories.items()
        for directory in log_dirs
        for replica in directory.replicas
    ):
        sizes.setdefault(replica.topic, []).append(replica.size)
        is_behind = replica.lag > 0 or replica.future or (broker, replica.topic, replica.partition) in out_of_sync
        lagging[replica.topic] = lagging.get(replica.topic, 0) + is_behind
    totals = (
        TopicSize(topic, sum(replica_sizes), len(replica_sizes), max(replica_sizes), lagging[topic])
        for topic, replica_sizes in sizes.items()
    )
    return tuple(sorted(totals, key=lambda total: (-total.size, total.topic)))
