"""The work for a plan grows linearly with the number of topics."""

import json
import random
import sys
from collections.abc import Callable
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

from kcli.client.model import Broker, Partition, Topic, TopicPartition
from kcli.client.model.moves import ANY, TargetReplicas
from kcli.commands.leader_election import plan as elections
from kcli.commands.reassign_partitions.plan_files import read_plan
from kcli.errors import Failure
from kcli.reassignments.model import PlacementRule, ReplicaLayout
from kcli.reassignments.planner import equal_counts, kafka_placement, replica_placement
from kcli.reassignments.planner.effects import estimate_effects
from kcli.reassignments.rules.documents import reject_duplicates
from kcli.reassignments.rules.partition_status import current_targets
from kcli.reassignments.throttles import throttle_configs

BROKERS = range(1, 9)


def cluster(topics: int) -> ReplicaLayout:
    """Topics with four partitions each, and no replica on the last broker."""
    draw = random.Random(topics)
    partitions = [TopicPartition(f"t{number}", partition) for number in range(topics) for partition in range(4)]
    assignments = {partition: tuple(draw.sample(BROKERS[:-1], 3)) for partition in partitions}
    return ReplicaLayout(
        {number: Broker(number, "h", 1, "abcd"[number % 4]) for number in BROKERS},
        assignments,
        dict.fromkeys(assignments, 7),
    )


def described(layout: ReplicaLayout) -> list[Topic]:
    by_topic: dict[str, list[Partition]] = {}
    for (name, index), replicas in layout.partitions.items():
        by_topic.setdefault(name, []).append(Partition(index, replicas[1], replicas, replicas))
    return [Topic(name, "", tuple(partitions)) for name, partitions in by_topic.items()]


def steps(work: Callable[[], object]) -> int:
    """Return the number of lines that `work` executes, counting each loop iteration, even within one line."""
    count = 0

    def trace(frame: FrameType, event: str, _: Any) -> Any:
        nonlocal count
        count += event == "line"
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        work()
    finally:
        sys.settrace(before)
    return count


def previewed(layout: ReplicaLayout) -> object:
    return estimate_effects(
        layout, {partition: replicas[:2] for partition, replicas in layout.partitions.items()}, min_isr={"t1": 2}
    )


def executed(layout: ReplicaLayout) -> object:
    targets = [
        TargetReplicas(*partition, replicas[::-1], (ANY,) * 3) for partition, replicas in layout.partitions.items()
    ]
    routes = throttle_configs.replication_routes((), targets, layout.partitions)
    return throttle_configs.list_values(routes), current_targets(targets, layout.partitions, {})


@pytest.mark.parametrize(
    "work",
    [
        lambda layout: replica_placement.drain(layout, [3]),
        lambda layout: replica_placement.set_replication_factor(layout, ".*", 2),
        lambda layout: replica_placement.apply_rules(layout, [PlacementRule("t.*", (1, 2, 3, 8))]),
        equal_counts.balance,
        previewed,
        executed,
        lambda layout: kafka_placement.propose(
            described(layout), [*layout.brokers.values()], random.Random(1).randrange
        ),
        lambda layout: elections.preview("PREFERRED", described(layout), tuple(layout.partitions), BROKERS),
    ],
    ids=["drain", "set-rf", "place", "balance", "preview", "execute", "generate", "elect"],
)
@pytest.mark.slow
def test_planning_work_grows_linearly_with_the_number_of_topics(work: Callable[[ReplicaLayout], object]) -> None:
    few, many = (cluster(topics) for topics in (100, 200))
    assert steps(lambda: work(many)) < 2.1 * steps(lambda: work(few))


@pytest.mark.slow
def test_duplicate_names_are_found_in_a_long_list() -> None:
    many = [f"t{at}" for at in range(300_000)]
    with pytest.raises(Failure, match=r"Topics contains duplicate entries: \[t0, t7\]"):
        reject_duplicates("Topics", [*many, "t7", "t0"])
    entries = [{"topic": name, "partition": 0} for name in [*many, "t7"]]
    with pytest.raises(Failure, match=r"duplicate partitions: \[t7-0\]"):
        elections.partitions_of({"partitions": entries})


def test_only_invalid_plan_entries_are_validated_with_jsonschema(tmp_path: Path) -> None:
    entries: list[object] = [{"topic": "t", "partition": index, "replicas": [1, 2, 3]} for index in range(1000)]
    path = tmp_path / "plan.json"
    path.write_text(
        json.dumps({"version": 1, "partitions": [*entries, {"topic": "t", "partition": 0, "replicas": ["x"]}]})
    )

    def read() -> None:
        with pytest.raises(Failure, match=r"partitions\[1000\].replicas\[0\]: 'x' is not of type 'integer'"):
            read_plan(str(path))

    read()  # imports jsonschema
    assert steps(read) < 200 * len(entries), "jsonschema takes 800 lines for a row"
