"""Log directories: the requested brokers and topics, and the sizes of topics on all brokers."""

import re
from collections.abc import Collection, Iterable, Mapping

from kcli.client.model.moves import LogDirectory
from kcli.commands.log_dirs.model import TopicSize
from kcli.errors import Failure

MAX_ID = (1 << 31) - 1


def split(text: str) -> tuple[str, ...]:
    """The different items of `a,b`, without empty ones."""
    return tuple(dict.fromkeys(item for item in text.split(",") if item))


def brokers(text: str, existing: Collection[int]) -> tuple[int, ...]:
    """The brokers that `text` lists, or all. Raises Failure: a broker does not exist."""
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
    """All directories, with the replicas of these topics only; without topics, with all replicas."""
    if not topics:
        return directories
    return {
        broker: tuple(
            directory._replace(replicas=tuple(replica for replica in directory.replicas if replica.topic in topics))
            for directory in row
        )
        for broker, row in directories.items()
    }


def by_topic(directories: Mapping[int, Iterable[LogDirectory]]) -> tuple[TopicSize, ...]:
    """The size of each topic, the largest first."""
    sizes: dict[str, list[int]] = {}
    lagging: dict[str, int] = {}
    for replica in (replica for row in directories.values() for directory in row for replica in directory.replicas):
        sizes.setdefault(replica.topic, []).append(replica.size)
        lagging[replica.topic] = lagging.get(replica.topic, 0) + (replica.lag > 0 or replica.future)
    totals = (TopicSize(topic, sum(row), len(row), max(row), lagging[topic]) for topic, row in sizes.items())
    return tuple(sorted(totals, key=lambda total: (-total.size, total.topic)))
