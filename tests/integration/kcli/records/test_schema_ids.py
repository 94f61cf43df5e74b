"""A schema id is valid only in its own registry, and only until that registry is reset."""

import json
import subprocess
import sys

import pytest

from kcli.records.registry import AVRO, Schema
from kcli.records.registry.client import RegistryClient
from kcli.testing import Cluster
from tests.support.running.consoles import SECONDS
from tests.support.servers.broker import RunningKcli, kcli
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.waiting import until
from tests.support.workloads.clients import consume, produce

HUNDRED = b"\0\0\0\0\1\xc8\1"  # schema 1, and an int in Avro


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), schema_registry=True, config=SMALL_INTERNAL_TOPICS) as cluster:
        yield cluster


def start_over(cluster, field):
    """Reset the cluster, and register a schema with this field as id 1."""
    cluster.reset()
    schema = {"type": "record", "name": "R", "fields": [{"name": field, "type": "int"}]}
    registry = RegistryClient({"schema.registry.url": cluster.schema_registry_url})
    assert registry.register("t-value", Schema(AVRO, json.dumps(schema))) == 1
    assert kcli("topics", "create", "t", "-b", cluster.bootstrap).returncode == 0


def test_consumer_drops_cached_schemas_when_its_topic_is_recreated(cluster):
    start_over(cluster, "price")
    produce(cluster.bootstrap, "t", [HUNDRED])
    with RunningKcli("consume", "t", "--from-beginning", "--max-messages", "2", "-b", cluster.bootstrap) as consumer:
        until(lambda: consumer.stdout, SECONDS, "the first record")
        start_over(cluster, "age")
        produce(cluster.bootstrap, "t", [HUNDRED])
        assert consumer.wait().stdout == b'{"price":100}\n{"age":100}\n'


def test_producer_sends_no_stale_schema_id_to_a_recreated_topic(cluster):
    start_over(cluster, "price")
    command = [sys.executable, "-m", "kcli", "produce", "t", "--schema", "t-value", "-b", cluster.bootstrap]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as producer:
        producer.stdin.write(b'{"price":100}\n')
        until(lambda: consume(cluster.bootstrap, "t"), SECONDS, "the first record")
        start_over(cluster, "age")
        _, err = producer.communicate(b'{"price":101}\n', SECONDS)
    assert (producer.returncode, b"Topic t was deleted and recreated" in err) == (1, True)
    assert consume(cluster.bootstrap, "t") == []


def test_producer_rejects_a_schema_id_in_json_input_that_now_means_another_schema(cluster):
    start_over(cluster, "price")
    produce(cluster.bootstrap, "t", [HUNDRED, HUNDRED])
    lines = kcli("consume", "t", "--last", "2", "--json", "-b", cluster.bootstrap).stdout

    def outcome(lines, *options):
        result = kcli("produce", "t", "--input", "json", *options, "-b", cluster.bootstrap, stdin=lines)
        errors = result.stderr.decode()
        assert "groups reset" not in errors, "a file does not come from a group"
        return [line for line in errors.splitlines() if line.startswith(("Warning", "Line 1:"))], result.returncode

    assert outcome(lines) == ([], 0)
    start_over(cluster, "age")
    rejection = "Line 1: with the schema ID 1 of the value, consumers of this cluster "
    assert outcome(lines) == ([rejection + 'read it as {"age":100}, not as its value_decoded.'], 1)
    command = [sys.executable, "-m", "kcli", "produce", "t", "--input", "json", "-b", cluster.bootstrap]
    piped = subprocess.run(command, input=lines, capture_output=True, timeout=SECONDS, check=False)
    assert (piped.returncode, b"group" in piped.stderr) == (1, False)
    assert outcome(lines.replace(b"price", b"age"), "--schema", "t-value") == ([], 0)
    unchecked = "Warning: the value of line 1 keeps its bytes and its schema ID 1 unchecked, because "
    assert outcome(lines, "-X", "schema.registry.url=") == ([unchecked + "no schema registry is configured."], 0)
    cluster.reset()
    assert outcome(lines) == ([rejection + "cannot decode it."], 1)


def test_a_named_subject_reads_its_deleted_versions_and_fails_on_the_id_of_another_subject(cluster):
    start_over(cluster, "price")
    registry = RegistryClient({"schema.registry.url": cluster.schema_registry_url})
    price = {"name": "price", "type": "int"}
    for subject, name, fields in (
        ("shared", "R", [price]),
        ("t-value", "R", [price, {"name": "tax", "type": "int", "default": 0}]),
        ("refunds", "Refund", [{"name": "cents", "type": "int"}, {"name": "fee", "type": "int"}]),
    ):
        schema_id = registry.register(
            subject, Schema(AVRO, json.dumps({"type": "record", "name": name, "fields": fields}))
        )
    registry.request("DELETE", "/subjects/t-value/versions/1")
    refund = b"\0" + schema_id.to_bytes(4) + b"\2\2"
    produce(cluster.bootstrap, "t", [HUNDRED, refund])
    result = kcli("consume", "t", "--last", "2", "--schema", "t-value", "-b", cluster.bootstrap)
    assert (result.stdout, result.returncode) == (b'{"price":100}\n' + refund + b"\n", 1)
    assert f"its schema {schema_id} is not a version of t-value" in result.stderr.decode()
