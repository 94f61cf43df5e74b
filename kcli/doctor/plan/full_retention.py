"""The check of whether the disks suffice when every topic has grown to its retention, at the present write rates."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping

from kcli.client.model import TopicPartition
from kcli.doctor.model import NOTE, WARNING, ByteSize, Fact, Finding, Name, Snapshot
from kcli.doctor.plan.layout import replica_layout
from kcli.doctor.plan.naming import names
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner.balancing.shares import fair_shares

TOPIC_CONFIGS = ("remote.storage.enable", "local.retention.ms", "local.retention.bytes")
# The value of local.retention.ms and local.retention.bytes that stands for the topic's whole retention.
WHOLE_RETENTION = -2
# If a log holds fewer seconds of writes than this, its rate may come from a burst, such as a test or an import.
MIN_HISTORY_S = 3000
NAMED_TOPICS = 3
ADVICE = "Expand the disks, add brokers, or shorten the retention of the largest topics: {topics}."
Sizes = Mapping[TopicPartition, int]


def capacity(snapshot: Snapshot) -> Iterator[Finding]:
    layout = replica_layout(snapshot)
    space = _space_for_logs(snapshot, layout)
    steady_rates = {
        partition: rate
        for partition, rate in layout.rates.items()
        if layout.sizes.get(partition, 0) >= rate * MIN_HISTORY_S
    }
    if finding := _shortage(layout, space, _full_sizes(snapshot, layout.sizes, steady_rates)):
        yield finding
    elif finding := _shortage(layout, space, _full_sizes(snapshot, layout.sizes, layout.rates)):
        message = f"{finding.message} This estimate is based on less than an hour of traffic."
        yield finding._replace(message=message, is_tentative=True)
    unlimited = {
        topic
        for (topic, _), rate in layout.rates.items()
        if rate and _limits(snapshot.topic_configs.get(topic, {})) == (-1, -1)
    }
    if unlimited:
        message = "These topics have unlimited retention, so only their current size is counted: {topics}."
        yield Finding("capacity", NOTE, message, {"topics": names(sorted(unlimited))}, is_tentative=True)


def _space_for_logs(snapshot: Snapshot, layout: ReplicaLayout) -> dict[int, int]:
    """Return each broker's space for logs: their current size plus free space. Other files are expected to stay."""
    return {
        broker: disk.free
        + sum(replica.size for directory in snapshot.directories[broker] for replica in directory.replicas)
        for broker, disk in sorted(layout.disks.items())
    }


def _limits(configs: Mapping[str, str | None]) -> tuple[int, int] | None:
    """Return the retention time (ms) and size (bytes) that limit a topic's replicas on local disk.

    -1 means no limit. Return None if cleanup.policy does not include delete.
    """
    if "delete" not in (configs.get("cleanup.policy") or ""):
        return None

    def limit(name: str) -> int:
        is_tiered = configs.get("remote.storage.enable") == "true"
        local_limit = int(configs.get(f"local.{name}") or WHOLE_RETENTION) if is_tiered else WHOLE_RETENTION
        return max(-1, int(configs.get(name) or -1) if local_limit == WHOLE_RETENTION else local_limit)

    return limit("retention.ms"), limit("retention.bytes")


def _full_sizes(snapshot: Snapshot, sizes: Sizes, rates: Sizes) -> dict[TopicPartition, int]:
    """Predict each partition's size in bytes once it has grown to its retention limit at its write rate.

    Compacted, unlimited and unmeasured partitions keep their current size.
    """
    full_sizes = dict(sizes)
    for partition, rate in rates.items():
        configs = snapshot.topic_configs.get(partition.topic, {})
        if rate and "compact" not in (configs.get("cleanup.policy") or "") and (limits := _limits(configs)):
            max_ms, max_bytes = limits
            bounds = [bound for bound in (rate * max_ms // 1000, max_bytes) if bound >= 0]
            full_sizes[partition] = max(sizes.get(partition, 0), min(bounds, default=0))
    return full_sizes


def _shortage(layout: ReplicaLayout, space: Mapping[int, int], sizes: Sizes) -> Finding | None:
    """Return a finding if some broker lacks the disk space for partitions of these predicted `sizes`.

    Also checks whether the space suffices after one broker or rack fails and its replicas are reassigned.
    """
    needs = Counter[int]()
    topic_sizes = Counter[str]()
    for partition, replicas in layout.partitions.items():
        topic_sizes[partition.topic] += sizes.get(partition, 0) * len(replicas)
        for broker in replicas:
            needs[broker] += sizes.get(partition, 0)
    facts: dict[str, Fact] = {"topics": names(topic for topic, size in topic_sizes.most_common(NAMED_TOPICS) if size)}
    if short := _short_brokers(needs, space):
        facts |= {**_need_facts(short[0], needs, space), "brokers": sorted(short), "others": sorted(short[1:])}
        message = "At full retention, broker {broker} needs {needed} but has {space}."
        message += " Space is also short on {others broker}." if short[1:] else ""
        return Finding("capacity", WARNING, message, facts, ADVICE)
    if space.keys() != layout.brokers.keys():
        return None
    for phrase, loss_facts, needs_after in _needs_after_losses(layout, space, sizes):
        if short := _short_brokers(needs_after, space):
            message = f"If {phrase} fails and its replicas are reassigned, "
            message += "broker {broker} needs {needed} at full retention but has {space}."
            return Finding(
                "capacity", NOTE, message, facts | loss_facts | _need_facts(short[0], needs_after, space), ADVICE
            )
    return None


def _short_brokers(needs: Mapping[int, int], space: Mapping[int, int]) -> list[int]:
    """Return the brokers that need more space than they have, largest shortfall first."""
    short = [broker for broker in space if needs.get(broker, 0) > space[broker]]
    return sorted(short, key=lambda broker: space[broker] - needs[broker])


def _need_facts(broker: int, needs: Mapping[int, int], space: Mapping[int, int]) -> dict[str, Fact]:
    return {"broker": broker, "needed": ByteSize(needs[broker]), "space": ByteSize(space[broker])}


def _needs_after_losses(
    layout: ReplicaLayout, space: Mapping[int, int], sizes: Sizes
) -> Iterator[tuple[str, dict[str, Fact], dict[int, int]]]:
    """Yield the bytes that each broker would need after the loss of each broker, and then of each rack.

    Each item is (message template for what is lost, the template's values, bytes by broker).
    """
    size_by_factor = defaultdict[int, float](float)
    for partition, replicas in layout.partitions.items():
        size_by_factor[len(replicas)] += sizes.get(partition, 0)
    rack_of = {broker: layout.brokers[broker].rack or broker for broker in space}
    racks = [*dict.fromkeys(rack_of.values())]

    def needs_without(lost: set[int]) -> dict[int, int]:
        capacities = [0 if broker in lost | layout.cordoned else space[broker] for broker in space]
        shares = fair_shares(size_by_factor, capacities, [racks.index(rack) for rack in rack_of.values()])
        return dict(zip(space, map(round, shares), strict=True))

    for broker in sorted(space, key=lambda broker: -space[broker]):
        yield "broker {lost}", {"lost": broker}, needs_without({broker})
    for rack in racks:
        if isinstance(rack, str):
            members = {broker for broker in space if rack_of[broker] == rack}
            yield "rack {rack}", {"rack": Name(rack)}, needs_without(members)
