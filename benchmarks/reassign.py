"""python -m benchmarks --only reassign: plans of 10,000 partitions, and kcli reassign compared with Kafka's tool.

Planning is measured in this process, without a cluster; Kafka has no equivalent. The tools run alternately as whole
processes on the same three kcli nodes, with the same plan. The plan copies no data, so only the tools and their
requests are measured.
"""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from random import Random
from time import perf_counter

from benchmarks.bench import Bench, Row, in_turn, processes
from benchmarks.measures import process
from benchmarks.trio import NODES, Trio
from kcli.client.model import Broker as Known
from kcli.client.model import Partition
from kcli.client.model.moves import TargetReplicas
from kcli.commands.reassign_partitions.plan.equal_counts import balance, balance_leaders
from kcli.reassignments.model import Moves, Release, ReplicaLayout
from kcli.reassignments.planner.preview import preview
from kcli.reassignments.planner.replica_placement import drain, set_replication_factor
from kcli.reassignments.plans.controller_rules import Controller
from kcli.reassignments.runs.plan.observation import Observation
from kcli.reassignments.runs.plan.reconcile import decide
from kcli.reassignments.runs.plan.run_state import Goal, RunState
from tests.support.apache_kafka import kafka
from tests.support.servers.broker import Broker

KCLI = str(Path(sys.executable).with_name("kcli"))
BROKERS, RACKS, TOPICS, PARTITIONS, FACTOR = 30, 3, 1_000, 10, 3
TOOL = "reassign-partitions"


def layout(seed: int = 1, brokers: int = BROKERS) -> ReplicaLayout:
    """Return a layout of 10,000 partitions placed at random on the first `brokers` of 30 brokers."""
    rng = Random(seed)
    known = {broker_id: Known(broker_id, "host", 9092, f"rack-{broker_id % RACKS}") for broker_id in range(BROKERS)}
    keys = [(f"topic-{number:04}", index) for number in range(TOPICS) for index in range(PARTITIONS)]
    replicas = {tp: tuple(rng.sample(range(brokers), FACTOR)) for tp in keys}
    return ReplicaLayout(known, replicas, {tp: rng.randrange(1_000_000_000) for tp in keys}, replicas)


def planning(bench: Bench) -> Iterator[Row]:
    before = layout()
    planners: dict[str, Callable[[ReplicaLayout], Moves]] = {
        "drain 3": lambda seen: drain(seen, [3]),
        "set-rf 2": lambda seen: set_replication_factor(seen, ".*", 2),
        "balance": balance,
        "balance --leaders-only": balance_leaders,
    }
    for name, planner in planners.items():
        seconds = [_timed(lambda planner=planner: preview(before, planner(before))) for _ in range(bench.rounds)]  # type: ignore[misc]
        yield Row(f"plan 10,000 partitions, {name}", "s", (seconds, ()))
    for name, crowded in {"10 brokers added": 20, "all on 3": 3}.items():
        full = layout(brokers=crowded)
        seconds = [_timed(lambda full=full: preview(full, balance(full))) for _ in range(bench.rounds)]  # type: ignore[misc]
        yield Row(f"plan 10,000 partitions, balance, {name}", "s", (seconds, ()))
    moves = balance(before)
    targets = tuple(TargetReplicas(*tp, assigned) for tp, assigned in sorted(moves.items()))
    partitions = {tp: Partition(tp[1], assigned[0], assigned, assigned) for tp, assigned in before.partitions.items()}
    cluster = Observation(Controller(Release.KRAFT_4_4, before.brokers), partitions, {}, {}, {}, {})
    goal, state = Goal(before.partitions), RunState(targets, sizes=before.sizes)
    seconds = [_timed(lambda: decide(goal, state, cluster, 0)) for _ in range(bench.rounds)]
    yield Row(f"apply decides after a look, plan of {len(moves):,}", "s", (seconds, ()))


def _timed(do: Callable[[], object]) -> float:
    started = perf_counter()
    do()
    return perf_counter() - started


def tools(bench: Bench) -> Iterator[Row]:
    topics = max(1, int(TOPICS * bench.scale))
    with Trio(Broker, bench.directory / "trio") as trio:
        yield from _both(bench, trio, ["small"])
        trio.create([f"many-{number:04}" for number in range(topics)], PARTITIONS)
        trio.wait_in_sync(topics * PARTITIONS)
        yield from _both(bench, trio, [f"many-{number:04}" for number in range(topics)])


def _both(bench: Bench, trio: Trio, names: Sequence[str]) -> Iterator[Row]:
    """Generate, execute and verify, with both tools in turn."""
    if names == ["small"]:
        trio.create(names, PARTITIONS)
        trio.wait_in_sync(PARTITIONS)
    directory, count = bench.directory, len(names) * PARTITIONS
    chosen, plan = directory / f"topics-{count}.json", directory / f"plan-{count}.json"
    chosen.write_text(json.dumps({"version": 1, "topics": [{"topic": name} for name in names]}))
    generate = ("--generate", "--topics-to-move-json-file", str(chosen), "--broker-list", _ids())
    output = subprocess.run(_ours(directory, trio, *generate), capture_output=True, check=True).stdout.decode()
    plan.write_text(output.splitlines()[-1])
    plan_option = ("--reassignment-json-file", str(plan))
    for action in (generate, ("--execute", *plan_option, "--additional"), ("--verify", *plan_option)):
        ours = _ours(directory, trio, *action)
        theirs = kafka.tool_command(TOOL, "--bootstrap-server", trio.bootstrap, *action)
        runs = in_turn(bench.rounds, partial(process, ours), partial(process, theirs))
        yield processes(f"reassign {action[0]}, {count:,} partitions", runs)


def _ours(directory: Path, trio: Trio, *args: str) -> list[str]:
    return ["env", f"XDG_STATE_HOME={directory}", KCLI, TOOL, "--bootstrap-server", trio.bootstrap, *args]


def _ids() -> str:
    return ",".join(map(str, range(NODES)))
