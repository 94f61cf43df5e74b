"""Runs Kafka's consumer and group tools against our broker, and Kafka's decoder on our coordinator's records."""

import json

from tests.conformance.campaign.checks import Bench, run_tool
from tests.support.apache_kafka import kafka

TOPIC, GROUP = "in-groups", "readers"


def read_by_group(bench: Bench) -> str:
    node = bench.ours
    run_tool("topics", "--create", "--topic", TOPIC, "--partitions", "2", node=node)
    lines = b"".join(b"%d\n" % number for number in range(10))
    run_tool("console-producer", "--topic", TOPIC, node=node, stdin=lines)
    reading = ("console-consumer", "--topic", TOPIC, "--group", GROUP, "--from-beginning", "--max-messages")
    first = run_tool(*reading, "6", node=node).split()
    rest = run_tool(*reading, "4", node=node).split()
    assert sorted(first + rest, key=int) == [str(number) for number in range(10)], (first, rest)
    description = run_tool("consumer-groups", "--describe", "--group", GROUP, node=node)
    lags = [row.split()[5] for row in description.splitlines() if row.startswith(GROUP)]
    assert lags == ["0", "0"], description
    run_tool(
        "consumer-groups",
        "--reset-offsets",
        "--to-earliest",
        "--execute",
        "--group",
        GROUP,
        "--topic",
        TOPIC,
        node=node,
    )
    again = run_tool(*reading, "10", node=node).split()
    assert sorted(again, key=int) == sorted(first + rest, key=int)
    run_tool("consumer-groups", "--delete", "--group", GROUP, node=node)
    assert GROUP not in run_tool("consumer-groups", "--list", node=node).split()
    return f"10 records twice, {_decoded(bench)} records of the coordinator decoded"


def read_by_consumer_group(bench: Bench) -> str:
    """Consume, describe and delete a group that uses the consumer protocol (KIP-848)."""
    node, topic, group = bench.ours, "in-consumer-groups", "new-readers"
    run_tool("topics", "--create", "--topic", topic, "--partitions", "2", node=node)
    run_tool("console-producer", "--topic", topic, node=node, stdin=b"".join(b"%d\n" % number for number in range(10)))
    new = ("--command-property", "group.protocol=consumer", "--command-property", "auto.offset.reset=earliest")
    reading = ("console-consumer", "--topic", topic, "--group", group, *new, "--max-messages")
    first, rest = run_tool(*reading, "6", node=node).split(), run_tool(*reading, "4", node=node).split()
    assert sorted(first + rest, key=int) == [str(number) for number in range(10)], (first, rest)
    listed = run_tool("consumer-groups", "--list", "--type", "consumer", node=node).split()
    assert group in listed, listed
    description = run_tool("consumer-groups", "--describe", "--group", group, node=node)
    lags = [row.split()[5] for row in description.splitlines() if row.startswith(group)]
    assert lags == ["0", "0"], description
    kinds = {kind for kind, id_ in _keys(bench) if id_ == group}
    assert kinds == {"1", "3", "5", "6", "7", "8"}, kinds
    run_tool("consumer-groups", "--delete", "--group", group, node=node)
    assert group not in run_tool("consumer-groups", "--list", node=node).split()
    return "10 records, each type of record decoded"


def _decoded(bench: Bench) -> int:
    """Return how many records Kafka's dump-log decodes in our __consumer_offsets, and check the types of GROUP's."""
    keys = _keys(bench)
    kinds = {kind for kind, group in keys if group == GROUP}
    assert kinds == {"1", "2"}, kinds
    return len(keys)


def _keys(bench: Bench) -> list[tuple[str, str]]:
    """Return the record type and group id of each record that Kafka's dump-log decodes in our __consumer_offsets."""
    logs = [str(path) for path in bench.ours.data.glob("__consumer_offsets-*/*.log") if path.stat().st_size]
    result = kafka.tool("dump-log", "--offsets-decoder", "--files", ",".join(sorted(logs)))
    keys = []
    for line in result.stdout.decode().splitlines():
        if " key: {" in line:
            key = json.loads(line.split(" key: ")[1].split(" payload: ")[0])
            data = key["data"]
            keys.append((key["type"], data.get("group", data.get("groupId"))))
    return keys
