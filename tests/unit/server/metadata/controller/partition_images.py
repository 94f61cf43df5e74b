"""Metadata images for election and reassignment tests: brokers 0 to 5, and one topic with the test's partitions."""

from collections.abc import Iterable
from typing import Any
from uuid import UUID

from kcli_protocol.ids import BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image, Partition
from kcli_server.model.features import ELR_VERSION, LATEST_METADATA_VERSION, METADATA_VERSION

TOPIC, NAME = TopicId(UUID(int=501)), "t"
ZERO, ONE, TWO, THREE, FOUR, FIVE = BROKERS = tuple(NodeId(node_id) for node_id in range(6))
LEADER_EPOCH, PARTITION_EPOCH = LeaderEpoch(3), 7


def directory(node: NodeId) -> DirectoryId:
    """Return the ID of a broker's only log directory."""
    return DirectoryId(UUID(int=600 + node))


def partition(replicas: tuple[NodeId, ...], isr: tuple[NodeId, ...] | None = None, **more: Any) -> r.PartitionRecord:
    """Build a PartitionRecord. By default, the first in-sync replica is the leader."""
    isr = replicas if isr is None else isr
    fields: dict[str, Any] = {
        "leader": isr[0] if isr else NodeId(-1),
        "leader_epoch": LEADER_EPOCH,
        "partition_epoch": PARTITION_EPOCH,
        "directories": tuple(map(directory, replicas)),
    }
    return r.PartitionRecord(0, TOPIC, replicas, isr, **fields | more)


def image(
    *partitions: r.PartitionRecord, down: Iterable[NodeId] = (), elr: bool = True, configs: dict[str, str] | None = None
) -> Image:
    """Build a metadata image with one topic, whose partitions are numbered in the given order.

    `down` lists the fenced brokers, and `configs` has the topic's configs.
    """
    down = set(down)
    records: list[r.Record] = [
        r.FeatureLevelRecord(METADATA_VERSION, LATEST_METADATA_VERSION),
        r.FeatureLevelRecord(ELR_VERSION, int(elr)),
        *(
            r.RegisterBrokerRecord(
                node, broker_epoch=BrokerEpoch(10 + node), fenced=node in down, log_dirs=(directory(node),)
            )
            for node in BROKERS
        ),
        r.TopicRecord(NAME, TOPIC),
        *(r.ConfigRecord(2, NAME, name, value) for name, value in (configs or {}).items()),
    ]
    for index, record in enumerate(partitions):
        fields = {name: getattr(record, name) for name in r.PartitionRecord.__slots__}
        records.append(r.PartitionRecord(**fields | {"partition_id": index}))
    return apply_records(Image(), records)


def changed(index: int = 0, **fields: Any) -> r.PartitionChangeRecord:
    return r.PartitionChangeRecord(index, TOPIC, **fields)


def after(before: Image, records: Iterable[r.Record], index: int = 0) -> Partition:
    """Return partition `index` after replaying `records` on the image `before`."""
    return apply_records(before, records).topics[NAME].partitions[index]
