"""The replicas of one broker as a list, with a row for each topic."""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from kcli.broker_views.broker_table import DISKS
from kcli.client.model import Partition, Topic
from kcli.client.model.moves import LogDirectory
from kcli.text.columns import COUNT, NAME, SIZE, UNKNOWN, Column
from kcli.text.joining import join_ids
from kcli.text.listing import Listing


class TopicReplicas(NamedTuple):
    """The partitions of a topic that have a replica on the broker. Each is in one of the four lists."""

    topic: str
    size: int | None
    leads: list[int]
    follows: list[int]
    out_of_sync: list[int]
    no_leader: list[int]

    @property
    def replicas(self) -> int:
        return len(self.leads) + len(self.follows) + len(self.out_of_sync) + len(self.no_leader)

    def add(self, partition: Partition, broker: int) -> None:
        if partition.leader is None:
            self.no_leader.append(partition.id)
        elif partition.leader == broker:
            self.leads.append(partition.id)
        elif broker in partition.isr:
            self.follows.append(partition.id)
        else:
            self.out_of_sync.append(partition.id)


def topic_replicas(
    broker: int, topics: Iterable[Topic], directories: Sequence[LogDirectory] | None
) -> list[TopicReplicas]:
    """Return a row for each topic that has replicas on the broker, the largest first."""
    sizes = Counter[str]()
    reported = set[tuple[str, int]]()
    for replica in (replica for directory in directories or () for replica in directory.replicas):
        sizes[replica.topic] += replica.size
        reported.add((replica.topic, replica.partition))
    rows = []
    for topic in topics:
        partitions = [partition for partition in topic.partitions if broker in partition.replicas]
        # A broker does not report the replicas on a failed disk.
        is_reported = all((topic.name, partition.id) in reported for partition in partitions)
        row = TopicReplicas(topic.name, sizes[topic.name] if is_reported else None, [], [], [], [])
        for partition in partitions:
            row.add(partition, broker)
        rows += [row] if partitions else []
    return sorted(rows, key=lambda row: (-(row.size or 0), row.topic))


def _partitions_column(name: str, ids: Callable[[TopicReplicas], list[int]]) -> Column[TopicReplicas]:
    return Column(
        name, lambda row: tuple(map(str, ids(row))), text=lambda row: join_ids(ids(row)) or None, hides_if_empty=True
    )


REPLICAS = Listing[TopicReplicas](
    "topic",
    [
        Column("topic", lambda row: row.topic, NAME),
        Column("size", lambda row: UNKNOWN if row.size is None else row.size, SIZE, priority=1, reads=[DISKS]),
        Column("replicas", lambda row: row.replicas, COUNT, is_default=False),
        Column("leaders", lambda row: len(row.leads), COUNT, is_default=False),
        _partitions_column("leads", lambda row: row.leads),
        _partitions_column("follows", lambda row: row.follows),
        _partitions_column("out-of-sync", lambda row: row.out_of_sync),
        _partitions_column("no-leader", lambda row: row.no_leader),
    ],
)
# In a pipe, every row has the same number of fields.
PIPED_REPLICAS = REPLICAS._replace(columns=[column._replace(hides_if_empty=False) for column in REPLICAS.columns])


def data(row: TopicReplicas) -> dict[str, object]:
    return {
        "topic": row.topic,
        "sizeBytes": row.size,
        "leads": row.leads,
        "follows": row.follows,
        "outOfSync": row.out_of_sync,
        "noLeader": row.no_leader,
    }
