"""kcli copy --groups with a real broker: a moved group reads each remaining record exactly once.

librdkafka writes the sources, commits the groups' offsets and reads the targets.
"""

import json
import os
import signal
from collections.abc import Mapping
from pathlib import Path
from random import Random

import confluent_kafka
import pytest

from kcli.clock import wall_clock_ms
from tests.conformance.campaign.walking import SmallKafkaBroker
from tests.support.apache_kafka import kafka
from tests.support.project.copy_output import SCHEMA
from tests.support.project.schemas import validate
from tests.support.servers.broker import Broker, RunningKcli
from tests.support.servers.nodes import OPEN_WITH_ACLS
from tests.support.waiting import until
from tests.support.workloads.clients import (
    WAIT_S,
    consume,
    create_topic,
    librdkafka_admin,
    librdkafka_consumer,
    produce,
)
from tests.support.workloads.keyed_application import KeyedApplication

VALUES = [b"value-%03d" % number for number in range(300)]
SAME_MS = wall_clock_ms()


@pytest.fixture
def kcli(calls, broker, tmp_path):
    def call(line: str) -> tuple[str, str, int]:
        words = [*line.split(), "--bootstrap-server", broker.bootstrap]
        result = calls.kcli(words, b"", tmp_path, environment={"XDG_STATE_HOME": str(tmp_path)})
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    return call


@pytest.fixture
def copy(kcli):
    def call(line: str, exit_code: int = 0) -> dict:
        out, err, code = kcli(f"copy {line} --json")
        assert code == exit_code, err
        validate(data := json.loads(out), SCHEMA)
        return data

    return call


def commit(broker, group: str, topic: str, offsets: Mapping[int, int], **fields) -> None:
    with librdkafka_consumer(broker.bootstrap, {"group.id": group}) as consumer:
        partitions = [confluent_kafka.TopicPartition(topic, *item, **fields) for item in offsets.items()]
        consumer.commit(offsets=partitions, asynchronous=False)


def committed(broker, group: str, topic: str) -> dict[int, int]:
    admin = librdkafka_admin(broker.bootstrap)
    (future,) = admin.list_consumer_group_offsets([confluent_kafka.ConsumerGroupTopicPartitions(group)]).values()
    return {tp.partition: tp.offset for tp in future.result(WAIT_S).topic_partitions if tp.topic == topic}


def delete_records(broker, topic: str, before: int) -> None:
    admin = librdkafka_admin(broker.bootstrap)
    for deletion in admin.delete_records([confluent_kafka.TopicPartition(topic, 0, before)]).values():
        deletion.result(WAIT_S)


def consumed_topic(broker, offset: int, **configs: str) -> str:
    """Create a topic with VALUES, and a group of the same name that has read them up to `offset`."""
    topic = create_topic(broker.bootstrap, **configs)
    produce(broker.bootstrap, topic, VALUES)
    commit(broker, topic, topic, {0: offset})
    return topic


def test_a_topic_is_renamed_with_its_groups_and_one_undo_reverts_their_commits(broker, copy, kcli) -> None:
    source = create_topic(broker.bootstrap, partitions=3)
    target, billing, audit = (f"{name}-{source}" for name in ("new", "billing", "audit"))
    for partition in (0, 1):
        produce(broker.bootstrap, source, VALUES, partition=partition)
    delete_records(broker, source, 50)
    commit(broker, billing, source, {0: 70, 1: 300}, metadata="of the application")
    commit(broker, audit, source, {0: 305})
    line = f"{source} --to-topic {target} --create"
    copy(line)
    produce(broker.bootstrap, source, VALUES[:10])
    line += f" --groups {billing},{audit}"
    out, _, _ = kcli(f"copy {line} --dry-run")
    assert f"Group {billing} has a backlog of up to 240 records in 3 partitions." in out
    assert committed(broker, billing, target) == {}
    data = copy(line)
    assert [[(row["sourceOffset"], row["backlog"]) for row in group["partitions"]] for group in data["groups"]] == [
        [(305, 5), (None, 300), (None, 0)],
        [(70, 240), (300, 0), (None, 0)],
    ]
    assert (data["warnings"], [group["moved"] for group in data["groups"]]) == ([], [True, True])
    assert committed(broker, billing, target) == {0: 20, 1: 300, 2: 0}
    assert committed(broker, audit, target) == {0: 255, 1: 0, 2: 0}
    with librdkafka_consumer(broker.bootstrap, {"group.id": billing}) as consumer:
        assert consumer.committed([confluent_kafka.TopicPartition(target, 0)])[0].metadata == "of the application"
    assert copy(line)["journal"] is None, "a repeated command changes nothing"
    assert kcli(f"groups undo {data['journal']}")[2] == 0
    assert [committed(broker, group, target) for group in (billing, audit)] == [{}, {}]
    assert committed(broker, billing, source) == {0: 70, 1: 300}


def test_a_cutover_with_other_topics_or_options_is_told_those_of_the_first_copy(broker, copy, kcli) -> None:
    first, second, third = sorted(consumed_topic(broker, 7) for _ in range(3))
    copy(f"{third} --to-prefix new- --create --last 200")
    arguments = f"{first} {second} --partition 0 --grep value --ignore-case --from-offset 0"
    copy(f"{arguments} --to-prefix new- --create")
    advice = f"use its topics and options:\n  {arguments}\nNothing was changed."
    for line in (f"{second} --groups {second}", f"{first} {consumed_topic(broker, 0)} --create"):
        _, err, code = kcli(f"copy --to-prefix new- {line}")
        assert (code, advice in err) == (1, True), err
    assert copy(f"{arguments} --to-prefix new- --groups {second}")["result"]["recordsOfThisRun"] == 0
    assert committed(broker, second, f"new-{second}") == {0: 7}


def test_overwriting_the_offsets_of_a_group_needs_a_confirmation(broker, copy, kcli) -> None:
    source = consumed_topic(broker, 7)
    copy(f"{source} --to-prefix new- --create")
    line = f"{source} --to-prefix new- --groups {source}"
    commit(broker, source, f"new-{source}", {0: 9})
    _, err, code = kcli(f"copy {line} --allow-duplicates")
    assert (code, f"may have skipped its backlog: new-{source}-0" in err) == (1, True)
    assert committed(broker, source, f"new-{source}") == {0: 9}
    out, err, _ = kcli(f"copy {line} --yes")
    assert out.endswith(f"Moved group {source} in 1 partition, with a backlog of 293 records.\n")
    assert committed(broker, source, f"new-{source}") == {0: 7}
    assert kcli(err.partition("To undo the commits: kcli ")[2].partition(" -")[0])[2] == 0
    assert committed(broker, source, f"new-{source}") == {0: 9}


def test_a_group_that_has_read_on_in_the_source_is_moved_again_only_with_a_confirmation(broker, copy, kcli) -> None:
    source = consumed_topic(broker, 300)
    line = f"{source} --to-prefix new- --create --groups {source}"
    copy(line)
    produce(broker.bootstrap, source, [b"read", b"unread"])
    commit(broker, source, source, {0: 301})
    assert "already has offsets" in kcli(f"copy {line}")[1]
    copy(f"{line} --yes")
    assert committed(broker, source, f"new-{source}") == {0: 301}


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--to-topic {0}-wide --groups {0}", "let the group consume the source to its end"),
        ("{0}-other --to-topic {0}-all --create --groups {0}", "the records of several topics are mixed"),
        ("--to-topic {0}-other --groups {0},{0}x", "Did you mean"),
        ("--to-topic {0}-other --groups {0},{0}-other", "has no committed offsets in"),
        ("--to-topic {0}-other --groups {0},", "A name in --groups is empty"),
        ("--to-topic {0}-other --groups {0} --follow", "--follow has no end"),
    ],
)
def test_groups_that_cannot_follow_are_rejected_before_the_copy(broker, kcli, options: str, message: str) -> None:
    source = consumed_topic(broker, 7)
    create_topic(broker.bootstrap, f"{source}-wide", 2)
    commit(broker, f"{source}-other", create_topic(broker.bootstrap, f"{source}-other"), {0: 0})
    out, err, code = kcli(f"copy {source} {options.format(source)}")
    assert (out, code != 0, message in err) == ("", True, True), err


def test_groups_leave_a_read_only_cluster_only_without_members(broker, calls, tmp_path) -> None:
    def kcli(line: str) -> tuple[str, int]:
        homes = {"XDG_STATE_HOME": str(tmp_path), "XDG_CONFIG_HOME": str(tmp_path)}
        result = calls.kcli(line.split(), b"", tmp_path, environment=homes)
        return (result.stdout + result.stderr).decode(), result.returncode

    topic = consumed_topic(broker, 7)
    new = Broker(tmp_path / "new")
    new.cluster_id = "bmV3LWNsdXN0ZXItMDAwMA"
    with new:
        create_topic(new.bootstrap, topic)
        assert kcli(f"context set old --bootstrap-server {broker.bootstrap} --read-only")[1] == 0
        assert kcli(f"context set new --bootstrap-server {new.bootstrap}")[1] == 0
        line = f"copy {topic} --context old --to-context new --groups {topic}"
        for side, node in (("source", broker), ("target", new)):
            with librdkafka_consumer(node.bootstrap, {"group.id": topic, "auto.offset.reset": "earliest"}) as member:
                member.subscribe([topic])
                until(lambda: member.poll(0.05), WAIT_S, "the member")
                for option in ("", "--dry-run"):
                    text, code = kcli(f"{line} {option}")
                    assert (code, f"It has members in the {side} cluster." in text) == (1, True)
                assert "a backlog of up to 293 records" in text
        assert consume(new.bootstrap, topic) == []
        text, code = kcli(line)
        assert (code, committed(new, topic, topic)) == (0, {0: 7}), text
        assert kcli(text.partition("To undo the commits: kcli ")[2])[1] == 0
        assert (committed(new, topic, topic), committed(broker, topic, topic)) == ({}, {0: 7})


def test_a_group_without_an_exact_position_gets_no_offset_until_it_has_read_on(broker, copy) -> None:
    """The target rejects the record at offset 300 of partition 0. The other group has read it."""
    source = consumed_topic(broker, 300, partitions=2)
    target = create_topic(broker.bootstrap, partitions=2, max_message_bytes="10000")
    produce(broker.bootstrap, source, [bytes(20_000), b"last"])
    commit(broker, f"{source}-ahead", source, {0: 301})
    copy(f"{source} --to-topic {target}", exit_code=1)
    line = f"{source} --to-topic {target} --groups {source} --groups {source}-ahead"
    data = copy(line, exit_code=1)
    assert [group["moved"] for group in data["groups"]] == [False, True]
    assert "it has not read the record at offset 300, which could not be copied" in data["failed"][0]
    assert (committed(broker, source, target), committed(broker, f"{source}-ahead", target)) == ({}, {0: 300, 1: 0})
    commit(broker, source, source, {0: 303})
    assert "its offset 303 is beyond the end of the log" in copy(line, exit_code=1)["failed"][0]
    commit(broker, source, source, {0: 302})
    copy(line)
    assert committed(broker, source, target) == {0: 301, 1: 0}


def test_a_group_is_not_moved_past_unread_records_that_the_target_has_deleted(broker, copy) -> None:
    source = consumed_topic(broker, 9)
    line = f"{source} --to-prefix new- --create"
    copy(line)
    delete_records(broker, f"new-{source}", 10)
    assert "offset 9, whose copy the target has deleted" in copy(f"{line} --groups {source}", 1)["failed"][0]
    commit(broker, source, source, {0: 10})
    assert copy(f"{line} --groups {source}")["groups"][0]["partitions"][0]["targetOffset"] == 10


def test_a_group_is_not_moved_past_unread_records_that_another_command_has_copied(broker, copy) -> None:
    source = consumed_topic(broker, 99)
    copy(f"{source} --to-prefix new- --create --until-offset 100")
    line = f"{source} --create --from-offset 100 --groups {source}"
    assert "up to offset 99 are outside this copy's range" in copy(f"{line} --to-prefix new- --yes", 1)["failed"][0]
    copy(f"{line} --to-prefix empty-")
    assert committed(broker, source, f"empty-{source}") == {0: 0}
    commit(broker, source, source, {0: 100})
    (warning,) = copy(f"{line} --to-prefix new- --yes")["warnings"]
    assert ("other producers may have" in warning, committed(broker, source, f"new-{source}")) == (True, {0: 100})


def test_skipping_the_earlier_records_of_a_target_needs_a_confirmation_before_the_copy(broker, copy, kcli) -> None:
    source, target = consumed_topic(broker, 7), create_topic(broker.bootstrap)
    produce(broker.bootstrap, target, [b"deleted", b"its own"])
    delete_records(broker, target, 1)
    line = f"{source} --to-topic {target} --groups {source}"
    assert f"see {target}-0 at offset 1." in copy(f"{line} --dry-run")["warnings"][0]
    _, err, code = kcli(f"copy {line} --allow-duplicates")
    assert (code, f"Moving {source} skips records" in err, committed(broker, source, target)) == (1, True, {})
    assert copy(f"{line} --yes")["result"]["recordsOfThisRun"] == 300
    assert committed(broker, source, target) == {0: 9}
    assert copy(line)["warnings"] == [], "a repeated command skips nothing"


def test_only_a_group_that_would_skip_records_between_two_runs_is_not_moved(broker, copy) -> None:
    behind = source = consumed_topic(broker, 299)
    ahead, target = f"{source}-ahead", f"new-{source}"
    line = f"{source} --to-topic {target} --create"
    copy(line)
    produce(broker.bootstrap, target, [b"its own"])
    produce(broker.bootstrap, source, [b"read", b"unread"])
    commit(broker, ahead, source, {0: 301})
    line += f" --groups {behind},{ahead}"
    (failure,) = copy(line, exit_code=1)["failed"]
    assert f"see {target}-0 at offset 300." in failure
    assert [committed(broker, group, target) for group in (behind, ahead)] == [{0: 299}, {}]
    assert len(copy(f"{line} --yes")["warnings"]) == 1
    assert committed(broker, ahead, target) == {0: 302}


@pytest.mark.long
def test_groups_are_rejected_before_a_copy_to_a_target_that_may_not_be_read(calls, broker_kind, tmp_path) -> None:
    configs = OPEN_WITH_ACLS | {"super.users": "User:other", "allow.everyone.if.no.acl.found": "true"}
    with broker_kind(tmp_path / "broker", configs) as broker:

        def call(line: str):
            return calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap], b"", tmp_path)

        source = consumed_topic(broker, 7)
        create_topic(broker.bootstrap, "inbox")
        call("acls --add --allow-principal User:ANONYMOUS --operation Write --topic inbox")
        line = f"copy {source} --to-topic inbox --groups {source}"
        for refused in (call(f"{line} --dry-run"), call(line)):
            assert (refused.returncode, b"you have no permission to read inbox" in refused.stderr) == (1, True)
        call("acls --add --allow-principal User:ANONYMOUS --operation Read --topic inbox")
        assert json.loads(call(f"{line} --json").stdout)["result"]["recordsOfThisRun"] == len(VALUES)
        assert committed(broker, source, "inbox") == {0: 7}


def test_a_running_group_without_commits_is_told_to_stop(broker, kcli) -> None:
    topic = create_topic(broker.bootstrap)
    produce(broker.bootstrap, topic, VALUES)
    configs = {"group.id": topic, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    with librdkafka_consumer(broker.bootstrap, configs) as member:
        member.subscribe([topic])
        until(lambda: member.poll(0.05), WAIT_S, "the member")
        assert "Stop the consumers" in kcli(f"copy {topic} --to-prefix new- --create --groups {topic}")[1]


def test_a_cutover_needs_a_confirmation_while_an_open_transaction_hides_records(broker, copy, kcli) -> None:
    source, target = consumed_topic(broker, 7), create_topic(broker.bootstrap)
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "transactional.id": source})
    producer.init_transactions(WAIT_S)
    producer.begin_transaction()
    producer.produce(source, b"in the transaction")
    producer.flush(WAIT_S)
    produce(broker.bootstrap, source, [b"behind it"])
    line = f"{source} --to-topic {target} --groups {source}"
    _, err, code = kcli(f"copy {line}")
    assert (code, "The groups would move without these records." in err) == (1, True)
    assert (consume(broker.bootstrap, target), committed(broker, source, target)) == ([], {})
    producer.commit_transaction(WAIT_S)
    until(lambda: not copy(f"{line} --dry-run")["warnings"], WAIT_S, "the last stable offset")
    assert copy(line)["groups"][0]["partitions"][0]["backlog"] == 295


def test_no_group_is_moved_by_a_copy_that_has_stopped(broker, copy) -> None:
    source, target = consumed_topic(broker, 0), create_topic(broker.bootstrap, retention_bytes="500")
    data = copy(f"{source} --to-topic {target} --grep value --groups {source}", exit_code=1)
    assert (data["groups"][0]["error"], committed(broker, source, target)) == ("The copy is not complete.", {})


@pytest.mark.long
def test_offsets_that_groups_commit_during_the_copy_are_followed_but_not_overwritten(broker, tmp_path) -> None:
    """The rate limit keeps the copy running until it is stopped for the commits."""
    source, target = consumed_topic(broker, 7), create_topic(broker.bootstrap)
    for _ in range(4):
        produce(broker.bootstrap, source, [bytes(50_000)])
    other = f"{source}-other"
    commit(broker, other, source, {0: 304})
    options = f"--limit-rate 100kB -X max.partition.fetch.bytes=1000 -b {broker.bootstrap}"
    line = f"copy {source} --to-topic {target} --groups {source},{other} {options}"
    with RunningKcli(*line.split(), XDG_STATE_HOME=str(tmp_path)) as running:
        until(lambda: b"Copying" in running.stderr, WAIT_S, "the copy")
        os.kill(running.process.pid, signal.SIGSTOP)
        commit(broker, source, source, {0: 303})
        commit(broker, other, target, {0: 1})
        os.kill(running.process.pid, signal.SIGCONT)
        result = running.wait()
    assert (result.returncode, b"committed other offsets in the target meanwhile" in result.stderr) == (1, True)
    assert [committed(broker, group, target) for group in (source, other)] == [{0: 303}, {0: 1}]


def test_a_copy_that_version_2_0_has_begun_resumes_but_no_group_follows_it(broker, copy, kcli, tmp_path) -> None:
    source, target = consumed_topic(broker, 120), create_topic(broker.bootstrap)
    line = f"{source} --to-topic {target}"
    copy(line)
    (path,) = tmp_path.rglob("copy/*.json")
    document = json.loads(path.read_text())
    del document["history"], document["caughtUpMs"]
    path.write_text(json.dumps(document))
    produce(broker.bootstrap, source, [b"later"])
    for new_records in (1, 0):
        _, err, code = kcli(f"copy {line} --groups {source} --yes")
        assert (code, "kcli 2.0.0 or older began it" in err) == (1, True)
        assert copy(line)["result"]["records"] == new_records


@pytest.mark.long
def test_groups_follow_when_both_sides_are_compacted_after_the_copy(calls, broker_kind, tmp_path) -> None:
    """Each record names its offset in the source. Every second one is soon replaced."""
    with broker_kind(tmp_path / "broker", {"log.cleaner.backoff.ms": "50"}) as broker:

        def kcli(line: str) -> None:
            result = calls.kcli([*line.split(), "-b", broker.bootstrap], b"", tmp_path)
            assert result.returncode == 0, result.stderr

        def offsets(topic: str, start: int = 0) -> list[int]:
            return [int(record.value) for record in consume(broker.bootstrap, topic, start=start)]

        def compact(topic: str) -> None:
            configs = "cleanup.policy=compact,segment.ms=1,min.cleanable.dirty.ratio=0"
            kcli(f"configs --alter --topic {topic} --add-config {configs}")
            produce(broker.bootstrap, topic, [b"20"], key=b"begins a segment")
            until(lambda: len(offsets(topic)) == 12, WAIT_S, f"the compaction of {topic}")

        create_topic(broker.bootstrap, "users")
        records = [{"key": b"%d" % (offset % 2 and offset), "value": b"%d" % offset} for offset in range(20)]
        KeyedApplication(broker.bootstrap, "users").send(records)
        groups = {f"at-{offset}": offset for offset in (4, 5, 20)}
        for group, offset in groups.items():
            commit(broker, group, "users", {0: offset})
        for target in ("whole", "compacted"):
            kcli(f"copy users --to-topic {target} --create")
        compact("users")
        compact("compacted")
        kcli(f"copy users --to-topic whole --groups {','.join(groups)}")
        # The last group skips the record that has begun a segment in this target.
        kcli(f"copy users --to-topic compacted --groups {','.join(groups)} --yes")
        for group, offset in groups.items():
            assert offsets("whole", committed(broker, group, "whole")[0]) == list(range(offset, 21))
            unread = offsets("compacted", committed(broker, group, "compacted")[0])
            assert unread[: len(offsets("users", offset))] == offsets("users", offset)


@pytest.mark.long
def test_javas_consumer_continues_on_apache_kafka(calls, tmp_path) -> None:
    """The source has aborted records and markers, so every offset differs from that of its copy."""
    try:
        node = SmallKafkaBroker(tmp_path / "broker")
        kafka.libs()
    except kafka.Unavailable as error:
        pytest.skip(str(error))

    def copy(*options: str) -> None:
        line = ["copy", "orders", "--to-topic", "purchases", "--create", *options, "-b", node.bootstrap]
        result = calls.kcli(line, b"", tmp_path)
        assert result.returncode == 0, result.stderr

    def consume_with_java(topic: str, *options: str) -> list[bytes]:
        group = ("--group", "billing", "--isolation-level", "read_committed", *options)
        return kafka.tool(
            "console-consumer", "--bootstrap-server", node.bootstrap, "--topic", topic, *group
        ).stdout.split()

    def send(values: list[bytes]) -> None:
        for transaction, sent in (("abort", [b"aborted"] * 9), ("commit", values)):
            records = ({"value": value, "partition": number % 3} for number, value in enumerate(sent))
            KeyedApplication(node.bootstrap, "orders").send(records, transaction)

    with node:
        create_topic(node.bootstrap, "orders", 3)
        send(VALUES[:100])
        send(VALUES[100:200])
        copy()
        send(VALUES[200:])
        before = consume_with_java("orders", "--from-beginning", "--max-messages", "130")
        copy("--groups", "billing")
        strict = ("--command-property", "auto.offset.reset=none")
        after = consume_with_java("purchases", "--max-messages", "170", *strict)
        assert (len(before), len(after), sorted(before + after)) == (130, 170, VALUES)
        assert committed(node, "billing", "purchases") == {0: 102, 1: 99, 2: 99}, "it has read to the end"


def kill_while_copying(broker, line: str, state: Path, rng: Random) -> None:
    """Run a slow `copy --follow`, and kill it just after it has saved its journal a few times."""

    def saved() -> list[bytes]:
        return [path.read_bytes() for path in state.rglob("copy/*.json")]

    options = f"--follow --limit-rate 500kB -X max.partition.fetch.bytes=1000 -b {broker.bootstrap}"
    with RunningKcli("copy", *line.split(), *options.split(), XDG_STATE_HOME=str(state)) as running:
        for _ in range(rng.randint(1, 3)):
            before = saved()
            until(lambda: saved() != before or running.process.poll() is not None, WAIT_S, "a round")  # noqa: B023
            assert running.process.poll() is None, running.stderr
            # The next round needs a record.
            produce(broker.bootstrap, line.split()[0], [b"same"], timestamp=SAME_MS)


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(1, 6))])
def test_groups_read_each_remaining_record_once_after_kills(broker, copy, kcli, tmp_path, seed: int) -> None:
    """Most records are identical, also those of another producer in the target. Their offsets tell them apart."""
    rng = Random(seed)
    source, target = (create_topic(broker.bootstrap, partitions=2) for _ in range(2))
    is_filtered = seed % 2 == 0
    line = f"{source} --to-topic {target} --allow-duplicates {'--grep same' if is_filtered else ''}"
    application = KeyedApplication(broker.bootstrap, source)
    other_offsets = [set[int](), set[int]()]
    for _ in range(3):
        for transaction in rng.sample(["commit", "abort", None], 3):
            values = rng.choices([b"same", b"same", b"same too", b"other"], k=rng.randint(1, 150))
            records = [{"value": value, "partition": rng.randrange(2), "timestamp": SAME_MS} for value in values]
            application.send(records, transaction)
        kill_while_copying(broker, line, tmp_path, rng)
        partition = rng.randrange(2)
        sent = produce(broker.bootstrap, target, [b"same"], partition=partition, timestamp=SAME_MS)
        other_offsets[partition].add(sent.offsets[b"same"])
    originals = [consume(broker.bootstrap, source, partition=partition) for partition in range(2)]
    groups = {
        f"{source}-{number}": {partition: rng.randint(0, originals[partition][-1].offset + 1) for partition in range(2)}
        for number in range(6)
    }
    for group, offsets in groups.items():
        commit(broker, group, source, offsets)
    unconfirmed = json.loads(kcli(f"copy {line} --groups {','.join(groups)} --json")[0] or '{"groups": []}')
    moved = {group["group"] for group in unconfirmed["groups"] if group["moved"]}
    copy(f"{line} --groups {','.join(groups)} --yes")
    stored = [consume(broker.bootstrap, target, partition=partition) for partition in range(2)]
    for group, offsets in groups.items():
        positions = committed(broker, group, target)
        for partition, offset in offsets.items():
            unread = [record.value for record in originals[partition] if record.offset >= offset]
            rest = [record for record in stored[partition] if record.offset >= positions[partition]]
            copies = [record.value for record in rest if record.offset not in other_offsets[partition]]
            assert copies == [value for value in unread if b"same" in value or not is_filtered]
        skips = any(offset < positions[partition] for partition in range(2) for offset in other_offsets[partition])
        assert not (skips and group in moved)
        assert committed(broker, group, source) == offsets
