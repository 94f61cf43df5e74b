"""The advice for a stuck group, followed on a real broker."""

import json
import shlex
import time
from contextlib import closing, contextmanager

import confluent_kafka
import pytest

from kcli.client import admin as admin_client
from kcli.client.connection import Connection
from kcli.command_line.advice_lines import advice_line
from kcli.files import documents
from tests.support.waiting import until

SECONDS = 60


@contextmanager
def live_group(bootstrap, group, topic, values, stuck_at):
    """Run a group with one member, stuck at `stuck_at` among old `values` in partition 0, and slightly behind in 1."""
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap})
    for value in values:
        producer.produce(topic, value, partition=0, timestamp=time.time_ns() // 1_000_000 - 3_600_000)
    for _ in range(5):
        producer.produce(topic, values[0], partition=1)
    assert producer.flush(SECONDS) == 0
    configs = {"bootstrap.servers": bootstrap, "group.id": group, "enable.auto.commit": False}
    with closing(confluent_kafka.Consumer(configs)) as consumer:
        consumer.subscribe([topic])
        until(lambda: consumer.poll(0.05) or consumer.assignment(), SECONDS, "an assignment")
        offsets = [confluent_kafka.TopicPartition(topic, 0, stuck_at), confluent_kafka.TopicPartition(topic, 1, 2)]
        consumer.commit(offsets=offsets, asynchronous=False)
        yield


@pytest.mark.parametrize(
    ("cause", "value"),
    [("no-schema", b"plain"), ("other-schema", b"\0\0\0\3\xe7?"), ("size", b"\0\0\0\0\2" + b"x" * 300_000)],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_commands_that_kcli_lag_suggests_copy_and_skip_a_poison_record(cause, value, broker, calls, tmp_path):
    topic, group, cluster = f"stuck-{cause}", f"it's {cause}", ("--bootstrap-server", broker.bootstrap)

    def kcli(*words, stdin=b"", code=0):
        result = calls.kcli(words, stdin, tmp_path)
        assert result.returncode == code, result
        return result

    usual = b"\0\0\0\0\2order"
    kcli("topics", "create", topic, "--partitions", "2", *cluster)
    with live_group(broker.bootstrap, group, topic, [*[usual] * 30, value, *[usual] * 30], stuck_at=30):
        report = json.loads(kcli("lag", group, "--interval", "0", "--json", *cluster).stdout)
        documents.check(report, "output/lag", "the output")
        (stuck,) = report["stuck"]
        assert (stuck["cause"], stuck["recordOffset"], stuck["isCertain"]) == (cause, 30, True)
        result = kcli("lag", group, "--interval", "0", *cluster)
        assert result.stdout.endswith(b" never\n")
        printed = result.stderr.decode().splitlines()
        assert printed[:3] == ["", stuck["message"], stuck["advice"]]
        assert printed[3:] == [f"  {advice_line(shlex.split(line)[1:])}" for line in stuck["lines"]]
    for line in printed[3:]:
        kcli(*shlex.split(line)[1:])
    with admin_client.connect(Connection((("127.0.0.1", broker.port),), {})) as admin:
        assert admin.list_group_offsets([group])[group][topic, 0].offset == 31
    assert b"skip" not in kcli("lag", group, "--interval", "0", *cluster).stderr
    copies = kcli("consume", f"{topic}-skipped", "--from-beginning", "--until", "latest", *cluster)
    assert copies.stdout == value + b"\n"
