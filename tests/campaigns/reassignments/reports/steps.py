"""What the model knows about one command: the cluster before and after it, and the fate of each request."""

import json
import re
from dataclasses import dataclass, field
from typing import NamedTuple

from kcli.client.model import TopicPartition


class Result(NamedTuple):
    output: str
    errors: str
    exit_code: int

    @property
    def data(self):
        """The JSON document; empty if the command has printed text, or nothing."""
        return json.loads(self.output) if self.output.startswith("{") else {}

    def partitions_after(self, pattern):
        """Return the partitions that either stream lists between the start of `pattern` and the end of its line."""
        text = " ".join(re.findall(f"(?:{pattern}).*", self.output + self.errors))
        return {TopicPartition(topic, int(index)) for topic, index in re.findall(r"\b([a-z])-(\d)\b", text)}


class Snapshot(NamedTuple):
    """The state of the model.

    origins       the brokers of each partition, without those that are being added
    resting       the brokers of each partition that is not moving
    destinations  the target brokers of each partition that is
    configs       the values by place and name, such as ("broker 1", "leader.replication.throttled.rate")
    """

    replicas: dict
    origins: dict
    resting: dict
    destinations: dict
    leaders: dict
    throttled: set
    dead: set
    configs: dict

    @classmethod
    def of(cls, cluster):
        partitions = {partition.topic_partition: partition for partition in cluster.partitions()}
        return cls(
            replicas={tp: partition.replicas for tp, partition in partitions.items()},
            origins={tp: {*partition.replicas} - {*partition.adding} for tp, partition in partitions.items()},
            resting={tp: {*partition.replicas} for tp, partition in partitions.items() if not partition.is_moving},
            destinations={tp: {*move.replicas} - {*move.removing} for tp, move in cluster.moving.items()},
            leaders={tp: partition.leader for tp, partition in partitions.items()},
            throttled={
                tp
                for tp, move in cluster.moving.items()
                if any(cluster.throttle(move, broker, "follower") for broker in move.adding)
            },
            dead=cluster.disks.keys() - cluster.alive,
            configs={
                (f"{kind} {name}", config): value
                for (kind, name), values in cluster.configs.items()
                for config, value in values.items()
            },
        )

    def in_place(self, targets):
        return {tp for tp, brokers in targets.items() if self.resting.get(tp) == brokers}

    def on_their_way(self, targets):
        return {tp for tp, brokers in targets.items() if self.destinations.get(tp) == brokers}


@dataclass
class Step:
    """A command, and its dry run.

    targets      the brokers of each partition in its plan
    journal      the machine's entries before it, the newest first
    accepted     the partitions for which the controller has accepted a new target
    cancelled    the partitions whose move the controller has cancelled
    rejected     the partitions for which it has rejected either
    """

    action: str
    targets: dict
    before: Snapshot
    journal: list
    dry_run: Result | None = None
    result: Result | None = None
    after: Snapshot | None = None
    accepted: set = field(default_factory=set)
    cancelled: set = field(default_factory=set)
    rejected: set = field(default_factory=set)
    is_interrupted: bool = False


def partitions_in(rows):
    return {TopicPartition(row["topic"], row["partition"]) for row in rows}


def targets_in(plan):
    return {TopicPartition(row["topic"], row["partition"]): {*row["replicas"]} for row in plan["partitions"]}
