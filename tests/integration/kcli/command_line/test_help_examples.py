"""A convention holds for every action: each example of the help runs in five ways on three brokers.

With -b, with --context, with --json and with a closed output, it has the same exit code and the same effect on the
cluster. On a read-only context it has no effect. Its JSON matches its schema.
`make test` plays the first example of each action of the six main jobs, `make smoke` their other examples, and
`make thorough` all commands.
"""

import json
import os
import re
import shutil
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import pytest

from kcli.client import admin as admin_client
from kcli.client.connection import target
from kcli.client.model import ConfigResource, NewTopic, TopicPartition
from kcli.command_line.short_forms import prints_json
from kcli.testing import Cluster
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.support.project.help_examples import connecting_examples
from tests.support.project.schemas import validate_output
from tests.support.running.parsing import parse
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import OPEN_WITH_ACLS
from tests.support.thorough import IS_THOROUGH
from tests.support.waiting import until

pytestmark = pytest.mark.timeout(600)

MAIN_JOBS = (
    "topics", "reassign-partitions", "leader-election", "producer-perf-test", "consumer-perf-test", "console-producer",
    "console-consumer",
)  # fmt: skip
EXAMPLES = [example for example in connecting_examples() if IS_THOROUGH or example.name in MAIN_JOBS]
CONFIGS = {
    "auto.leader.rebalance.enable": "false",  # its election, every five minutes, would count as the effect of a line
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
}
REPLICAS = {
    "orders": [[0, 1], [1, 2], [2, 0], [0, 2]],
    **{name: [[0]] for name in ("first", "users", "blobs", "numbers", "n", "copy", "orders-2", "test-1", "lat")},
}
ORDER = '{"status": "paid"}\n'
SCHEMA = '{"type": "record", "name": "Order", "fields": [{"name": "status", "type": "string"}]}'
FILES = {
    "order.avsc": SCHEMA,
    "order.proto": 'syntax = "proto3"; message Order { string status = 1; }',
    "kafka.yaml": "topics:\n  refunds:\n    partitions: 1\n",
    "records.json": '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 1}]}',
    "plan.json": '{"version": 1, "partitions": [{"topic": "first", "partition": 0, "replicas": [0, 1]}]}',
    "reorder.json": '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 0]}]}',
    "partitions.json": '{"partitions": [{"topic": "orders", "partition": 0}]}',
    "rules.json": '{"version": 1, "rules": [{"topics": "first", "brokers": [1, 2]}]}',
    "printed.jsonl": '{"key": "a", "value": "b"}\n',
    "offsets.csv": "orders,0,0\n",
    "report.sql": "SELECT 1;\n",
    "ann.properties": "",
    **dict.fromkeys(("orders.jsonl", "orders.txt", "payloads.txt", "photo.jpg"), ORDER),
    # These values are Protobuf messages of order.proto.
    "history.jsonl": '{"key": "d7", "value": "\\n\\u0004paid"}\n' * 1001,
}
# What an example needs beyond the empty topics.
PREPARATIONS = {
    r"^(consume|copy|sql|delete-records|lag|groups|consumer-groups) ": ["produce orders -p 0 --input json"],
    r"^(consumer-perf-test|perf consume)": [
        "perf produce first --num-records 20",
        "perf produce orders-2 --num-records 20",
    ],
    r"^verifiable-(share-)?consumer": ["perf produce numbers --num-records 5", "perf produce n --num-records 5"],
    r"^(lag|groups|consumer-groups) .*billing|--unread-by billing": [
        "consumer-groups reset-offsets billing -t orders --to-offset 1 --execute"
    ],
    r"orders-value": ["schemas register orders-value order.avsc"],
    r"^topics create orders |^(topics )?undo": ["topics delete orders"],
    r"^configs (undo|.*--delete-config)": ["configs alter orders retention.ms=1d"],
    r"^reassign (verify|cancel|rollback|undo|unthrottle|stop)": ["reassign execute plan.json --throttle 50MB"],
    r"^leader-election preferred": ["reassign execute reorder.json"],
}
# These print until their reader goes away, or stop at a time, so their effect on the records varies.
STREAMS = re.compile(r"^(consume|console-(share-)?consumer|verifiable-\S+) ")
TIMED = re.compile(r"--duration|--transaction-duration|^perf max")
SUGGESTION = re.compile(r"(?:: |^ +)kcli ([^\n|;&<>]*[^\n.\\])$", re.MULTILINE)


class Outcome(NamedTuple):
    """A run's exit code, the parts of the cluster that it has changed, and the number of records that it has added."""

    code: int
    changed: set[str]
    records: int
    out: str
    err: str


class Stage:
    """A cluster and a home directory, which are put back as they were whenever a line has changed them."""

    def __init__(self, cluster: Cluster, home: Path) -> None:
        self.address = cluster.bootstrap
        self._cluster = cluster
        self._home = home
        self._prepared = None
        for configs, mark in (("writable", "--writable"), ("read-only", "--read-only")):
            # Nothing listens at the current context, so a line that ignores its cluster fails.
            self._run(["context", "set", "nowhere", "-b", "127.0.0.1:1"], configs)
            for name in ("prod", "staging"):
                assert self._run(["context", "set", name, "-b", self.address, mark], configs)[0] == 0

    def play(self, example, *options, configs="writable", is_closed=False) -> Outcome:
        lines = [line for pattern, lines in PREPARATIONS.items() if re.search(pattern, example.line) for line in lines]
        if lines != self._prepared:
            self._prepare(lines)
        before = self._state
        self._prepared = None
        code, out, err = self._run([*example.words, *options], configs, example.input_file or "orders.txt", is_closed)
        self._state = after = self._read_state()
        changed = {part for part in after if after[part] != before[part]} - {"records"}
        records = after["records"] - before["records"]
        self._prepared = None if changed or (records and lines) or "schemas" in example.line else lines
        return Outcome(code, changed, bool(records) if TIMED.search(example.line) else records, out, err)

    def _prepare(self, lines) -> None:
        self._cluster.reset()
        shutil.rmtree(self._home / "state", ignore_errors=True)
        with self._connect() as admin:
            topics = [NewTopic(name, None, None, replicas, {}) for name, replicas in REPLICAS.items()]
            assert [created.name for created in admin.create_topics(topics)] == [*REPLICAS]
        self._state = self._read_state()
        for line in lines:
            code, _, err = self._run([*line.split(), "-b", self.address], input_file="history.jsonl")
            assert code == 0, f"{line}: {err}"
            self._state = self._read_state()

    def _run(self, words, configs="writable", input_file="orders.txt", is_closed=False):
        home = self._home
        for name, text in {**FILES, "out": "", "err": ""}.items():
            (home / name).write_text(text)
        environment = {**os.environ, "XDG_CONFIG_HOME": str(home / configs), "XDG_STATE_HOME": str(home / "state")}
        with ExitStack() as files:
            modes = ((input_file, "r"), ("out", "w"), ("err", "w"))
            streams = [files.enter_context((home / name).open(mode)).fileno() for name, mode in modes]
            if is_closed:
                reader, streams[1] = os.pipe()
                os.close(reader)
                files.callback(os.close, streams[1])
            process = Broker.fork_servers["kcli"].start_with_descriptors(words, home, environment, streams)
            files.callback(process.kill)
            code = process.wait(120)
        return code, (home / "out").read_text(errors="replace"), (home / "err").read_text()

    def _connect(self):
        return admin_client.connect(target.connection(self.address, None))

    def _read_state(self) -> dict[str, object]:
        with self._connect() as admin:
            until(lambda: not admin.list_partition_reassignments(), 60, "the end of the reassignments")
            last_change = admin.describe_quorum().high_watermark - 1

            def is_known_to_all():
                return all(node.epoch >= last_change for node in admin.describe_node_features([0, 1, 2]).values())

            until(is_known_to_all, 60, "all brokers to know the last change")
            topics = [topic for topic in admin.describe_topics() if not topic.name.startswith("_")]
            partitions = {TopicPartition(topic.name, part.id): part for topic in topics for part in topic.partitions}
            starts, ends = (admin.list_offsets(dict.fromkeys(partitions, place)) for place in (EARLIEST, LATEST))
            resources = [ConfigResource("topic", topic.name) for topic in topics] + [ConfigResource("broker", "0")]
            configs = admin.describe_configs(resources, defaults=[])
            groups = [group.id for group in admin.list_groups() if not re.search(r"(perf|console|test)-", group.id)]
            return {
                "replicas": {name: partition.replicas for name, partition in partitions.items()},
                "leaders": {name: partition.leader for name, partition in partitions.items()},
                "configs": configs,
                "ACLs": admin.describe_acls(None, None),
                "subscriptions": admin.list_config_resources("client-metrics"),
                "groups": {name: str(offsets) for name, offsets in admin.list_group_offsets(groups).items()},
                "log starts": sum(position.offset for position in starts.values()),
                "records": sum(position.offset for position in ends.values()),
            }


@pytest.fixture(scope="module")
def stage(tmp_path_factory):
    with Cluster(
        tmp_path_factory.mktemp("cluster"), 3, config=OPEN_WITH_ACLS | CONFIGS, schema_registry=True
    ) as cluster:
        yield Stage(cluster, tmp_path_factory.mktemp("home"))


def is_json(text):
    """Return whether the text consists of JSON documents."""
    try:
        while text := text.lstrip():
            text = text[json.JSONDecoder().raw_decode(text)[1] :]
    except ValueError:
        return False
    return True


def cases():
    """Return the examples, of which all but the first of each action are marked `long`."""
    first_examples, marked = {}, []
    for example in EXAMPLES:
        action = example.name, parse(example.line).values.get("action")
        is_first = first_examples.setdefault(action, example) is example
        marked.append(pytest.param(example, id=example.line, marks=() if is_first else pytest.mark.long))
    return marked


@pytest.mark.parametrize("example", cases())
def test_example_follows_the_conventions(stage, example):
    read_only = stage.play(example, "--context", "prod", configs="read-only")
    assert (read_only.changed, read_only.records) == (set(), 0)

    usual = stage.play(example, "-b", stage.address)
    assert usual.code == 0 or example.name not in MAIN_JOBS, usual.err
    assert not re.search("failed unexpectedly|127.0.0.1:1\\b", usual.out + usual.err)
    assert [line for line in SUGGESTION.findall(usual.out + usual.err) if parse(line).command is None] == []
    if usual.changed or usual.records:
        action = example.command.actions.get(parse(example.line).values.get("action"))
        assert action is None or action.changes, "The action changes the cluster, and does not declare it"
        assert (read_only.code, "is read-only" in read_only.err) == (1, True), read_only.err
    elif "--dry-run" in example.line or "is read-only" not in read_only.err:
        assert read_only.code == usual.code, read_only.err

    with_context = stage.play(example, "--context", "prod")
    assert with_context[:3] == usual[:3], with_context.err

    closed = stage.play(example, "-b", stage.address, is_closed=True)
    assert closed[:3] == usual[:3] or (STREAMS.match(example.line) and closed.code == 0), closed.err

    chooses_format = re.search(r" --(output|json|format|fix)\b| -v\b", example.line)
    if prints_json(example.command.option("--output")) and not chooses_format:
        as_json = stage.play(example, "-b", stage.address, "--json")
        assert as_json[:3] == usual[:3], as_json.err
        assert is_json(as_json.out), as_json.out
        validate_output([*example.words, "--json"], as_json.out)
