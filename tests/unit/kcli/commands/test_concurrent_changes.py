"""What others do between two calls of a command, and the failure of a call that it does not need, do no harm."""

import json
from contextlib import contextmanager
from itertools import count

import pytest

from kcli.client.model import TopicPartition
from kcli.errors import Unreachable
from tests.support.fake_admin.world import Script, World, run

# A record is written each second. At NOON, partition 0 has reached its end, 10, and partition 1 offset 20 of 30.
NOON = "2023-11-14T12:00:00.000Z"
CLUSTER = """broker 1 2
topic orders 1:12:12 2:21:2
topic refunds 2:21:2
log orders 0 0 10 1699963190000 1000
log orders 1 0 30 1699963180000 1000
group billing Classic consumer Empty
group audit Classic consumer Empty
share jobs Empty
streams app Empty
part app 0 orders - -
commit app orders 0 1
commit app orders 1 1"""
ORDERS = [TopicPartition("orders", 0), TopicPartition("orders", 1)]


class BusyWorld(World):
    """A cluster on which `before_call` runs before each call of the command, with the call's name."""

    def before_call(self, method):
        """Nothing happens unless a test replaces this."""

    def _called(self, method):
        self.before_call(method)
        super()._called(method)


def cluster(home, world_class=BusyWorld):
    script = Script(home)
    script.world = world_class()
    script(CLUSTER)
    return script


def committed(group):
    return lambda world, partition: world.committed[group][partition].offset


BY_TIME = {
    "delete-records orders --before": lambda world, partition: world.logs[partition].start,
    "consumer-groups reset-offsets billing --topic orders --execute --to-datetime": committed("billing"),
    "streams-groups --reset-offsets --group app --input-topic orders --execute --to-datetime": committed("app"),
    "streams-application-reset --application-id billing --input-topics orders --to-datetime": committed("billing"),
    "share-groups --reset-offsets --group jobs --topic orders --execute --to-datetime": (
        lambda world, partition: world.begins["jobs"][partition].offset
    ),
}


def append_before_call(script, position):
    def append(_):
        if len(script.world.requests) == position:
            script("log orders 0 0 11 1699963190000 1000")

    script.world.before_call = append


@pytest.mark.parametrize("line", BY_TIME)
def test_a_newer_record_is_neither_deleted_nor_skipped_whenever_it_arrives(line, tmp_path):
    for position in count():
        home = tmp_path / str(position)
        script = cluster(home)
        append_before_call(script, position)
        _, err, code = run([*line.split(), NOON], script.world, home)
        assert code == 0, err
        assert [BY_TIME[line](script.world, partition) for partition in ORDERS] == [10, 20], position
        if position >= len(script.world.requests):
            break


@pytest.mark.parametrize(
    "options", ["", "--under-replicated-partitions", "--topic .*s", "--topic refunds", "--topic refunds --if-exists"]
)
def test_a_topic_that_is_deleted_during_describe_counts_as_deleted_before_it(options, tmp_path):
    script = cluster(tmp_path)
    script.world.before_call = lambda method: method == "describe_configs" and script.world.topics.pop("refunds", None)
    during, afterwards = (script(f"kcli topics --describe {options}") for _ in range(2))
    assert during == afterwards


def test_a_topic_that_is_recreated_during_describe_is_described(tmp_path):
    script = cluster(tmp_path)
    events = {1: lambda: script.world.topics.pop("orders"), 2: lambda: script("topic orders 1:1:1")}
    script.world.before_call = lambda _: events.get(len(script.world.requests), lambda: None)()
    during, afterwards = (script("kcli topics --describe --json") for _ in range(2))
    assert during == afterwards


def test_an_undisturbed_describe_reads_nothing_twice(tmp_path):
    script = cluster(tmp_path)
    script("kcli topics --describe")
    assert script.world.requests == ["describe_topics", "describe_configs", "list_partition_reassignments"]


def test_a_reset_creates_a_group_even_if_no_broker_lists_its_groups(tmp_path):
    script = cluster(tmp_path)
    output = script("refuse 13 list_groups\nkcli consumer-groups reset-offsets new -t orders --to-latest --execute")
    assert "exit" not in output
    assert [committed("new")(script.world, partition) for partition in ORDERS] == [10, 30]


class SlowWorld(World):
    """One broker takes 6 s to list its groups, and the other one fails to."""

    timeout_ms = 30_000

    @contextmanager
    def within(self, timeout_ms, *, limits_calls=False):
        previous_ms, self.timeout_ms = self.timeout_ms, timeout_ms
        yield
        self.timeout_ms = previous_ms

    def list_groups(self, missing=None):
        if missing is None or self.timeout_ms < 6000:
            raise Unreachable("A broker did not answer ListGroups")
        return super().list_groups(missing)


def test_a_slow_and_partial_list_of_groups_still_gives_a_spelling_hint(tmp_path):
    output = cluster(tmp_path, SlowWorld)("kcli consumer-groups reset-offsets biling -t orders --to-latest --execute")
    assert "! There is no group biling yet. Did you mean billing?" in output


@pytest.mark.parametrize(
    "line",
    [
        "delete-records --offset-json-file partitions.json",
        "leader-election --election-type preferred --path-to-json-file partitions.json",
        "topics describe unheard-of",
    ],
)
def test_a_failed_search_for_a_similar_topic_hides_no_result(line, tmp_path):
    partitions = [{"topic": name, "partition": 0, "offset": 3} for name in ("orders", "unheard-of")]
    (tmp_path / "partitions.json").write_text(json.dumps({"partitions": partitions}))
    assert cluster(tmp_path)(f"refuse 7 list_topics\nkcli {line}") == cluster(tmp_path)(f"kcli {line}")
