"""Snapshots of a cluster (schemas/snapshot.schema.json), from which plans are made without a connection."""

import json
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from statistics import median_low
from typing import Any

from kcli.client.model import Broker, TopicPartition
from kcli.client.model.moves import LogDirectory, ReplicaKey, StoredReplica
from kcli.errors import ConfigurationError
from kcli.reassignments.model import BrokerProblem, ClusterLayout, Disk, Policy, ReplicaLayout
from kcli.reassignments.rules.broker_health import unhealthy_brokers
from kcli.reassignments.rules.directories import broker_disks, cordoned_brokers
from kcli.reassignments.rules.disk_order import is_disk
from kcli_protocol.errors import ErrorCode

VERSION = 1
Row = dict[str, Any]


def snapshot_document(cluster: ClusterLayout, min_isr: Mapping[str, int]) -> dict[str, Any]:
    """Return a cluster's snapshot document.

    Unknown values are null, and optional fields with default values are omitted.
    """
    layout = cluster.layout
    paths = {
        ReplicaKey(stored.topic, stored.partition, broker): directory.path
        for broker, directories in layout.log_dirs.items()
        if directories and len(directories) > 1
        for directory in directories
        for stored in directory.replicas
        if not stored.future
    }
    broker_ids = sorted({*layout.brokers}.union(*layout.partitions.values()))
    return {
        "version": VERSION,
        "clusterId": cluster.cluster_id,
        "brokers": [_broker_entry(cluster, broker) for broker in broker_ids],
        "minInsyncReplicas": dict(min_isr),
        "partitions": [_partition_entry(cluster, tp, paths) for tp in sorted(layout.partitions)],
    }


def _broker_entry(cluster: ClusterLayout, broker: int) -> Row:
    layout = cluster.layout
    if broker not in layout.brokers:
        return {"id": broker, "rack": None, "capacityBytes": None, "alive": False}
    capacity, free = layout.disks.get(broker, (None, None))
    directories = [
        {
            "path": directory.path,
            "capacityBytes": directory.total_bytes if directory.total_bytes >= 0 else None,
            "freeBytes": directory.usable_bytes if directory.usable_bytes >= 0 else None,
            "cordoned": directory.is_cordoned,
            "online": not directory.error_code,
        }
        for directory in layout.log_dirs.get(broker) or ()
    ]
    return {
        "id": broker,
        "rack": layout.brokers[broker].rack,
        "capacityBytes": capacity,
        "freeBytes": free,
        "cordoned": broker in layout.cordoned,
        **({"demoted": True} if broker in layout.policy.demoted else {}),
        **({"drained": True} if broker in layout.policy.drained else {}),
        **({"unlistedReplicas": True} if layout.unhealthy.get(broker) is BrokerProblem.UNLISTED_REPLICAS else {}),
        "directories": directories,
    }


def _partition_entry(cluster: ClusterLayout, tp: TopicPartition, paths: Mapping[ReplicaKey, str]) -> Row:
    layout = cluster.layout
    replicas = cluster.layout.partitions[tp]
    entry: Row = {
        "topic": tp.topic,
        "partition": tp.partition,
        "replicas": list(replicas),
        "bytes": layout.sizes.get(tp),
        "writeBytesPerSecond": layout.rates.get(tp),
    }
    if tp in layout.sampled:
        entry["sampled"] = True
    if {*layout.isr.get(tp, replicas)} != {*replicas}:
        entry["isr"] = list(layout.isr[tp])
    if tp in cluster.leaderless:
        entry["offline"] = True
    if any(directories := [paths.get(ReplicaKey(*tp, broker)) for broker in replicas]):
        entry["directories"] = directories
    return entry


def snapshot_text(document: Mapping[str, Any]) -> str:
    """JSON with a line for each broker and partition, so that it can be edited and compared."""
    encode = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode

    def field(name: str, value: Any) -> str:
        if isinstance(value, list) and value:
            return f'"{name}":[\n' + ",\n".join(map(encode, value)) + "\n]"
        return f'"{name}":{encode(value)}'

    return "{\n" + ",\n".join(field(name, value) for name, value in document.items()) + "\n}\n"


def parse_snapshot(document: Mapping[str, Any], name: str) -> ClusterLayout:
    """Parse a schema-valid snapshot document into a ClusterLayout.

    Raises ConfigurationError if the document contradicts itself.
    """
    _check_brokers(document["brokers"], name)
    _check_partitions(document, name)
    partitions = {TopicPartition(entry["topic"], entry["partition"]): entry for entry in document["partitions"]}
    alive = {entry["id"]: entry for entry in document["brokers"] if entry.get("alive", True)}
    sizes = {tp: entry["bytes"] for tp, entry in partitions.items() if entry.get("bytes") is not None}
    used = Counter[int]()
    for tp, size in sizes.items():
        for broker in partitions[tp]["replicas"]:
            used[broker] += size
    lagging = _refilling_brokers(alive, partitions)
    log_dirs = _log_dirs(alive, partitions, used, lagging)
    # A broker's own sizes take precedence, so that editing them is enough for a broker with one directory.
    disks = broker_disks(log_dirs) | {
        broker: Disk(
            capacity, _free_bytes(capacity, _known(entry, "freeBytes", -1), used[broker], is_lagging=broker in lagging)
        )
        for broker, entry in alive.items()
        if (capacity := entry.get("capacityBytes"))
    }
    layout = ReplicaLayout(
        brokers={broker: Broker(broker, "", 0, entry.get("rack") or None) for broker, entry in alive.items()},
        partitions={tp: tuple(entry["replicas"]) for tp, entry in partitions.items()},
        sizes=sizes,
        isr={tp: tuple(entry["isr"]) for tp, entry in partitions.items() if "isr" in entry},
        rates={
            tp: round(rate)
            for tp, entry in partitions.items()
            if (rate := entry.get("writeBytesPerSecond")) is not None
        },
        disks=disks,
        cordoned=cordoned_brokers(log_dirs) | {broker for broker, entry in alive.items() if entry.get("cordoned")},
        log_dirs=log_dirs,
        policy=Policy(
            demoted=frozenset(entry["id"] for entry in document["brokers"] if entry.get("demoted")),
            drained=frozenset(entry["id"] for entry in document["brokers"] if entry.get("drained")),
        ),
    )
    with_unlisted_replicas = {broker for broker, entry in alive.items() if entry.get("unlistedReplicas")}
    layout = layout._replace(
        sampled=frozenset(tp for tp in layout.rates if partitions[tp].get("sampled")),
        unhealthy=unhealthy_brokers(layout, with_unlisted_replicas),
    )
    leaderless = frozenset(tp for tp, entry in partitions.items() if entry.get("offline"))
    return ClusterLayout(document.get("clusterId"), layout, leaderless)


def capacity_warnings(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield a warning for each broker whose capacityBytes was raised above the total of its directories."""
    for broker in document["brokers"]:
        capacities = [entry.get("capacityBytes") for entry in broker.get("directories", ())]
        if capacities and None not in capacities and (broker.get("capacityBytes") or 0) > sum(capacities):
            yield (
                f"Warning: capacityBytes of broker {broker['id']} exceeds the total of its directories. To simulate "
                "larger disks, raise capacityBytes and freeBytes for both the broker and its directories."
            )


def _known(entry: Row, field: str, default: int) -> int:
    return default if entry.get(field) is None else int(entry[field])


def _refilling_brokers(brokers: Mapping[int, Row], partitions: Mapping[TopicPartition, Row]) -> set[int]:
    """Return the brokers that have out-of-sync replicas, which still need disk space to catch up.

    Brokers with an offline log directory are left out, because their out-of-sync replicas are considered lost.
    """
    lagging = {
        broker
        for partition in partitions.values()
        if "isr" in partition
        for broker in {*partition["replicas"]} - {*partition["isr"]}
    }
    return {
        broker
        for broker in lagging & brokers.keys()
        if all(entry.get("online", True) for entry in brokers[broker].get("directories", ()))
    }


def _free_bytes(capacity: int, reported: int, replica_bytes: int, *, is_lagging: bool) -> int:
    """Return a disk's free space. If it is not reported (-1), it is the capacity minus the replicas' size.

    That figure also caps the free space on a lagging broker, for which snapshots of kcli 0.5 and earlier reserved
    nothing.
    """
    remaining = max(0, capacity - replica_bytes)
    if reported < 0:
        return remaining
    return min(reported, remaining) if is_lagging else reported


def _log_dirs(
    brokers: Mapping[int, Row],
    partitions: Mapping[TopicPartition, Row],
    used: Mapping[int, int],
    lagging: Collection[int],
) -> dict[int, tuple[LogDirectory, ...] | None]:
    """Return each broker's log directories with their replicas.

    A replica without a directory in the snapshot is placed in its broker's only directory, or in none if there are
    several.
    """
    listed = {
        broker: [*filter(is_disk, map(_directory, entry.get("directories", ())))] for broker, entry in brokers.items()
    }
    only_paths = {broker: directories[0].path for broker, directories in listed.items() if len(directories) == 1}
    stored = {broker: defaultdict[str, list[StoredReplica]](list) for broker in brokers}
    for tp, entry in sorted(partitions.items()) if any(listed.values()) else ():
        replica = StoredReplica(*tp, entry.get("bytes") or 0, 0, False)
        named_paths = dict(zip(entry["replicas"], entry.get("directories", ()), strict=False))
        for broker in stored.keys() & entry["replicas"]:
            if path := named_paths.get(broker) or only_paths.get(broker):
                stored[broker][path].append(replica)
    return {
        broker: _filled(listed[broker], stored[broker], used[broker], is_lagging=broker in lagging) or None
        for broker in brokers
    }


def _directory(entry: Row) -> LogDirectory:
    return LogDirectory(
        path=entry["path"],
        error_code=0 if entry.get("online", True) else ErrorCode.KAFKA_STORAGE_ERROR,
        replicas=(),
        total_bytes=_known(entry, "capacityBytes", -1),
        usable_bytes=_known(entry, "freeBytes", -1),
        is_cordoned=entry.get("cordoned", False),
    )


def _filled(
    directories: Sequence[LogDirectory],
    stored: Mapping[str, Sequence[StoredReplica]],
    broker_bytes: int,
    *,
    is_lagging: bool,
) -> tuple[LogDirectory, ...]:
    """Return a broker's log directories with their replicas and free space filled in.

    If the free space is not specified, it is the capacity minus the directory's replicas, and minus a share (by
    capacity) of the broker's replicas whose directory is unknown.
    """
    unplaced_bytes = broker_bytes - sum(replica.size for replicas in stored.values() for replica in replicas)
    capacity = sum(directory.total_bytes for directory in directories if directory.total_bytes > 0)
    filled = []
    for directory in directories:
        replicas = tuple(stored.get(directory.path, ()))
        free = directory.usable_bytes
        if directory.total_bytes > 0:
            used = sum(replica.size for replica in replicas) + unplaced_bytes * directory.total_bytes // capacity
            free = _free_bytes(directory.total_bytes, free, used, is_lagging=is_lagging)
        filled.append(directory._replace(replicas=replicas, usable_bytes=free))
    return tuple(filled)


def _invalid(name: str, place: str, problem: str) -> ConfigurationError:
    return ConfigurationError(f"{name} is invalid\n{place}: {problem}")


def _check_brokers(brokers: Sequence[Row], name: str) -> None:
    places = dict[int, int]()
    for index, entry in enumerate(brokers):
        if (first := places.setdefault(entry["id"], index)) != index:
            raise _invalid(name, f"brokers[{index}].id", f"broker {entry['id']} is already listed at brokers[{first}]")
        if repeated := [path for path, count in Counter(_paths(entry)).items() if count > 1]:
            raise _invalid(name, f"brokers[{index}].directories", f"{repeated[0]} is listed twice")
    if not any(entry.get("alive", True) for entry in brokers):
        raise _invalid(name, "brokers", "none of them is alive")


def _paths(broker: Row) -> list[str]:
    return [entry["path"] for entry in broker.get("directories", ())]


def _check_partitions(document: Mapping[str, Any], name: str) -> None:
    invalid = partial(_invalid, name)
    paths = {entry["id"]: _paths(entry) for entry in document["brokers"]}
    partition_places = dict[TopicPartition, int]()
    for index, entry in enumerate(document["partitions"]):
        tp = TopicPartition(entry["topic"], entry["partition"])
        replicas = entry["replicas"]
        if (first := partition_places.setdefault(tp, index)) != index:
            raise invalid(f"partitions[{index}]", f"{tp} is already listed at partitions[{first}]")
        if unknown := [broker for broker in replicas if broker not in paths]:
            problem = f"{tp} is on broker {unknown[0]}, which is not among the brokers"
            raise invalid(f"partitions[{index}].replicas", problem)
        if "isr" in entry and (strangers := [broker for broker in entry["isr"] if broker not in replicas]):
            raise invalid(f"partitions[{index}].isr", f"broker {strangers[0]} has no replica of {tp}")
        if len(entry.get("directories", replicas)) != len(replicas):
            raise invalid(f"partitions[{index}].directories", f"{tp} needs one for each replica")
        for broker, path in zip(replicas, entry.get("directories", ()), strict=False):
            if path and paths[broker] and path not in paths[broker]:
                raise invalid(f"partitions[{index}].directories", f"broker {broker} has no directory {path}")


def with_added_brokers(layout: ReplicaLayout, count: int) -> ReplicaLayout:
    """Return the layout with `count` more empty brokers. Each joins the smallest rack, and has the median capacity."""
    brokers = dict(layout.brokers)
    disks = dict(layout.disks)
    rack_sizes = Counter(broker.rack for broker in brokers.values() if broker.rack)
    capacity = median_low(disk.capacity for disk in disks.values()) if disks else None
    first_id = max({*brokers}.union(*layout.partitions.values()), default=-1) + 1
    for broker in range(first_id, first_id + count):
        rack = min(sorted(rack_sizes), key=rack_sizes.__getitem__, default=None)
        if rack is not None:
            rack_sizes[rack] += 1
        brokers[broker] = Broker(broker, "", 0, rack)
        if capacity is not None:
            disks[broker] = Disk(capacity, capacity)
    return layout._replace(brokers=brokers, disks=disks)
