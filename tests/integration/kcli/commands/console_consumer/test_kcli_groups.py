"""kcli console-consumer in a group: partitions are shared, taken over, and resumed after the last printed record."""

import json
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import confluent_kafka
import pytest

from tests.support.running.running_consumer import PROTOCOLS, WAIT_S, Consumer
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal
from tests.support.servers.broker import RunningKcli, kcli
from tests.support.servers.link import Link
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce

PROPERTIES = {
    "group.initial.rebalance.delay.ms": "100",
    "group.min.session.timeout.ms": "1000",
    "offsets.topic.num.partitions": "5",
    "offsets.topic.replication.factor": "1",
    "group.consumer.assignment.interval.ms": "0",
    "group.consumer.min.session.timeout.ms": "1000",
    "group.consumer.session.timeout.ms": "3000",
    "group.consumer.min.heartbeat.interval.ms": "100",
    "group.consumer.heartbeat.interval.ms": "200",
}
VALUES = [b"%d" % number for number in range(100)]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Node]:
    with broker_kind(tmp_path_factory.mktemp("kcligroups"), PROPERTIES) as node:
        yield node


@pytest.mark.parametrize("protocol", ["range", "consumer"])
def test_printed_records_are_committed_and_the_next_member_continues(node: Node, protocol: str) -> None:
    topic = create_topic(node.bootstrap, partitions=2)
    for partition in range(2):
        produce(node.bootstrap, topic, VALUES, partition=partition)
    with Consumer(node, topic, "--max-messages 130", protocol) as first:
        assert first.ended() == ("Processed a total of 130 messages\n", 0)
        printed = first.values
    for partition in range(2):
        produce(node.bootstrap, topic, [b"last"], partition=partition)
    with Consumer(node, topic, "", protocol) as second:
        until(lambda: second.values.count(b"last") == 2, WAIT_S, "the end of both partitions")
        assert second.stop() == ("Processed a total of 72 messages\n", 130)
        assert sorted(printed + second.values) == sorted([*VALUES, b"last"] * 2)


def test_the_advice_to_reread_a_pattern_resets_only_its_topics(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    produce(node.bootstrap, topic, VALUES, partition=0)
    with Consumer(node, topic, f"--max-messages {len(VALUES)}") as first:
        first.ended()
    line = f"consume --include {topic} -g g-{topic} --from-beginning --until latest -b {node.bootstrap}"
    with RunningKcli(*line.split()) as second:
        assert f"kcli groups reset g-{topic} -t {topic} --to earliest" in second.wait(WAIT_S).stderr.decode()


def test_consumer_warns_that_from_beginning_is_ignored_if_the_group_has_offsets(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    produce(node.bootstrap, topic, VALUES, partition=0)
    with Consumer(node, topic, f"--max-messages {len(VALUES)}") as first:
        assert first.ended() == (f"Processed a total of {len(VALUES)} messages\n", 0)
    with Consumer(node, topic, "--timeout-ms 1000") as second:
        output, code = second.ended()
    reset = f"kcli groups reset g-{topic} -t {topic} --to earliest"
    assert (output.splitlines(), code) == (
        [
            f"Group g-{topic} resumes from its committed offsets: "
            "--from-beginning only applies to groups without offsets.",
            f"To read all records again: {reset} --bootstrap-server {node.bootstrap}",
            "Processed a total of 0 messages",
        ],
        0,
    )


def drain(node: Node, topic: str, protocol: str = "default") -> tuple[list[bytes], str, int]:
    line = f"consume {topic} -g g-{topic} -e -b {node.bootstrap} {PROTOCOLS[protocol]}"
    with RunningKcli(*line.split()) as consumer:
        result = consumer.wait(WAIT_S)
    return sorted(result.stdout.splitlines()), result.stderr.decode(), result.returncode


@pytest.mark.parametrize("protocol", ["range", "cooperative-sticky", "consumer"])
def test_exit_at_end_consumer_reads_the_backlog_commits_and_exits(node: Node, protocol: str) -> None:
    topic = create_topic(node.bootstrap, partitions=3)
    for partition in range(2):
        produce(node.bootstrap, topic, VALUES, partition=partition)
    assert drain(node, topic, protocol) == (sorted(2 * VALUES), "Processed a total of 200 messages\n", 0)
    assert drain(node, topic, protocol) == ([], "Processed a total of 0 messages\n", 0)
    produce(node.bootstrap, topic, [b"new"], partition=1)
    assert drain(node, topic, protocol) == ([b"new"], "Processed a total of 1 messages\n", 0)


def test_exit_at_end_consumer_reports_partitions_of_other_members(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=2)
    produce(node.bootstrap, topic, [b"first"], partition=0)
    with Consumer(node, topic) as other_member:
        until(lambda: other_member.values, WAIT_S, "the record")
        values, messages, code = drain(node, topic)
        other_member.stop()
    assert (values, code) == ([], 0)
    assert re.match(rf"The backlog of {topic}-[01] is left to other members of the group g-{topic}.\n", messages)


def test_a_short_timeout_outlasts_an_idle_fetch_before_the_end(node: Node) -> None:
    """The next request waits on its connection until the broker has responded to a Fetch at the end of the log."""
    topic = create_topic(node.bootstrap, partitions=2)
    produce(node.bootstrap, topic, VALUES, partition=0)
    drain(node, topic)
    command = f"consume {topic} --timeout-ms 700 -X fetch.max.wait.ms=1000 -b {node.bootstrap}".split()
    with RunningKcli(*command, "-g", f"g-{topic}", "-e") as member, RunningKcli(*command, "--last", "2") as reader:
        results = [member.wait(WAIT_S), reader.wait(WAIT_S)]
    assert [(result.stdout.splitlines(), result.returncode) for result in results] == [([], 0), (VALUES[-2:], 0)]


@pytest.mark.long
def test_a_timeout_says_that_other_members_hold_all_partitions(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    produce(node.bootstrap, topic, [b"first"], partition=0)
    with Consumer(node, topic, protocol="consumer") as other_member:
        until(lambda: other_member.values, WAIT_S, "the record")
        line = f"consume {topic} -g g-{topic} -e --timeout-ms 100 -X group.protocol=consumer -b {node.bootstrap}"
        with RunningKcli(*line.split()) as consumer:
            result = consumer.wait(WAIT_S)
        other_member.stop()
    assert result.returncode == 1
    assert result.stderr.decode().startswith(f"The backlog of {topic}-0 is left to other members of the group")


def test_a_timeout_before_the_end_of_the_backlog_is_a_failure(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    produce(node.bootstrap, topic, VALUES, partition=0)
    link = Link(round_trip_s=0.2)
    rule = f"{node.bootstrap}={link.forward(int(node.bootstrap.rpartition(':')[2]))}"
    line = f"consume {topic} -g g-{topic} -e --timeout-ms 1 -b {node.bootstrap} --connect-to {rule}"
    with link, RunningKcli(*line.split(), "-X", "fetch.max.wait.ms=1") as consumer:
        result = consumer.wait(WAIT_S)
    assert (result.stdout, result.returncode) == (b"", 1)
    assert f"The timeout expired before the end of {topic}-0 was read." in result.stderr.decode()


def test_exit_at_end_consumer_does_not_wait_for_a_missing_topic(node: Node) -> None:
    assert drain(node, "zzz") == ([], "Topic zzz does not exist\nProcessed a total of 0 messages\n", 1)


def test_exit_at_end_consumer_leaves_late_records_for_the_next_run(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    backlog = [b"%04d" % number * 250 for number in range(500)]  # more than a pipe holds
    produce(node.bootstrap, topic, backlog)
    line = f"consume {topic} -g g-{topic} -e -b {node.bootstrap} -X max.partition.fetch.bytes=50000"
    with subprocess.Popen([sys.executable, "-m", "kcli", *line.split()], stdout=subprocess.PIPE) as consumer:
        first = consumer.stdout.readline()
        produce(node.bootstrap, topic, [b"late"])
        assert (first + consumer.stdout.read()).splitlines() == backlog
    assert drain(node, topic)[0] == [b"late"]


def test_group_consumer_reports_how_many_records_it_commits_when_stdout_is_closed(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    produce(node.bootstrap, topic, VALUES)
    line = f"consume {topic} -g g-{topic} --from-beginning -b {node.bootstrap}"
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-m", "kcli", *line.split()], text=True, **pipes) as consumer:
        assert [consumer.stdout.readline() for _ in VALUES][-1] == "99\n"
        consumer.stdout.close()
        assert consumer.stderr.read().splitlines()[1:] == [
            f"The output was closed. The group g-{topic} moves past 100 records, "
            "including any that were still in the pipe.",
            "To consume exactly N records, use --max N.",
        ]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_signal_makes_the_consumer_commit_and_leave_the_group(node: Node, number: int) -> None:
    topic = create_topic(node.bootstrap)
    produce(node.bootstrap, topic, VALUES)
    with Consumer(node, topic) as first:
        until(lambda: len(first.values) == 100, WAIT_S, "the records")
        assert first.stop(number) == ("Processed a total of 100 messages\n", 128 + number)
    produce(node.bootstrap, topic, [b"new"])
    with Consumer(node, topic, "--max-messages 1") as second:
        assert second.ended() == ("Processed a total of 1 messages\n", 0)
        assert second.values == [b"new"]


@pytest.mark.parametrize("protocol", [protocol for protocol in PROTOCOLS if protocol != "range"])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
@pytest.mark.long
def test_two_consumers_share_partitions_and_the_survivor_takes_over(node: Node, number: int, protocol: str) -> None:
    topic = create_topic(node.bootstrap, partitions=4)
    with Consumer(node, topic, "", protocol) as first, Consumer(node, topic, "", protocol) as second:
        sent = 0

        def both_have_read() -> bool:
            nonlocal sent
            for partition in range(4):
                produce(node.bootstrap, topic, [b"%d" % sent], partition=partition)
                sent += 1
            return bool(first.values and second.values)

        until(both_have_read, WAIT_S, "records on both sides")
        until(lambda: len(first.values) + len(second.values) >= sent, WAIT_S, "all records")
        second.stop(number)
        for partition in range(4):
            produce(node.bootstrap, topic, [b"after"], partition=partition)
        until(lambda: first.values.count(b"after") == 4, WAIT_S, "the other's partitions")
        assert first.stop()[1] == 130
        values = [value for value in first.values + second.values if value != b"after"]
    assert set(values) == {b"%d" % value for value in range(sent)}
    if number == signal.SIGINT:  # a killed consumer has not committed its last records
        assert len(values) == sent


@pytest.mark.parametrize(
    ("protocol", "mine"),
    [
        *((protocol, protocol) for protocol in ("roundrobin", "cooperative-sticky", "consumer")),
        *((protocol, "default") for protocol in ("range", "cooperative-sticky")),
    ],
)
@pytest.mark.parametrize("leads", [True, False], ids=["leads", "follows"])
def test_kcli_consumer_shares_partitions_with_a_librdkafka_consumer(
    node: Node, protocol: str, mine: str, leads: bool
) -> None:
    topic = create_topic(node.bootstrap, partitions=4)
    new = {"group.protocol": "consumer"} if protocol == "consumer" else {"partition.assignment.strategy": protocol}
    configs = {"bootstrap.servers": node.bootstrap, "group.id": f"g-{topic}", "auto.offset.reset": "earliest", **new}
    quick = {"fetch.wait.max.ms": 50} | ({} if protocol == "consumer" else {"heartbeat.interval.ms": 200})
    reader = confluent_kafka.Consumer(configs | quick)
    values: list[bytes] = []

    def read() -> int:
        if (message := reader.poll(0.05)) and not message.error():
            values.append(message.value() or b"")
        return len(reader.assignment())

    # The first member reads from each partition before the second joins. If a partition is revoked while librdkafka
    # looks up its offset, the late response makes librdkafka fetch it although it belongs to another member.
    for partition in range(4):
        produce(node.bootstrap, topic, [b"first"], partition=partition)
    with closing(reader):
        if not leads:
            reader.subscribe([topic])
            until(lambda: read() == len(values) == 4, WAIT_S, "all partitions for the other one")
        with Consumer(node, topic, "", mine) as ours:
            if leads:
                until(lambda: len(ours.values) == 4, WAIT_S, "all partitions for kcli")
                reader.subscribe([topic])
            until(lambda: read() == 2, WAIT_S, "half of the partitions for each")
            for partition in range(4):
                produce(node.bootstrap, topic, [b"%d" % partition], partition=partition)
            until(lambda: read() and len(values) + len(ours.values) >= 8, WAIT_S, "all records")
            ours.stop()
            assert sorted(values + ours.values) == [b"0", b"1", b"2", b"3", *[b"first"] * 4]
            assert len(ours.values) == 2 + 4 * leads


def test_consumer_perf_test_commits_the_records_that_it_counted(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=2)
    for partition in range(2):
        produce(node.bootstrap, topic, VALUES, partition=partition)
    line = f"consumer-perf-test --topic {topic} --group p-{topic} --hide-header --timeout 3000 --num-records"
    counts = []
    for count in ("200", "1"):
        result = kcli(*line.split(), count, "--bootstrap-server", node.bootstrap)
        counts.append((result.stdout.decode().splitlines()[-1].split(", ")[4], result.returncode))
    assert counts == [("200", 0), ("0", 1)]


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_verifiable_consumer_reports_its_shutdown_events_on_sigterm(node: Node, protocol: str) -> None:
    topic = create_topic(node.bootstrap)
    produce(node.bootstrap, topic, VALUES)
    line = f"verifiable-consumer --topic {topic} --group-id v-{topic} --group-protocol {protocol}"
    with RunningKcli(*line.split(), "--bootstrap-server", node.bootstrap) as consumer:
        until(lambda: b"offsets_committed" in consumer.stdout, WAIT_S, "the first commit")
        consumer.process.send_signal(signal.SIGTERM)
        result = consumer.wait(WAIT_S)
    assert result.returncode == 143
    records = [json.loads(line) for line in result.stdout.splitlines()]
    assert [event["name"] for event in records] == [
        *("startup_complete", "partitions_assigned", "records_consumed", "offsets_committed"),
        *("shutdown_requested", "partitions_revoked", "shutdown_complete"),
    ]
    assert records[3]["offsets"] == [{"topic": topic, "partition": 0, "offset": 100}]


def on_terminal(*words: str, reply: bytes = b"") -> bytes:
    """Run a line as an interactive shell does. Return what is shown."""
    line = [*IN_TERMINAL_SESSION, sys.executable, "-m", "kcli", *words]
    with closing(Terminal()) as terminal, open(terminal.theirs, "wb") as screen:
        with subprocess.Popen(line, stdin=screen, stdout=screen, stderr=screen) as process:
            terminal.type(reply + b"\n")
            process.wait(WAIT_S)
        return terminal.look()


def test_only_a_person_is_prompted_before_it_moves_the_group_of_a_file(node: Node, tmp_path: Path, monkeypatch) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    produce(node.bootstrap, topic, VALUES, partition=0)
    (tmp_path / "app.properties").write_text(f"group.id={topic}\nauto.offset.reset=earliest\n")
    consume = ("consume", topic, "-b", node.bootstrap, "--command-config", str(tmp_path / "app.properties"))

    assert b"Nothing was changed." in on_terminal(*consume, "--max", "2", "--json", reply=b"n")
    assert b"[y/N]" not in on_terminal(*consume, "-n", "2")
    assert b"[y/N]" in on_terminal(*consume, "--max", "2", reply=b"y")
    monkeypatch.setenv("CI", "true")
    assert b"[y/N]" not in on_terminal(*consume, "--max", "2")
    assert kcli(*consume, "--max", "1").stdout == b"4\n"


def test_filter_prompts_before_it_moves_a_group_and_can_be_undone(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    produce(node.bootstrap, topic, VALUES, partition=0)
    consume = ("consume", topic, "-g", topic, "-e", "-b", node.bootstrap)
    assert kcli(*consume, "--max", "10").stdout.split() == VALUES[:10]

    assert b"Nothing was changed." in on_terminal(*consume, "--grep", "7", reply=b"n")

    search = kcli(*consume, "--grep", "7", "--max", "2")
    *_, summary, advice = search.stderr.decode().splitlines()
    assert search.stdout == b"17\n27\n"
    assert summary == (
        f"The group {topic} skipped 16 records that did not match. Its offsets moved: {topic}-0 from 10 to 28."
    )
    assert kcli(*advice.removeprefix("To go back: kcli ").split()).returncode == 0
    assert kcli(*consume).stdout.split() == VALUES[10:]


def test_a_closed_output_needs_no_warning_if_the_group_has_not_moved(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=1)
    command = [sys.executable, "-m", "kcli", "consume", topic, "-g", topic, "-b", node.bootstrap]
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as consumer:
        consumer.stdout.close()
        assert consumer.stderr.read() == "Processed a total of 0 messages\n"
