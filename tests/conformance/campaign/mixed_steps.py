"""The checks of a mixed cluster, in their order: STEPS. Each returns a short result, or raises."""

from collections.abc import Callable, Sequence

from tests.conformance.campaign import mixed_logs, mixed_moves
from tests.conformance.campaign.checks import Bench
from tests.conformance.campaign.mixed import (
    ARRANGEMENTS,
    MAX_BOUNCES,
    OURS,
    THEIRS,
    WAIT_S,
    Arrangement,
    Member,
    Mixed,
    Step,
)
from tests.support.waiting import until
from tests.support.workloads.clients import consume, produce
from tests.support.workloads.workload import Workload

ROUND = 200  # records acknowledged between two events of a step under load
JAVA_ROUND = 20
PARTITIONS = 3
MAX_FILLERS = 400  # topics created to trigger metadata snapshots
SNAPSHOT_S = 150.0  # Apache Kafka looks for old snapshots once a minute


def starts(cluster: Mixed) -> str:
    cluster.up()
    return f"{len(cluster.running)} nodes registered and unfenced, as each of them tells it"


def is_one_quorum(cluster: Mixed) -> str:
    active = cluster.wait_controller()

    def all_vote() -> bool:
        statuses = [cluster.status(node) for node in cluster.running]
        return all(
            len(status["currentVoters"]) == len(cluster.nodes) and not status["currentObservers"] for status in statuses
        )

    until(all_vote, WAIT_S, "every node to be a voter")
    until(lambda: int(cluster.status()["maxFollowerLag"]) == 0, WAIT_S, "the followers to have all of the log")
    return f"{len(cluster.nodes)} voters, led by {_named(active)}, followers without lag"


def voters_change(cluster: Mixed) -> str:
    """A voter of each kind is removed by the other side's tool and controller, and joins again by itself."""
    if not cluster.arrangement.dynamic:
        return "not asked: the voters are static"
    for kind, tool in ((THEIRS, cluster.kcli), (OURS, cluster.java)):
        active = cluster.elect_controller_of_kind(THEIRS if kind == OURS else OURS)
        node = cluster.of(kind)
        (voter,) = [entry for entry in cluster.status()["currentVoters"] if entry["id"] == node.node_id]
        named = ("--controller-id", str(node.node_id), "--controller-directory-id", voter["directoryId"])
        tool("metadata-quorum", "remove-controller", *named)
        sets = mixed_logs.metadata_log(active).voter_sets()
        assert any(node.node_id not in voter_ids for voter_ids in sets[-2:]), f"{_named(node)} was not removed: {sets}"
        is_one_quorum(cluster)
    return "one of each kind removed by the other side's tool and controller, and joined again"


def votes_cross(cluster: Mixed) -> str:
    pairs = {(OURS, THEIRS), (THEIRS, OURS)}
    single, several = sorted((OURS, THEIRS), key=cluster.arrangement.kinds.count)
    for _ in range(MAX_BOUNCES):
        cluster.elect_controller_of_kind(single)
        cluster.bounce_controller(cluster.elect_controller_of_kind(several))
        if pairs <= cluster.votes:
            return "ours elected by Apache Kafka's vote, Apache Kafka's by ours"
    raise TimeoutError(f"only these were elected by the other side: {sorted(cluster.votes)}")


def reign(kind: str) -> Step:
    """Return a step that creates topics, produces and consumes through every node, with a controller of `kind`."""

    def step(cluster: Mixed) -> str:
        active = cluster.elect_controller_of_kind(kind)
        topics = [cluster.create(node, "reign", PARTITIONS) for node in cluster.nodes]
        cluster.wait_in_sync(topics)
        led = {leader for name in topics for leader in cluster.leaders(name).values()}
        assert led == {node.node_id for node in cluster.nodes}, f"leaders are on {led} only"
        _write_and_read(cluster, topics[0])
        cluster.wait_in_sync(topics)
        return f"{_named(active)} leads; {len(topics)} topics made, written and read through every node, in sync"

    return step


def _write_and_read(cluster: Mixed, topic: str) -> None:
    expected: dict[int, list[bytes]] = {number: [] for number in range(PARTITIONS)}
    for node in cluster.nodes:
        for number, values in expected.items():
            batch = [b"%d-%d-%d" % (node.node_id, number, i) for i in range(ROUND)]
            sent = produce(node.bootstrap, topic, batch, partition=number, config={"acks": "all"})
            assert not sent.errors, f"{_named(node)}: {sent.errors}"
            values += batch
    for node in cluster.nodes:
        for number, values in expected.items():
            got = [record.value for record in consume(node.bootstrap, topic, partition=number)]
            assert got == values, f"{topic}-{number} through {_named(node)}: {len(got)} of {len(values)}, or others"


def java_clients(cluster: Mixed) -> str:
    """Kafka's console tools write and read through every node."""
    topic = cluster.create(cluster.nodes[0], "java", 1)
    for node in cluster.nodes:
        lines = b"".join(b"java-%d-%d\n" % (node.node_id, i) for i in range(JAVA_ROUND))
        cluster.java("console-producer", "--topic", topic, "--command-property", "acks=all", node=node, stdin=lines)
    count = JAVA_ROUND * len(cluster.nodes)
    reading = ("--topic", topic, "--partition", "0", "--offset", "earliest", "--max-messages", str(count))
    for node in cluster.nodes:
        out = cluster.java("console-consumer", *reading, "--timeout-ms", "20000", node=node)
        assert len(out.split()) == count, f"{_named(node)}: {len(out.split())} of {count} records"
    return f"{count} records through each of {len(cluster.nodes)} nodes"


def kill(kind: str) -> Step:
    """Return a step that kills a partition leader of `kind` with SIGKILL, under load."""

    def step(cluster: Mixed) -> str:
        return _under_load(cluster, kind, Member.kill, "killed")

    return step


def leave(kind: str) -> Step:
    """Return a step that stops a node of `kind` cleanly under load, with the other side's controller active."""

    def step(cluster: Mixed) -> str:
        cluster.elect_controller_of_kind(THEIRS if kind == OURS else OURS)
        return _under_load(cluster, kind, _stop_cleanly, "stopped cleanly")

    return step


def _stop_cleanly(node: Member) -> None:
    node.stop()
    assert (node.data / ".kafka_cleanshutdown").exists(), f"{_named(node)} did not stop cleanly"


def _under_load(cluster: Mixed, kind: str, strike: Callable[[Member], object], what: str) -> str:
    topic = cluster.create(cluster.nodes[0], "load", PARTITIONS)
    cluster.wait_in_sync([topic])
    victim = next(node for node in cluster.nodes if node.kind == kind and node.node_id in _led(cluster, topic))
    ruled = cluster.wait_controller() is victim
    load = Workload(cluster.bootstrap, topic, PARTITIONS, producers=1, value_bytes=200)
    load.start()
    try:
        _wait_for_progress(load, "before the stop")
        strike(victim)
        until(lambda: not _led(cluster, topic) & {victim.node_id, -1}, WAIT_S, "other leaders")
        _wait_for_progress(load, f"after {_named(victim)} was {what}")
        victim.start()
        cluster.wait_unfenced()
        cluster.wait_in_sync([topic])
        _wait_for_progress(load, "after its return")
    finally:
        load.stop()
    anomalies = load.judge()
    assert not anomalies, f"{len(anomalies)} anomalies: {anomalies[:3]}"
    rank = ", the active controller," if ruled else ""
    return f"{_named(victim)}{rank} {what}: leaders moved, {load.acknowledged} acknowledged records are there"


def _led(cluster: Mixed, topic: str) -> set[int]:
    return set(cluster.leaders(topic).values())


def _wait_for_progress(load: Workload, when: str) -> None:
    goal = load.acknowledged + ROUND
    until(lambda: load.acknowledged >= goal, WAIT_S, f"{ROUND} acknowledgements {when}")


def snapshot_for(kind: str) -> Step:
    """Return a step in which a node of `kind` must fetch a metadata snapshot from the other side's controller."""

    def step(cluster: Mixed) -> str:
        active = cluster.elect_controller_of_kind(THEIRS if kind == OURS else OURS)
        node = cluster.of(kind)
        node.stop()
        end = mixed_logs.metadata_log(node).end
        fillers = 0

        def dropped() -> bool:
            nonlocal fillers
            if fillers < MAX_FILLERS:
                cluster.create(active, "filler", 1, 1)
                fillers += 1
            checkpoints = active.checkpoints()
            return bool(checkpoints) and int(checkpoints[0].partition("-")[0]) > end

        until(dropped, SNAPSHOT_S, f"{_named(active)} to drop its log up to {end}")
        node.start()
        cluster.wait_unfenced()
        start = mixed_logs.metadata_log(node).start
        assert start > end, f"{_named(node)} has its log from {start} on, and had it up to {end}: no snapshot came"
        cluster.wait_in_sync()
        return f"{_named(node)} had {end} records of metadata, and goes on at {start} with {_named(active)}'s snapshot"

    return step


def described_alike(cluster: Mixed) -> str:
    values: dict[str, list[str]] = {}
    for node in cluster.nodes:
        values[f"kcli at {_named(node)}"] = sorted(cluster.kcli("topics", "--describe", node=node).splitlines())
        values[f"Kafka's tool at {_named(node)}"] = sorted(cluster.java("topics", "--describe", node=node).splitlines())
    _same("topics --describe", values)
    quorum = ("metadata-quorum", "describe", "--status")
    values = {}
    for node in cluster.nodes:
        values[f"kcli at {_named(node)}"] = _without_counters(cluster.kcli(*quorum, node=node))
        values[f"Kafka's tool at {_named(node)}"] = _without_counters(cluster.java(*quorum, node=node))
    _same("metadata-quorum describe --status", values)
    return f"topics and quorum, by both tools, asked of {len(cluster.nodes)} nodes"


def _without_counters(status: str) -> list[str]:
    """Return the lines of a quorum status without the values that keep changing."""
    moving = ("HighWatermark:", "MaxFollowerLag:", "MaxFollowerLagTimeMs:")
    return [line for line in status.splitlines() if not line.startswith(moving)]


def _same(what: str, outputs: dict[str, list[str]]) -> None:
    first, *others = outputs
    for source in others:
        differing = sorted(set(outputs[first]) ^ set(outputs[source]))
        assert not differing, f"{what}: {first} and {source} differ in {differing[:4]}"


def replicas_alike(cluster: Mixed) -> str:
    """Without load, replicas have the same bytes from the log start to the end."""
    cluster.wait_in_sync()
    until(lambda: not mixed_logs.differing_replicas(cluster.nodes, cluster.topics), WAIT_S, "equal replicas")
    logs = mixed_logs.replicas(cluster.nodes, cluster.topics)
    size = sum(sum(map(len, copies[0].batches.values())) for copies in logs.values())
    return f"{len(logs)} partitions on {len(cluster.nodes)} nodes, {size} bytes each"


def stops(cluster: Mixed) -> str:
    """Stop our nodes last: Apache Kafka's node cannot stop cleanly without a quorum."""
    for node in sorted(cluster.nodes, key=lambda node: node.kind == OURS):
        node.stop()
    return "one after the other, Apache Kafka's first"


def metadata_logs_alike(cluster: Mixed) -> str:
    logs = [mixed_logs.metadata_log(node) for node in cluster.nodes]
    low, high = max(log.start for log in logs), min(log.end for log in logs)
    first = logs[0].part(low, high)
    assert first, f"no metadata in common: {[(log.start, log.end) for log in logs]}"
    for node, log in zip(cluster.nodes[1:], logs[1:], strict=True):
        assert log.part(low, high) == first, f"the metadata logs of nodes 0 and {node.node_id} differ"
    read = 0
    for node, log in zip(cluster.nodes, logs, strict=True):
        ours, theirs = log.metadata_records(), mixed_logs.dumped_records(node)
        assert ours == theirs, f"{_named(node)}: {sorted(set(ours) ^ set(theirs))[:4]} are read by one side only"
        read += len(ours)
    return f"the same batches over [{low}, {high}); {read} records read alike by our reader and Kafka's"


def _named(node: Member) -> str:
    return f"{node.kind} node {node.node_id}"


STEPS: Sequence[tuple[str, Step]] = (
    ("starts", starts),
    ("is one quorum", is_one_quorum),
    ("votes cross", votes_cross),
    ("voters change", voters_change),
    ("a controller of ours", reign(OURS)),
    ("a controller of Kafka's", reign(THEIRS)),
    ("a controller of ours again", reign(OURS)),
    ("Kafka's console tools", java_clients),
    ("kill -9 of our leader", kill(OURS)),
    ("kill -9 of Kafka's leader", kill(THEIRS)),
    ("our node leaves Kafka's controller", leave(OURS)),
    ("Kafka's node leaves our controller", leave(THEIRS)),
    ("our snapshot for Kafka's node", snapshot_for(THEIRS)),
    ("Kafka's snapshot for our node", snapshot_for(OURS)),
    ("ours on Kafka's folder, in the cluster", mixed_moves.in_place(THEIRS)),
    ("Kafka on our folder, in the cluster", mixed_moves.in_place(OURS)),
    ("a partition moves to ours and back", mixed_moves.by_reassignment),
    ("described alike", described_alike),
    ("replicas are the same bytes", replicas_alike),
    ("stops", stops),
    ("metadata logs are the same records", metadata_logs_alike),
)


def rows() -> list[tuple[str, Callable[[Bench], str]]]:
    """The rows of the conformance table: every step of every arrangement."""
    return [
        (f"mixed ({arrangement.name}): {name}", _row(arrangement, step, last=step is STEPS[-1][1]))
        for arrangement in ARRANGEMENTS
        for name, step in STEPS
    ]


def _row(arrangement: Arrangement, step: Step, *, last: bool) -> Callable[[Bench], str]:
    def check(bench: Bench) -> str:
        cluster = bench.mixed(arrangement)
        try:
            if step not in (starts, metadata_logs_alike):
                cluster.revive()
            return step(cluster)
        except AssertionError as e:
            offline = [
                f"{_named(node)} is gone; its last words:\n{node.log[-2000:]}" for node in cluster.nodes if node.ended
            ]
            raise AssertionError("\n".join([str(e), *offline])) from e
        finally:
            if last:
                cluster.stack.close()

    return check
