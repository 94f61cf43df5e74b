"""Read-only and protected contexts, with a real broker and its schema registry."""

import json
import os
import re
import shlex
import sys
from pathlib import Path
from typing import NamedTuple

import click
import pytest

from kcli import guard
from kcli.cli import ALIASES, run
from kcli.client import admin as admin_client
from kcli.client.connection import Connection, contexts, target
from kcli.client.model import TopicPartition
from kcli.command_line.help_page import help_page
from kcli.command_line.protection import APPROVED, guarding, use_connection
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.support.running.terminal import TerminalText
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import CLUSTER_ID, HOST, OPEN_WITH_ACLS
from tests.support.waiting import free_port
from tools.reference import command_contexts

READ_ONLY = "The cluster of context 'prod' is read-only. To allow changes: kcli context set prod --writable\n"
NEEDS_YES = "The cluster of context 'prod' is protected. To change it without a terminal, add --yes.\n"
QUESTION = (
    "The cluster of context 'prod' is protected.\nTo skip this prompt, add --yes.\n"
    "To change it, type the name of the context: "
)
# With these configs an idle cluster appends no no-op records to its metadata log.
QUIET = {
    "metadata.max.idle.interval.ms": "0",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
}
SCHEMA = '{"type": "record", "name": "Order", "fields": [{"name": "status", "type": "string"}]}'


class Result(NamedTuple):
    code: int
    out: str
    err: str


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    configs = {"schema.registry.listener": f"{HOST}:{free_port()}"}
    with Broker(tmp_path_factory.mktemp("prod"), OPEN_WITH_ACLS | QUIET | configs) as broker:
        yield broker


@pytest.fixture
def kcli(node, tmp_path, monkeypatch, capfd):
    """Return a function that runs a line in-process with the context `prod`; `typed` is input from a terminal."""
    for name in ("CONFIG", "STATE"):
        monkeypatch.setenv(f"XDG_{name}_HOME", str(tmp_path / name.lower()))
    monkeypatch.chdir(tmp_path)

    def call(line, *, typed=None, piped=""):
        Path("input").write_text(piped)
        own_input = os.dup(0)
        with open("input") as file, monkeypatch.context() as patch:
            os.dup2(file.fileno(), 0)
            patch.setattr(sys, "stdin", file if typed is None else TerminalText(typed))
            try:
                code = run(shlex.split(line))
            finally:
                os.dup2(own_input, 0)
                os.close(own_input)
        return Result(code, *capfd.readouterr())

    call(f"context set prod --bootstrap-server {node.bootstrap}")
    return call


def contents(node):
    """Return the metadata high watermark and the offsets of all partitions, which also cover commits and schemas."""
    with admin_client.connect(Connection(((HOST, node.port),), {})) as admin:
        partitions = [
            TopicPartition(topic.name, partition.id)
            for topic in admin.describe_topics()
            for partition in topic.partitions
        ]
        offsets = [admin.list_offsets(dict.fromkeys(partitions, place)) for place in (EARLIEST, LATEST)]
        return admin.describe_quorum().high_watermark, offsets


def journal_entries():
    return sorted(Path("state").glob("*/journal/*/*.json"))


def test_read_only_queries_do_not_create_the_coordinator_topics(kcli, tmp_path):
    with Broker(tmp_path / "new", QUIET) as new:
        kcli(f"context set prod --bootstrap-server {new.bootstrap} --read-only")
        before = contents(new)
        reading = ("consumer-groups describe --group g", "lag --group g", "transactions describe --transactional-id t")
        results = [kcli(line) for line in reading]
        assert kcli("console-consumer --topic t --group g").err == READ_ONLY
        assert contents(new) == before
        kcli("context set prod --writable")
        assert [kcli(line) for line in reading] == results


COMMAND = re.compile(r"""kcli ((?:"[^"]*"|'[^']*'|[^<>|&;\n])*)""")
MONITOR_PAGE = re.compile("monitor(?!.*--once)")
# These replacements end the examples that read for long, or until they are interrupted.
SHORTER = {
    r" --(interval|report-interval-ms|timeout) \S+": "",
    r"^(lag|monitor)\b.*": r"\g<0> --interval 0.01",
    r"^lag.* --watch": r"\g<0> --times 1",
    r"^(console-consumer|consume) .*": r"\g<0> --timeout-ms 1",
    r"^(consumer-perf-test|brokers can-stop.* --wait)\b.*": r"\g<0> --timeout 1",
    r"^jmx(?!.*--one-time).*": r"\g<0> --one-time",
    r"^(replica-verification.*) --rounds \d+": r"\1 --once",
}
FILES = {
    "order.avsc": SCHEMA.replace("}]", '}, {"name": "note", "type": "string", "default": ""}]'),
    "kafka.yaml": "topics:\n  refunds:\n    partitions: 1\n",
    "records.json": '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 1}]}',
    "plan.json": '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [0]}]}',
    "offsets.csv": "orders,0,1\n",
    "ann.properties": "",
}


def examples(node):
    """The examples of the commands that connect to a cluster, with this node's addresses and without a shell."""
    calls = dict(command_contexts())
    connecting = {
        name for name, call in calls.items() if any("--context" in param.opts for param in call.command.params)
    }
    text = "\n".join(example for call in calls.values() for example, _ in help_page(call).examples)
    for example in COMMAND.findall(text.replace("\\\n", "")):
        first, *rest = example.split()
        command = ALIASES.get(first, first)
        # The monitor's page has separate tests.
        if connecting.isdisjoint({command, " ".join((command, *rest[:1]))}) or MONITOR_PAGE.match(example):
            continue
        line = example.strip().replace("localhost:9092", node.bootstrap)
        line = line.replace("localhost:19092", f"{HOST}:{node.controller_port}")
        for pattern, replacement in SHORTER.items():
            line = re.sub(pattern, replacement, line)
        yield line


@pytest.mark.long
def test_no_example_command_in_the_documentation_changes_a_read_only_cluster(kcli, node):
    Path("order.avsc").write_text(SCHEMA)
    for line in (
        "topics create --topic orders --partitions 5",
        "topics create --topic orders.DLT",
        "topics create --topic payments",
        "topics create --topic test-1",
        "schemas register orders-value order.avsc",
        "console-producer --topic orders --schema orders-value",
        "console-producer --topic first",
        "configs --alter --topic orders --add-config retention.ms=86400000",
        "acls --add --allow-principal User:ann --operation Read --topic orders",
        "consumer-groups --reset-offsets --group orders-app --topic orders --to-latest --execute",
    ):
        assert kcli(line, piped='{"status": "paid"}\n' * 10).code == 0, line
    dead_letter = "kafka_dlt-original-topic:orders\tlost\n"
    assert kcli("console-producer --topic orders.DLT --reader-property parse.headers=true", piped=dead_letter).code == 0
    for name in ("prod", "production", "staging"):
        assert kcli(f"context set {name} --bootstrap-server {node.bootstrap} --read-only").code == 0
    before, entries = contents(node), journal_entries()
    rejected = set()
    for line in dict.fromkeys(examples(node)):
        for name, text in FILES.items():
            Path(name).write_text(text)
        result = kcli(line, piped="SELECT 1;\n")
        if "is read-only. To allow changes: kcli context set" in result.err:
            assert (result.code, "--dry-run" in line) == (1, False), line
            rejected.add(ALIASES.get(line.split()[0], line.split()[0]))
            dry_run = line.replace(" --execute", "") if "--reset-offsets" in line else line
            # A command without a dry run rejects the option.
            assert not re.search("read-only|dry run cannot", kcli(f"{dry_run} --dry-run").err), line
        assert "dry run cannot" not in result.err, line
        assert journal_entries() == entries, line
    assert contents(node) == before
    assert rejected >= {
        *("topics", "configs", "acls", "schemas", "manifest", "features", "reassign-partitions", "delete-records"),
        *("consumer-groups", "share-groups", "console-share-consumer", "verifiable-consumer", "dead-letters", "copy"),
        *("console-producer", "verifiable-producer", "producer-perf-test", "e2e-latency", "perf", "transactions"),
        *("client-metrics", "delegation-tokens", "leader-election", "cluster"),
    }


def test_a_dry_run_of_the_producer_checks_its_input(kcli, node):
    Path("order.avsc").write_text(SCHEMA)
    kcli("schemas register checked-value order.avsc")
    before, line = contents(node), "produce checked --schema topic --dry-run"
    lines = '{"status": "paid"}\n{"status": 5}'
    rejected = kcli(line, piped=lines)
    assert (rejected.code, rejected.out, rejected.err.startswith("Line 2")) == (1, "", True)
    result = kcli(f"{line} --skip-message-on-error", piped=lines)
    assert result[:2] == (0, "Would write 1 record to checked.\nNothing was changed.\n")
    assert contents(node) == before


def test_dry_run_fails_instead_of_registering_a_schema(kcli, node):
    before = contents(node)
    # Confluent's producer registers its schema before it reads a line.
    result = kcli(f"avro-console-producer --topic registered --property value.schema='{SCHEMA}' --dry-run")
    assert (result.code, result.err.splitlines()[-2:]) == (
        1,
        ["This dry run cannot continue without changing the cluster", "Nothing was changed."],
    )
    assert contents(node) == before


def test_connect_topics_are_not_created_by_a_dry_run_or_if_read_only(kcli, node):
    topics = "".join(f"{kind}.storage.topic={kind}\n" for kind in ("offset", "config", "status"))
    Path("worker.properties").write_text(f"bootstrap.servers={node.bootstrap}\ngroup.id=connect\n{topics}")
    before, line = contents(node), "connect-internal-topics create --worker-config worker.properties"
    assert kcli(f"{line} --dry-run").out.count("Would create the topic") == 3
    kcli("context set prod --read-only")
    result = kcli(line)
    assert (result.code, result.err, contents(node)) == (1, READ_ONLY, before)


def test_read_only_context_allows_consuming_but_no_topic_or_group_creation(kcli, node):
    kcli("console-producer --topic read", piped="a\n")
    kcli("context set prod --read-only")
    before = contents(node)
    assert kcli("console-consumer --topic read --from-beginning --until latest")[:2] == (0, "a\n")
    creating = "--command-property allow.auto.create.topics=true --timeout-ms 1"
    assert "read-only" not in kcli(f"console-consumer --topic missing {creating}").err
    assert kcli("console-consumer --topic read --group g") == (1, "", READ_ONLY)
    assert contents(node) == before


@pytest.mark.long
def test_a_member_creates_its_topic_unless_the_context_is_protected(kcli):
    member = "console-consumer --group creating --timeout-ms 1 --yes --topic"
    assert kcli(f"{member} created-by-member").code == 0
    kcli("context set prod --protected")
    kcli(f"{member} awaited-by-member")
    assert [name for name in kcli("topics --list").out.split() if "by-member" in name] == ["created-by-member"]


def test_read_only_rejection_comes_before_the_plan_and_the_prompt(kcli):
    kcli("topics create --topic asked")
    kcli("context set prod --read-only")
    reset = "consumer-groups --reset-offsets --group asked --topic asked --to-latest"
    for line in ("topics --delete --topic 'ask.*'", "topics undo", "acls --remove --topic asked", f"{reset} --execute"):
        result = kcli(line, typed="y\n")
        err = result.err.removeprefix("There is no group asked yet. A reset with --topic creates it.\n")
        assert (result.code, result.out, err) == (1, "", READ_ONLY)
    assert kcli(f"{reset} --dry-run", typed="").code == 0
    Path("plan.json").write_text(FILES["plan.json"].replace("orders", "asked"))
    assert kcli("reassign --verify --reassignment-json-file plan.json --preserve-throttles").code == 0


def test_read_only_applies_to_any_address_of_the_cluster_until_lifted(kcli, node):
    other_address = f"localhost:{node.port}"
    kcli(f"context set other --bootstrap-server {other_address}")
    assert kcli("context set prod --read-only") == (
        0,
        f"Context prod is {node.bootstrap}, read-only. It is the current one.\n",
        "",
    )
    assert contexts.load().named["prod"]["cluster-id"] == CLUSTER_ID
    for cluster in (f"--bootstrap-server {other_address}", "--context other"):
        assert kcli(f"topics create --topic lifted {cluster}") == (1, "", READ_ONLY)
    controller = f"--bootstrap-controller {HOST}:{node.controller_port}"
    assert kcli(f"features {controller} disable --feature share.version") == (1, "", READ_ONLY)
    assert kcli("context set other --writable").code == 0
    assert kcli(READ_ONLY.partition(": kcli ")[2]).code == 0
    assert contexts.load().named["prod"] == {"bootstrap-server": node.bootstrap}
    assert kcli("topics create --topic lifted").code == 0


@pytest.mark.parametrize(("level", "error"), [("--read-only", READ_ONLY), ("--protected", NEEDS_YES)])
def test_a_level_holds_for_every_spelling_and_source_of_an_address(kcli, node, level, error, monkeypatch):
    kcli(f"context set prod {level}")
    for address in (f":{node.port}", f"IN-HOUSE://[localhost]:{node.port}", f"::ffff:{HOST}:{node.port}"):
        Path("client.properties").write_text(f"bootstrap.servers={address}")
        kcli(f"context set other -b {address}")
        typed = (f"-b {address}", f"-X bootstrap.servers={address}")
        for source in (*typed, "--command-config client.properties", "--context other"):
            assert kcli(f"topics create spelled {source}") == (1, "", error)
        assert kcli(f"topics create spelled -b {address} {address}").err.endswith(error)
        with monkeypatch.context() as patch:
            patch.setenv(contexts.ADDRESS, address)
            assert kcli("topics create spelled") == (1, "", error)


def test_offline_cluster_can_be_made_read_only_by_its_address(kcli):
    address = f"{HOST}:{free_port()}"
    result = kcli(f"context set prod --bootstrap-server {address} --read-only")
    assert (result.code, result.err.splitlines()[1]) == (
        0,
        "When the cluster answers, repeat: kcli context set prod --read-only",
    )
    assert kcli(f"console-producer --topic t --bootstrap-server {address}") == (1, "", READ_ONLY)


def test_kcli_read_only_variable_makes_every_cluster_read_only(kcli, monkeypatch):
    monkeypatch.setenv("KCLI_READ_ONLY", "1")
    rejection = "KCLI_READ_ONLY makes every cluster read-only. To allow changes: unset KCLI_READ_ONLY\n"
    assert kcli("topics create --topic variable") == (1, "", rejection)
    assert kcli("topics create --topic variable --dry-run").code == 0
    assert kcli("context set prod --writable").err == "The cluster is still read-only, because of KCLI_READ_ONLY.\n"
    monkeypatch.setenv("KCLI_READ_ONLY", "0")
    assert kcli("topics create --topic variable").code == 0


def test_protected_context_prompts_for_its_name_on_a_terminal(kcli):
    kcli("context set prod --protected")
    wrong_name = f"{QUESTION}That is not the name of the context 'prod'\nNothing was changed.\n"
    assert kcli("topics create --topic named", typed="y\n") == (1, "", wrong_name)
    assert kcli("topics create --topic named", typed="prod\n") == (0, "Created topic named.\n", QUESTION)
    result = kcli("topics --delete --topic 'name.*'", typed="y\nprod\n")
    assert (result.code, result.err.count(QUESTION)) == (0, 1)


def test_a_protected_cluster_needs_yes_without_a_terminal(kcli):
    kcli("context set prod --protected")
    for line in (
        "topics create scripted",
        "configs --alter scripted --add-config retention.ms=1d",
        "undo",
        "produce scripted",
        "consume scripted --group scripted --timeout-ms 1",
        "producer-perf-test scripted --num-records 2",
        "schemas compatibility scripted-value --set NONE",
    ):
        entries = journal_entries()
        code, out, err = kcli(line, piped="prod\n")
        # kcli undo first names the change that it has chosen.
        assert (code, out, re.sub("^Change .*\n", "", err), journal_entries()) == (1, "", NEEDS_YES, entries), line
        assert kcli(f"{line} --yes", piped="a\n").code == 0, line


def test_read_only_cluster_can_be_a_copy_source_but_not_a_target(kcli, node, tmp_path):
    kcli("console-producer --topic source", piped="a\n")
    kcli("context set prod --read-only")
    before, clone = contents(node), f"--dir {tmp_path / 'clone'}"
    try:
        result = kcli(f"cluster up --from prod --topic source --port 0 {clone} --output json")
        assert result.code == 0, result
        kcli(f"context set staging --bootstrap-server {json.loads(result.out)['bootstrapServers']}")
        assert kcli("copy source --to-context staging --to-topic copied --create").code == 0
        assert kcli("copy copied --context staging --to-context prod --create").err == f"Target cluster: {READ_ONLY}"
        kcli("context set staging --read-only")
        for line in ("pull", "up --from prod --topic source", "add", "wipe --yes", "fault --random", "partition 0 1"):
            assert kcli(f"cluster {line} {clone}") == (1, "", READ_ONLY.replace("prod", "staging")), line
    finally:
        kcli(f"cluster down {clone}")
    assert contents(node) == before


def test_registry_of_a_read_only_context_is_guarded_in_other_contexts(kcli, node):
    url = f"http://{node.properties['schema.registry.listener']}"
    kcli(f"context set prod --schema-registry {url} --read-only")
    kcli(f"context set registry --bootstrap-server {HOST}:{free_port()} --schema-registry {url}/")
    assert kcli("schemas compatibility --set NONE --context registry") == (1, "", READ_ONLY)
    assert kcli("schemas compatibility --context registry").code == 0


def test_the_hosts_of_a_read_only_cluster_are_not_changed(kcli, monkeypatch):
    # Without ssh, no mistake reaches another host.
    monkeypatch.setenv("PATH", "")
    description = kcli(f"hosts init {HOST}").out
    Path("cluster.yaml").write_text(re.sub("cluster_id: .*", f"cluster_id: {CLUSTER_ID}", description))
    kcli("context set prod --read-only")
    for line in (
        "up --yes",
        "run --yes uptime",
        "start",
        "stop",
        "restart",
        "run uptime",
        "copy input /tmp",
        "upgrade --finalize",
    ):
        assert kcli(f"hosts {line}") == (1, "", READ_ONLY), line


@pytest.fixture
def approve(kcli):
    """Yield a function that requests approval for a context's cluster from the guard of one command line."""
    with guarding(click.Context(click.Command("kcli"))):
        yield lambda context: guard.approve_change(target.connection(None, None, context=context))


def test_confirming_one_protected_context_does_not_allow_changes_to_another(kcli, approve, monkeypatch):
    kcli("context set prod --protected")
    kcli(f"context set staging --bootstrap-server {HOST}:{free_port()} --protected")
    monkeypatch.setenv(APPROVED, "staging")
    approve("staging")
    with pytest.raises(guard.ChangeNotAllowed, match="context 'prod' is protected"):
        approve("prod")


def test_each_cluster_of_a_command_has_a_separate_protection_level(kcli, approve):
    address = f"{HOST}:{free_port()}"
    kcli(f"context set archive --bootstrap-server {address} --read-only")
    approve("prod")
    with pytest.raises(guard.ChangeNotAllowed, match="context 'archive' is read-only"):
        approve("archive")


def test_schema_registry_change_is_rejected_if_its_backing_cluster_is_read_only(kcli, node):
    kcli("context set prod --read-only")
    other = f"--bootstrap-server {HOST}:{free_port()}"
    url = f"http://{node.properties['schema.registry.listener']}"
    assert kcli(f"schemas compatibility --set NONE --schema-registry {url} {other}") == (1, "", READ_ONLY)


def test_connections_to_the_same_address_in_one_command_expect_the_same_cluster_id():
    """kcli undo and kcli doctor --fix run other commands, which connect again."""
    with guarding(click.Context(click.Command("kcli"))):
        first, second, other = (use_connection(target.connection(f"{HOST}:{port}", None)) for port in (1, 1, 2))
    assert first.pin is second.pin is not other.pin
