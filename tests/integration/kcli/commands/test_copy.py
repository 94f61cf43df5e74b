"""A topic that `kcli copy` has moved is like its source, or the command asks before it is not."""

import json
import os
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import confluent_kafka
import pytest

from kcli.clock import wall_clock_ms
from kcli.copying import duplicates
from kcli.testing import Cluster
from kcli_protocol.messages.describe_configs import DescribeConfigsResponse, DescribeConfigsResult
from kcli_protocol.records.batch import GZIP, HEADER_SIZE, Record, header
from kcli_protocol.records.build import assemble, build, recompress
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.project.copy_output import SCHEMA
from tests.support.project.schemas import validate
from tests.support.running import in_process
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal
from tests.support.servers.broker import RunningKcli
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.waiting import until
from tests.support.workloads.clients import WAIT_S, consume, create_topic, librdkafka_consumer, produce
from tests.support.workloads.keyed_application import KeyedApplication

VALUES = [b"value-%02d" % number for number in range(20)]
HOUR_MS = 3_600_000


class User:
    """Runs kcli on one machine, and acts as the applications of a cluster."""

    def __init__(self, calls, bootstrap: str, home: Path) -> None:
        self.calls = calls
        self.bootstrap = bootstrap
        self.home = home

    def kcli(self, line: str, exit_code: int = 0) -> tuple[str, str]:
        homes = {"XDG_STATE_HOME": str(self.home), "XDG_CONFIG_HOME": str(self.home)}
        result = self.calls.kcli([*line.split(), "-b", self.bootstrap], b"", self.home, environment=homes)
        assert result.returncode == exit_code, result.stderr.decode()
        return result.stdout.decode(), result.stderr.decode()

    def copy(self, line: str, exit_code: int = 0) -> dict:
        validate(data := json.loads(self.kcli(f"copy {line} --json", exit_code)[0]), SCHEMA)
        return data

    def refusal(self, line: str) -> str:
        out, err = self.kcli(f"copy {line}", 1)
        assert out == ""
        return err

    def topic(self, values=(), **options) -> str:
        topic = create_topic(self.bootstrap, **options)
        if values:
            produce(self.bootstrap, topic, values)
        return topic

    def commit(self, group: str, topic: str, *offsets: int) -> None:
        with librdkafka_consumer(self.bootstrap, {"group.id": group}) as consumer:
            partitions = [confluent_kafka.TopicPartition(topic, *item) for item in enumerate(offsets)]
            consumer.commit(offsets=partitions, asynchronous=False)

    def committed(self, group: str, topic: str, count: int = 1) -> list[int]:
        with librdkafka_consumer(self.bootstrap, {"group.id": group}) as consumer:
            partitions = [confluent_kafka.TopicPartition(topic, number) for number in range(count)]
            return [partition.offset for partition in consumer.committed(partitions, WAIT_S)]

    def pause(self, hours: int) -> None:
        """Let the only journal be that much older."""
        (path,) = self.home.rglob("copy/*.json")
        document = json.loads(path.read_text())
        path.write_text(json.dumps(document | {"caughtUpMs": document["caughtUpMs"] - hours * HOUR_MS}))


class UncheckedSource(LogCluster):
    """A source that stores compressed batches without reading their records. Its topics have no configs."""

    def _handlers(self, node: int) -> dict:
        def describe(request):
            results = [
                DescribeConfigsResult(0, "", item.resource_type, item.resource_name) for item in request.resources
            ]
            return DescribeConfigsResponse(results=results)

        return super()._handlers(node) | {"DescribeConfigs": describe}


@pytest.fixture
def user(calls, broker, tmp_path) -> User:
    return User(calls, broker.bootstrap, tmp_path)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("copies"), config=SMALL_INTERNAL_TOPICS) as running:
        yield running


@pytest.fixture
def operator(calls, cluster, tmp_path) -> User:
    """A user of the cluster that can hold requests, and compact on demand."""
    return User(calls, cluster.bootstrap, tmp_path)


def test_a_group_without_a_backlog_follows_to_more_partitions(user) -> None:
    source, target = user.topic(partitions=2), user.topic(partitions=4)
    application = KeyedApplication(user.bootstrap, source)
    application.send([{"value": value, "partition": number % 2} for number, value in enumerate(VALUES)], "commit")
    line = f"{source} --to-topic {target} --groups {source}"
    user.commit(source, source, 10)
    until(lambda: not user.copy(f"{source} --to-topic {target} --dry-run")["warnings"][1:], WAIT_S, "the markers")
    assert f"it has a backlog in {source}-1" in user.refusal(line), "a partition without an offset is unread"
    user.copy(f"{source} --to-topic {target}")
    produce(user.bootstrap, target, [b"of the new producers"])
    user.commit(source, source, 10, 10)
    assert f"Group {source} has no backlog.\n" in user.kcli(f"copy {line} --dry-run")[0]
    (group,) = user.copy(line)["groups"]
    assert [row["offset"] for row in group["targetPartitions"]] == user.committed(source, target, 4) == [10, 10, 0, 0]
    produce(user.bootstrap, source, [b"late"])
    assert user.copy(line)["groups"][0]["movedEarlier"]
    assert user.committed(source, target, 4) == [10, 10, 0, 0]


@pytest.mark.long
def test_skipping_other_records_in_fewer_partitions_needs_a_confirmation(user) -> None:
    source, target = user.topic(VALUES, partitions=2), user.topic()
    line = f"{source} --to-topic {target}"
    user.copy(line)
    for topic in (target, source):
        produce(user.bootstrap, topic, [topic.encode()])
    user.commit(source, source, 21)
    assert "without --partition" in user.refusal(f"{line} --groups {source} --partition 0")
    assert f"see {target}-0 at offset 20." in user.copy(f"{line} --groups {source}", 1)["failed"][0]
    user.copy(f"{line} --groups {source} --yes")
    assert user.committed(source, target) == [22]


def test_a_moved_group_does_not_go_backwards(user) -> None:
    source, target = user.topic(VALUES), user.topic()
    line = f"{source} --to-topic {target} --groups {source}"
    user.commit(source, source, 5)
    user.copy(line)
    user.commit(source, target, 15)
    assert "was moved by an earlier run, and keeps its offsets" in user.kcli(f"copy {line} --yes")[0]
    user.commit(source, source, 8)
    data = user.copy(line)
    assert f"is further in {target}-0 than in the source" in data["warnings"][0]
    (group,) = data["groups"]
    (row,) = group["partitions"]
    assert (group["movedEarlier"], row["targetOffset"], row["backlog"]) == (True, 15, 5)
    assert user.committed(source, target) == [15]
    user.kcli(f"groups delete-offsets {source} --topic {target} --yes")
    user.copy(line)
    assert user.committed(source, target) == [8]


@pytest.mark.long
def test_a_second_move_finds_the_records_that_were_copied_back_with_new_timestamps(user) -> None:
    source = user.topic(VALUES, message_timestamp_type="LogAppendTime")
    line = f"{source} --to-prefix new- --create --groups {source}"
    user.commit(source, source, 20)
    user.copy(line)
    produce(user.bootstrap, f"new-{source}", [b"after the switch"])
    user.copy(f"new-{source} --to-topic {source} --from-offset 20")
    assert user.refusal(f"{line} --yes").endswith("add --allow-duplicates.\n")


@pytest.mark.long
def test_a_moved_group_may_run_while_another_one_moves_and_an_undone_one_moves_again(user) -> None:
    source, target = user.topic(VALUES), user.topic()
    line = f"{source} --to-topic {target} --groups {source}"
    for group in (source, f"{source}-late"):
        user.commit(group, source, 5)
    user.kcli(f"groups undo {user.copy(line)['journal']}")
    assert not user.copy(line)["groups"][0]["movedEarlier"]
    with librdkafka_consumer(user.bootstrap, {"group.id": source}) as member:
        member.subscribe([target])
        until(lambda: member.poll(0.05), WAIT_S, "the member")
        assert [group["movedEarlier"] for group in user.copy(f"{line},{source}-late")["groups"]] == [True, False]


def test_a_created_target_gets_the_timestamp_configs_of_its_source_when_the_groups_move(user) -> None:
    source = user.topic(VALUES, message_timestamp_type="LogAppendTime")
    line = f"{source} --to-prefix new-"
    (warning,) = user.copy(f"{line} --create")["warnings"]
    assert warning.endswith("\n  message.timestamp.type: CreateTime instead of LogAppendTime")
    user.commit(source, source, 5)
    user.copy(f"{line} --groups {source}")
    assert "message.timestamp.type=LogAppendTime" in user.kcli(f"configs --describe --topic new-{source}")[0]


@pytest.mark.long
def test_a_run_after_the_move_skips_no_record_that_is_too_old_for_the_restored_limit(user) -> None:
    source = user.topic()
    target = f"new-{source}"
    produce(user.bootstrap, source, [b"first", b"second"], timestamp=wall_clock_ms() - 2 * HOUR_MS)
    user.kcli(f"configs alter {source} --add-config message.timestamp.before.max.ms={HOUR_MS}")
    line = f"{source} --to-topic {target} --create"
    user.commit(source, source, 1)
    user.copy(f"{line} --groups {source}")
    produce(user.bootstrap, source, [b"third"])
    assert user.copy(line)["result"]["records"] == 1, "only the records of this run count"
    assert user.copy(f"{line} --grep third --allow-duplicates")["result"]["records"] == 1
    problem, _, lift, restore = user.refusal(f"{line} --restart --yes").splitlines()
    assert problem.startswith(f"{target} would reject records of {source}: they are older than its message.timestamp")
    assert f"configs alter {target} --add-config message.timestamp.before.max.ms={HOUR_MS}" in restore
    user.kcli(" ".join(lift.split()[1:6]))
    assert user.copy(f"{line} --restart")["result"]["records"] == 3


@pytest.mark.long
def test_the_configs_of_a_target_that_the_user_has_created_are_only_named(user) -> None:
    source, target = user.topic(VALUES, message_timestamp_type="LogAppendTime"), user.topic()
    user.commit(source, source, 5)
    (warning,) = user.copy(f"{source} --to-topic {target} --groups {source}")["warnings"]
    describe = f"configs --describe --topic {target}"
    assert "LogAppendTime" not in user.kcli(describe)[0]
    user.kcli(warning.partition("To set them: kcli ")[2].partition(" -b")[0].partition(" --bootstrap")[0])
    assert "LogAppendTime" in user.kcli(describe)[0]


def test_a_run_with_a_journal_finds_the_records_of_another_copy(user) -> None:
    source, target = user.topic(VALUES[:10]), user.topic()
    line = f"{source} --to-topic {target}"
    user.copy(line)
    produce(user.bootstrap, source, VALUES[10:])
    user.copy(f"{line} --from-offset 10")
    refusal = user.refusal(f"{line} --yes")
    assert refusal.endswith("add --allow-duplicates.\n")
    assert [row for row in refusal.splitlines() if row.startswith("  ")] == [f"  {source} --from-offset 10"]


@pytest.mark.long
def test_restart_allows_duplicates_but_replaces_no_newer_value(user) -> None:
    source, target = (user.topic(cleanup_policy="compact") for _ in range(2))
    produce(user.bootstrap, source, [b"old"], key=b"ann")
    line = f"{source} --to-topic {target} --restart"
    assert [user.copy(line)["result"]["records"] for _ in range(2)] == [1, 1]
    produce(user.bootstrap, target, [b"new"], key=b"ann")
    assert user.refusal(line).endswith("To confirm, add --yes.\n")
    assert user.refusal(line.removesuffix("--restart") + "--last 1").endswith("add --allow-duplicates and --yes.\n")


@pytest.mark.long
def test_a_late_run_asks_only_if_compaction_has_removed_unread_records(cluster, operator) -> None:
    source = operator.topic(cleanup_policy="compact")
    application = KeyedApplication(cluster.bootstrap, source)
    line = f"{source} --to-prefix new- --create"
    application.put([b"ann"], b"1")
    operator.copy(line)
    application.send([{"key": b"ann", "value": b"aborted"}], "abort")
    application.put([b"bob"], b"1")
    until(lambda: not operator.copy(f"{line} --dry-run")["warnings"], WAIT_S, "the marker")
    operator.pause(hours=99)
    assert operator.copy(line)["result"]["records"] == 1, "an aborted transaction is no gap"
    for value in (b"2", b"3"):
        application.put([b"ann"], value)
    cluster.compact(source)
    operator.pause(hours=25)
    assert operator.copy(f"{line} --dry-run")["warnings"] == []
    operator.pause(hours=2)
    assert f"Keys that were deleted in {source} may stay" in operator.refusal(line)
    assert f"Keys that were deleted in {source} may stay" in operator.refusal(f"{line} --restart")
    assert operator.copy(f"{line} --yes")["result"]["records"] == 1
    operator.pause(hours=99)
    assert operator.copy(f"{line} --restart --dry-run")["warnings"] == [], "the gaps are older than the last run"


@pytest.mark.long
@pytest.mark.parametrize(("option", "exit_code", "offset"), [("", 1, confluent_kafka.OFFSET_INVALID), ("--yes", 0, 5)])
def test_groups_leave_a_growing_source_only_with_a_confirmation(cluster, operator, option, exit_code, offset) -> None:
    source, target = operator.topic(VALUES), operator.topic()
    operator.commit(source, source, 5)
    line = f"copy {source} --to-topic {target} --groups {source} {option} -b {cluster.bootstrap}"
    with (
        cluster.fault("Produce", topic=target, hold=True, times=1) as fault,
        RunningKcli(*line.split(), XDG_STATE_HOME=str(operator.home)) as running,
    ):
        fault.wait()
        produce(cluster.bootstrap, source, [b"late"])
        fault.release()
        result = running.wait()
    assert (result.returncode, operator.committed(source, target)) == (exit_code, [offset])
    assert f"which are not copied: {source}-0".encode() in result.stderr


@pytest.mark.long
@pytest.mark.parametrize(
    ("partitions", "reply", "exit_code", "offset", "outcome"),
    [
        (1, b"y", 0, 20, b"Moved group"),
        (1, b"n", 1, confluent_kafka.OFFSET_INVALID, b"Stop the producers, and run"),
        (2, b"n", 1, confluent_kafka.OFFSET_INVALID, b"Stop the producers, let the group consume"),
    ],
)
def test_a_person_decides_whether_groups_leave_a_growing_source(
    cluster, operator, partitions, reply, exit_code, offset, outcome
) -> None:
    source, target = operator.topic(VALUES), operator.topic(partitions=partitions)
    operator.commit(source, source, 20)
    line = f"-m kcli copy {source} --to-topic {target} --groups {source} -b {cluster.bootstrap}"
    words = [*IN_TERMINAL_SESSION, sys.executable, *line.split()]
    environment = {**os.environ, "XDG_STATE_HOME": str(operator.home), "CI": "", "COLUMNS": "500"}
    with (
        closing(Terminal()) as terminal,
        open(terminal.theirs, "wb") as screen,
        cluster.fault("Produce", topic=target, hold=True, times=1) as fault,
        subprocess.Popen(words, stdin=screen, stdout=screen, stderr=screen, env=environment) as process,
    ):
        try:
            fault.wait()
            produce(cluster.bootstrap, source, [b"late"])
            fault.release()
            terminal.shows(b"Move the groups anyway")
            terminal.type(reply + b"\n")
            assert process.wait(WAIT_S) == exit_code
            terminal.shows(outcome)
        finally:
            process.kill()
    assert operator.committed(source, target) == [offset]


@pytest.mark.long
def test_timestamp_configs_that_cannot_be_restored_fail_the_move_until_a_later_run_restores_them(
    cluster, operator
) -> None:
    source = operator.topic(VALUES, message_timestamp_type="LogAppendTime")
    target = f"new-{source}"
    operator.commit(source, source, 5)
    line = f"{source} --to-topic {target} --create --groups {source}"
    with cluster.fault("IncrementalAlterConfigs", error="TOPIC_AUTHORIZATION_FAILED"):
        (failure,) = operator.copy(line, 1)["failed"]
    assert f"To set them: kcli configs alter {target} --add-config message.timestamp.type=LogAppendTime" in failure
    assert operator.committed(source, target) == [5]
    operator.copy(line)
    assert "message.timestamp.type=LogAppendTime" in operator.kcli(f"configs --describe --topic {target}")[0]


@pytest.mark.long
def test_a_compressed_batch_with_a_malformed_record_that_the_target_rejects_is_listed(user) -> None:
    """A compressed batch is passed on as it is, so only the target notices that its second record is cut off."""
    plain = build([Record(number, 5, None, value) for number, value in enumerate(VALUES[:2])])
    malformed = recompress(assemble(header(plain), plain[HEADER_SIZE:-4]), GZIP)
    with UncheckedSource({"t": 1}) as source:
        for data in (build([Record(0, 5, None, b"before")]), malformed, build([Record(0, 5, None, b"after")])):
            source.logs["t", 0].append(data)
        target = user.topic(retention_ms=-1)
        user_of_source = User(user.calls, source.bootstrap, user.home)
        data = user_of_source.copy(f"t --to-topic {target} --to-bootstrap-server {user.bootstrap} --yes", 1)
    assert data["failed"][0].startswith("Not copied: 2 records.")
    assert "has a record that cannot be read" in data["failed"][0]
    assert [record.value for record in consume(user.bootstrap, target)] == [b"before", b"after"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("option", "configs"), [("", {}), ("--no-verify", {"message_timestamp_type": "LogAppendTime"})]
)
def test_one_of_two_machines_that_copy_at_once_fails(cluster, operator, option, configs) -> None:
    """The first run is held after it has compared the target, and before it knows where its write begins."""
    source, target = operator.topic(VALUES), operator.topic(**configs)
    line = f"{source} --to-topic {target} {option}"
    words = f"copy {line} -b {cluster.bootstrap}".split()
    with (
        cluster.fault("InitProducerId", hold=True, times=1) as fault,
        RunningKcli(*words, XDG_STATE_HOME=str(operator.home / "other")) as running,
    ):
        fault.wait()
        operator.copy(line)
        fault.release()
        result = running.wait()
    assert (result.returncode, b"probably this copy on another machine" in result.stderr) == (1, True)


@pytest.mark.long
def test_a_created_target_follows_the_placement_rules_of_its_context(user) -> None:
    source = user.topic(VALUES)
    (user.home / "rules.json").write_text('{"rules": [{"topics": "ruled-.*", "brokers": [77]}]}')
    user.kcli("context set prod --placement-rules rules.json")
    assert "Cannot follow the placement rules" in user.refusal(f"{source} --to-prefix ruled- --create --dry-run")
    user.copy(f"{source} --to-prefix free- --create")
    assert len(consume(user.bootstrap, f"free-{source}")) == len(VALUES)


@pytest.mark.long
def test_a_group_that_was_reset_in_the_target_is_moved_again(user) -> None:
    source, target = user.topic(VALUES), user.topic()
    line = f"{source} --to-topic {target} --groups {source}"
    user.commit(source, source, 5)
    user.copy(line)
    user.commit(source, target, 2)
    user.copy(f"{line} --yes")
    assert user.committed(source, target) == [5]


@pytest.mark.long
def test_a_moved_group_gets_offsets_in_partitions_that_the_target_has_gained(user) -> None:
    source, target = user.topic(VALUES), user.topic(partitions=2)
    line = f"{source} --to-topic {target} --groups {source}"
    user.commit(source, source, 20)
    user.copy(line)
    user.kcli(f"topics alter {target} --partitions 3 --yes")
    user.copy(line)
    assert user.committed(source, target, 3) == [20, 0, 0]


@pytest.mark.long
def test_a_group_that_commits_while_its_position_is_searched_is_not_moved(cluster, operator) -> None:
    source, target = operator.topic(VALUES), operator.topic()
    operator.copy(f"{source} --to-topic {target}")
    operator.commit(source, source, 5)
    line = f"copy {source} --to-topic {target} --groups {source} -b {cluster.bootstrap}"
    with (
        cluster.fault("Fetch", topic=target, hold=True, times=1) as fault,
        RunningKcli(*line.split(), XDG_STATE_HOME=str(operator.home)) as running,
    ):
        fault.wait()
        operator.commit(source, source, 8)
        fault.release()
        result = running.wait()
    assert (result.returncode, b"committed other offsets in the source meanwhile" in result.stderr) == (1, True)
    assert operator.committed(source, target) == [confluent_kafka.OFFSET_INVALID]


@pytest.mark.long
def test_a_group_that_begins_to_consume_another_copied_topic_is_not_moved(cluster, operator) -> None:
    """The checks before the copy have not covered that topic."""
    first, second = operator.topic(VALUES), operator.topic(VALUES)
    operator.commit(first, first, 5)
    line = f"copy {first} {second} --to-prefix new- --create --groups {first} -b {cluster.bootstrap}"
    with (
        cluster.fault("InitProducerId", hold=True, times=1) as fault,
        RunningKcli(*line.split(), XDG_STATE_HOME=str(operator.home)) as running,
    ):
        fault.wait()
        operator.commit(first, second, 8)
        fault.release()
        result = running.wait()
    assert (result.returncode, b"committed other offsets in the source meanwhile" in result.stderr) == (1, True)
    assert operator.committed(first, f"new-{first}") == [confluent_kafka.OFFSET_INVALID]


@pytest.mark.long
def test_a_group_whose_members_in_the_target_are_unknown_is_not_moved(user, cluster, operator) -> None:
    source, target = user.topic(VALUES), operator.topic()
    user.commit(source, source, 5)
    line = f"{source} --to-topic {target} --to-bootstrap-server {cluster.bootstrap} --groups {source}"
    with cluster.fault("ConsumerGroupDescribe", error="GROUP_AUTHORIZATION_FAILED"):
        assert "authoriz" in user.refusal(line).lower()
    assert consume(cluster.bootstrap, target) == []


@pytest.mark.long
def test_restart_can_create_its_target(user) -> None:
    source = user.topic(VALUES)
    user.copy(f"{source} --to-prefix new- --create --restart")
    assert [record.value for record in consume(user.bootstrap, f"new-{source}")] == VALUES


@pytest.mark.long
def test_a_group_follows_to_more_partitions_if_all_partitions_of_the_source_are_named(user) -> None:
    source, target = user.topic(VALUES), user.topic(partitions=2)
    user.commit(source, source, 20)
    user.copy(f"{source} --to-topic {target} --partition 0")
    (path,) = user.home.rglob("copy/*.json")
    assert [row[:3] for row in json.loads(path.read_text())["history"]["targets"]] == [[target, 0, 0], [target, 1, 0]]
    user.copy(f"{source} --to-topic {target} --partition 0 --groups {source}")
    assert user.committed(source, target, 2) == [20, 0]


@pytest.mark.long
def test_a_target_that_is_too_large_to_compare_needs_yes_only_without_a_journal(user, monkeypatch) -> None:
    for name in ("PLAIN_LIMIT", "JOURNAL_LIMIT"):
        monkeypatch.setattr(duplicates, name, duplicates.Limit(bytes=1 << 20, records=5))
    monkeypatch.setenv("XDG_STATE_HOME", str(user.home))
    source, target = user.topic(), user.topic()

    def copy(*options: str) -> tuple[int, bool]:
        words = ["copy", source, "--to-topic", target, "-b", user.bootstrap, *options]
        result = in_process.kcli(words, b"", user.home)
        return result.returncode, b"Duplicates cannot be ruled out" in result.stderr

    def append() -> None:
        produce(user.bootstrap, source, [b"original"], timestamp=wall_clock_ms() - HOUR_MS)

    append()
    produce(user.bootstrap, target, VALUES)
    assert [copy(), copy("--yes")] == [(1, True), (0, True)]
    append()
    assert copy() == (0, False), "the records before the last copy are not compared again"
    append()
    produce(user.bootstrap, target, VALUES)
    assert copy() == (0, True)


@pytest.mark.long
def test_a_killed_copy_does_not_suspect_its_own_records(cluster, operator, monkeypatch) -> None:
    monkeypatch.setattr(duplicates, "JOURNAL_LIMIT", duplicates.Limit(bytes=1 << 20, records=0))
    monkeypatch.setenv("XDG_STATE_HOME", str(operator.home))
    source, target = operator.topic(VALUES), operator.topic()
    words = ["copy", source, "--to-topic", target, "-b", cluster.bootstrap]
    with (
        cluster.fault("Fetch", topic=target, hold=True) as fault,
        RunningKcli(*words, XDG_STATE_HOME=str(operator.home)) as running,
    ):
        fault.wait()
        running.process.kill()
    assert consume(cluster.bootstrap, target)
    result = in_process.kcli([*words, "--json"], b"", operator.home)
    data = json.loads(result.stdout)
    assert (data["resumed"], data["warnings"], data["result"]["records"]) == (True, [], len(VALUES))


@pytest.mark.long
def test_the_prompt_for_duplicates_names_the_option_that_skips_it(user) -> None:
    source, target = user.topic(VALUES), user.topic()
    user.copy(f"{source} --to-topic {target}")
    line = f"-m kcli copy {source} --to-topic {target} --last 1 -b {user.bootstrap}"
    words = [*IN_TERMINAL_SESSION, sys.executable, *line.split()]
    environment = {**os.environ, "XDG_STATE_HOME": str(user.home), "CI": "", "COLUMNS": "500"}
    with (
        closing(Terminal()) as terminal,
        open(terminal.theirs, "wb") as screen,
        subprocess.Popen(words, stdin=screen, stdout=screen, stderr=screen, env=environment) as process,
    ):
        try:
            terminal.shows(b"To skip this prompt, add --allow-duplicates.")
            terminal.type(b"y\n")
            assert process.wait(WAIT_S) == 0
        finally:
            process.kill()
    assert len(consume(user.bootstrap, target)) == len(VALUES) + 1


@pytest.mark.long
def test_a_range_that_has_ended_stays_so_when_the_record_at_its_end_is_deleted(user) -> None:
    source, target, now_ms = user.topic(), user.topic(), wall_clock_ms()
    for hours in (3, 1, 3):
        produce(user.bootstrap, source, [b"%d" % hours], timestamp=now_ms - hours * HOUR_MS)
    line = f"{source} --to-topic {target} --until {now_ms - 2 * HOUR_MS} --no-read-to-end"
    assert user.copy(line)["result"]["records"] == 1
    user.kcli(f"delete-records --topic {source} --before-offset 2 --yes")
    assert user.copy(line)["result"]["records"] == 0


@pytest.mark.long
def test_a_person_can_decline_a_large_copy(user) -> None:
    source, target = user.topic(VALUES), user.topic()
    script = (
        "import sys; from kcli.cli import run; from kcli.records.ranges import options; "
        "options.LARGE_BYTES = 1; sys.exit(run(sys.argv[1:]))"
    )
    line = f"copy {source} --to-topic {target} -b {user.bootstrap}"
    words = [*IN_TERMINAL_SESSION, sys.executable, "-c", script, *line.split()]
    environment = {**os.environ, "XDG_STATE_HOME": str(user.home), "CI": ""}
    with (
        closing(Terminal()) as terminal,
        open(terminal.theirs, "wb") as screen,
        subprocess.Popen(words, stdin=screen, stdout=screen, stderr=screen, env=environment) as process,
    ):
        try:
            terminal.shows(b"Read ")
            terminal.type(b"n\n")
            assert process.wait(WAIT_S) == 1
        finally:
            process.kill()
    assert consume(user.bootstrap, target) == []
