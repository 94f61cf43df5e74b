"""Commands with a filter, while the schema registry fails and afterwards."""

import json
import re
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack
from string import ascii_letters
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from kcli.records.registry import AVRO, Schema
from kcli.records.registry.client import RegistryClient
from kcli.testing import Cluster
from tests.support.running.monitor_page import running_monitor
from tests.support.servers.broker import RunningKcli
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, produce

AVRO_42 = b"\0\0\0\0\1\x54"
MATCHES = [b"first 42", AVRO_42, b"later 42", b"other 42"]
LETTERS = iter(ascii_letters)
ONLY_BYTES = "--command-property schema.registry.url="


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("outages"), schema_registry=True, config=SMALL_INTERNAL_TOPICS) as running:
        RegistryClient({"schema.registry.url": running.schema_registry_url}).register("n", Schema(AVRO, '"int"'))
        yield running


@pytest.fixture
def kcli(cluster, calls, tmp_path):
    def call(line, *first_words):
        words = [*first_words, *line.split(), "--bootstrap-server", cluster.bootstrap]
        result = calls.kcli(words, b"", tmp_path, environment={"XDG_STATE_HOME": str(tmp_path)})
        return result.returncode, result.stdout, result.stderr.decode()

    return call


@pytest.fixture
def target(cluster):
    """A topic whose name, which is searched as a header, has no digits."""
    return create_topic(cluster.bootstrap, f"target-{next(LETTERS)}")


@pytest.fixture
def source(cluster, target):
    """A topic with dead-letter records of `target`. Only its third record needs the registry."""
    topic = create_topic(cluster.bootstrap, partitions=2)
    for partition, values in enumerate([[b"no", *MATCHES[:3]], MATCHES[3:]]):
        produce(cluster.bootstrap, topic, values, partition=partition, headers={"__connect.errors.topic": target})
    return topic


def values(cluster, topic):
    return [record.value for record in consume(cluster.bootstrap, topic)]


@pytest.mark.parametrize("command", ["copy {} --to-topic {}", "dead-letters replay {}"])
def test_a_change_stops_before_the_record_and_resumes_there(cluster, kcli, source, target, command):
    line = f"{command.format(source, target)} --grep 42"
    with cluster.fault("SchemaRegistry", error=403):
        code, _, messages = kcli(line)
    assert (code, values(cluster, target)) == (1, MATCHES[:1])
    assert ONLY_BYTES in messages
    assert (kcli(line)[0], values(cluster, target)) == (0, MATCHES)


@pytest.mark.parametrize("command", ["copy {} --to-topic {}", "dead-letters replay {}"])
def test_a_change_that_stops_at_a_binary_key_resumes_with_the_key_format(cluster, kcli, target, command):
    source = create_topic(cluster.bootstrap)
    for key, value in ((b"a", b"first 42"), (b"\0\x7f" + bytes(14), b"no"), (b"b", b"later 42")):
        produce(cluster.bootstrap, source, [value], key=key, headers={"__connect.errors.topic": target})
    line = f"{command.format(source, target)} --grep 42"
    with cluster.fault("SchemaRegistry", error=403):
        code, _, messages = kcli(line)
        assert (code, values(cluster, target), "add --key-format bytes" in messages) == (1, [b"first 42"], True)
        assert kcli(f"{line} --key-format bytes")[0] == 0
    assert values(cluster, target) == [b"first 42", b"later 42"]


@pytest.mark.parametrize("command", ["copy {} --to-topic {}", "dead-letters replay {}"])
@pytest.mark.parametrize("selection", ["--key-format long --key 255", "--key-format hex --key 00000000000000FF"])
def test_a_change_selects_keys_in_their_format(cluster, kcli, target, command, selection):
    source = create_topic(cluster.bootstrap)
    for number in (7, 255):
        headers = {"__connect.errors.topic": target}
        produce(cluster.bootstrap, source, [b"%d" % number], key=number.to_bytes(8), headers=headers)
    assert (kcli(f"{command.format(source, target)} {selection}")[0], values(cluster, target)) == (0, [b"255"])


@pytest.mark.parametrize("command", ["copy {} --to-topic {}", "dead-letters replay {}"])
@pytest.mark.parametrize("option", ["--key", "--grep"])
def test_a_change_starts_over_with_the_corrected_key_format(cluster, kcli, target, command, option):
    source = create_topic(cluster.bootstrap)
    key = (-4711).to_bytes(8, signed=True)
    produce(cluster.bootstrap, source, [b"paid"], key=key, headers={"__connect.errors.topic": target})
    line = f"{command.format(source, target)} {option}=-4711"
    assert "To decode them, add --key-format with their format, such as long." in kcli(line)[2]
    kcli(f"{line} --key-format int")
    assert values(cluster, target) == []
    for _ in range(2):
        assert (kcli(f"{line} --key-format long")[0], values(cluster, target)) == (0, [b"paid"])


def test_a_replay_that_reaches_its_limit_before_the_record_succeeds(cluster, kcli, source):
    with cluster.fault("SchemaRegistry", error=500):
        assert kcli(f"dead-letters replay {source} --grep 42 --max 1")[0] == 0


def test_a_replay_stops_at_an_unknown_schema_until_it_compares_only_bytes(cluster, kcli, source, target):
    produce(
        cluster.bootstrap,
        source,
        [b"\0\0\0\0\x63\x54", b"last 42"],
        partition=1,
        headers={"__connect.errors.topic": target},
    )
    line = f"dead-letters replay {source} --grep 42"
    code, _, messages = kcli(line)
    assert (code, values(cluster, target)) == (1, MATCHES)
    assert "the schema registry has no schema 99." in messages
    assert ONLY_BYTES in messages
    assert (kcli(f"{line} {ONLY_BYTES}")[0], values(cluster, target)) == (0, [*MATCHES, b"last 42"])


def test_a_query_prints_its_result_and_fails_if_a_schema_is_unknown(cluster, kcli, target):
    pytest.importorskip("duckdb")
    produce(cluster.bootstrap, target, [b"\0\0\0\0\x63\x54", AVRO_42])
    query = ["sql", f"SELECT count(*) + 100 FROM \"{target}\" WHERE value::VARCHAR = '42'"]
    code, output, messages = kcli("", *query)
    assert (code, b"101" in output, "The result may be incomplete" in messages) == (1, True, True)
    assert kcli(ONLY_BYTES, *query)[0] == 0


def test_a_replay_reports_a_number_that_begins_like_an_unknown_id_and_continues(cluster, kcli, source, target):
    produce(cluster.bootstrap, source, [(99 << 24).to_bytes(8)])
    code, _, messages = kcli(f"dead-letters replay {source} --grep 42")
    assert (code, values(cluster, target)) == (0, MATCHES)
    assert messages == "Some values were not decoded: the schema registry has no schema 99.\n"


def test_a_group_prints_each_match_once_over_two_runs(cluster, kcli, source):
    line = f"consume {source} --group {source} --from-beginning --until latest --grep 42"
    with cluster.fault("SchemaRegistry", error=500):
        first_code, first, _ = kcli(line)
    second_code, second, _ = kcli(line)
    assert (first_code, second_code) == (1, 0)
    assert sorted((first + second).splitlines()) == [b"42", b"first 42", b"later 42", b"other 42"]


@pytest.mark.parametrize("command", ["consume --until latest", "dead-letters"])
def test_a_search_that_only_reads_fails_even_if_it_finds_something(cluster, kcli, source, command):
    with cluster.fault("SchemaRegistry", error=500):
        assert [kcli(f"{command} {source} --grep {text}")[0] for text in ("42", "43")] == [1, 1]


@pytest.mark.long
@pytest.mark.parametrize(
    "command", ["consume {} -e", "dead-letters {}", "dead-letters replay {}", "copy {} --to-topic {}"]
)
def test_an_empty_search_without_a_registry_has_a_note(kcli, source, target, command):
    code, _, messages = kcli(f"{command.format(source, target)} --grep 43 {ONLY_BYTES}")
    assert code == 0
    assert "Some values appear to have a schema ID, and were searched only as bytes." in messages
    assert ("also add --restart" in messages) == command.startswith("copy")


@pytest.mark.long
def test_a_following_copy_waits_for_the_registry(cluster, source, target, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    line = f"copy {source} --to-topic {target} --grep 42 --follow --bootstrap-server {cluster.bootstrap}"
    log = tmp_path / "log"
    with ExitStack() as stack:
        with cluster.fault("SchemaRegistry", error=500), log.open("wb") as output:
            copy = stack.enter_context(subprocess.Popen([sys.executable, "-m", "kcli", *line.split()], stderr=output))
            stack.callback(copy.send_signal, signal.SIGTERM)
            until(lambda: "Waiting for the schema registry." in log.read_text(), 60, "the wait")
            assert values(cluster, target) == MATCHES[:1]
        until(lambda: "The schema registry responds again." in log.read_text(), 60, "its end")
        until(lambda: values(cluster, target) == MATCHES, 60, "the copies")
    assert "not decoded" not in log.read_text()


def test_a_member_sends_heartbeats_while_the_registry_is_silent(cluster, source):
    with ExitStack() as stack:
        registry = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        registry.settimeout(60)
        line = (
            f"consume {source} --group {source} --from-beginning --bootstrap-server {cluster.bootstrap} "
            f"-X schema.registry.url=http://127.0.0.1:{registry.getsockname()[1]} -X http.read.timeout.ms=600000 "
            "-X heartbeat.interval.ms=100"
        )
        member = stack.enter_context(subprocess.Popen([sys.executable, "-m", "kcli", *line.split()]))
        stack.callback(member.kill)
        stack.enter_context(registry.accept()[0])
        with cluster.fault("Heartbeat", delay=0.001) as heartbeats:
            until(lambda: heartbeats.fired >= 3, 60, "heartbeats")
        member.send_signal(signal.SIGTERM)
        assert member.wait(60) == 128 + signal.SIGTERM


@pytest.mark.long
def test_the_timeout_ends_the_wait_for_a_registry_that_has_become_silent(cluster, source):
    line = f"consume {source} --group {source} --from-beginning --grep 43 --timeout-ms 4000 -b {cluster.bootstrap}"
    with ExitStack() as stack:
        with cluster.fault("SchemaRegistry", error=500):
            member = stack.enter_context(RunningKcli(*line.split(), "-X", "http.read.timeout.ms=600000"))
            until(lambda: b"Waiting for the schema registry." in member.stderr, 60, "the wait")
            stack.enter_context(cluster.fault("SchemaRegistry", delay=600))
        assert member.wait(60).returncode == 1


def test_an_interrupted_search_counts_the_matches_that_a_full_pipe_has_not_taken(cluster, target):
    produce(cluster.bootstrap, target, [b"match " * 100] * 1000)
    line = f"consume {target} --group {target} --from-beginning --grep match -b {cluster.bootstrap}"
    with subprocess.Popen(
        [sys.executable, "-m", "kcli", *line.split()], stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as member:
        member.stdout.readline()
        member.terminate()
        assert re.search(rb"Searched (\d+) record.*: \1 records? match", member.stderr.read())


@pytest.mark.long
def test_the_monitors_api_explains_an_empty_search(cluster, source, tmp_path):
    produce(cluster.bootstrap, source, [b"\xff"])
    with running_monitor(tmp_path, "--bootstrap-server", cluster.bootstrap) as url:
        api = f"{url.partition('#')[0]}api"

        def failures(text):
            with urlopen(f"{api}/records?name={source}&find={text}") as response:
                return json.load(response)["failed"]

        def has_polled():
            try:
                return failures("42") == []
            except HTTPError as not_ready:
                not_ready.close()
                return False

        until(has_polled, 60, "the first poll")
        assert failures("43")[0].startswith("Some values are binary")
        with cluster.fault("SchemaRegistry", error=500):
            assert failures("42")[0].startswith("The search may miss records")
            assert failures("43")[0].startswith("The search may miss records")
