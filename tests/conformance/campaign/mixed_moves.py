"""Moves a live cluster from Apache Kafka's nodes to ours and back: node by node in place, and by reassignment."""

import json

from tests.conformance.campaign.mixed import OURS, THEIRS, WAIT_S, Member, Mixed, OurMember, Step, TheirMember
from tests.support.apache_kafka import kafka
from tests.support.waiting import until
from tests.support.workloads.clients import consume, produce

MAX_ATTEMPTS = 20  # each attempt reaches one of Kafka's brokers with a chance of at least one in three
VALUES = [b"%06d" % n + b"." * 500 for n in range(4000)]  # two segments of SMALL


def in_place(kind: str) -> Step:
    """Return a step in which the other implementation takes over, then hands back, a `kind` node's directory."""

    def step(cluster: Mixed) -> str:
        topic = cluster.create(cluster.nodes[0], "in-place", 3)
        cluster.wait_in_sync([topic])
        node = cluster.of(kind)
        guest = (TheirMember if kind == OURS else OurMember).in_place_of(node)
        before = _produce_everywhere(cluster, topic, "before")
        _replace_node(cluster, node, guest)
        before += _produce_everywhere(cluster, topic, "with the other server")
        _replace_node(cluster, guest, node)
        before += _produce_everywhere(cluster, topic, "afterwards")
        for member in cluster.nodes:
            read = sum(len(consume(member.bootstrap, topic, partition=number)) for number in range(3))
            assert read == before, f"{read} of {before} records through node {member.node_id}"
        return f"node {node.node_id} was {guest.kind} for a while: {before} records, in sync before and after"

    return step


def _replace_node(cluster: Mixed, old: Member, new: Member) -> None:
    old.stop()
    cluster.nodes[old.node_id] = new
    try:
        new.start()
    except BaseException:
        new.kill()
        cluster.nodes[old.node_id] = old
        raise
    cluster.wait_unfenced()
    cluster.wait_in_sync()


def _produce_everywhere(cluster: Mixed, topic: str, when: str) -> int:
    """Write through every node to every partition. Returns how many records."""
    count = 0
    for node in cluster.nodes:
        for number in range(3):
            values = [b"%d %s" % (n, when.encode()) for n in range(100)]
            sent = produce(node.bootstrap, topic, values, partition=number, config={"acks": "all"})
            assert not sent.errors, f"{when}, through node {node.node_id}: {sent.errors}"
            count += len(values)
    return count


def by_reassignment(cluster: Mixed) -> str:
    """Reassign a partition from Kafka's node to ours and back, while Kafka's controller is active."""
    cluster.elect_controller_of_kind(THEIRS)
    theirs, ours = cluster.of(THEIRS), cluster.of(OURS)
    topic = cluster.create(theirs, "moved", 1, replicas=1, min_insync_replicas="1")
    _reassign(cluster, topic, theirs)
    produce(cluster.bootstrap, topic, VALUES, config={"acks": "all"})
    for target in (ours, theirs):
        _reassign(cluster, topic, target)
        got = [record.value for record in consume(target.bootstrap, topic)]
        assert got == VALUES, f"{len(got)} of {len(VALUES)} records, or others, on node {target.node_id}"
        other = ours if target is theirs else theirs
        until(lambda other=other: not list(other.data.glob(f"{topic}-0")), WAIT_S, "the old replica to be deleted")  # type: ignore[misc]
    return f"{len(VALUES)} records to {ours.kind} node {ours.node_id} and back, the old replicas deleted"


def _reassign(cluster: Mixed, topic: str, target: Member) -> None:
    """Move partition 0 to `target` alone. Retries if the tool picks one of our brokers, which do not forward this."""
    plan = cluster.directory / f"{topic}.json"
    moves = [{"topic": topic, "partition": 0, "replicas": [target.node_id]}]
    plan.write_text(json.dumps({"version": 1, "partitions": moves}))
    command = ("reassign-partitions", "--bootstrap-server", cluster.of(THEIRS).bootstrap)
    for _ in range(MAX_ATTEMPTS):
        result = kafka.tool(*command, "--execute", "--reassignment-json-file", str(plan))
        if b"UnsupportedVersionException" not in result.stdout:  # where this tool prints its errors
            break
    assert result.returncode == 0, result.stdout.decode()[-600:]

    def moved() -> bool:
        partition = cluster.metadata_of(target, topic).topics[topic].partitions[0]
        return bool(partition.leader == target.node_id and partition.replicas == [target.node_id])

    until(moved, WAIT_S, f"{topic}-0 to be on node {target.node_id} alone")
