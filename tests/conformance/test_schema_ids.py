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


def test_producer_warns_once_if_a_schema_id_in_json_input_now_means_another_schema(cluster):
    start_over(cluster, "price")
    produce(cluster.bootstrap, "t", [HUNDRED, HUNDRED])
    lines = kcli("consume", "t", "--last", "2", "--json", "-b", cluster.bootstrap).stdout

    def warnings(lines, *options):
        result = kcli("produce", "t", "--input", "json", *options, "-b", cluster.bootstrap, stdin=lines)
        assert result.returncode == 0
        return [line for line in result.stderr.decode().splitlines() if line.startswith("Warning")]

    assert warnings(lines) == []
    start_over(cluster, "age")
    keeps_id = "Warning: the value of line 1 keeps its schema ID 1, "
    assert warnings(lines) == [
        keeps_id + 'so consumers of this cluster read it as {"age":100}, not as its value_decoded.'
    ]
    assert warnings(lines.replace(b"price", b"age"), "--schema", "t-value") == []
    assert warnings(lines, "--command-property", "schema.registry.url=") == [
        keeps_id + "and no schema registry is configured to check what that ID means in this cluster."
    ]
    cluster.reset()
    assert warnings(lines) == [keeps_id + "and cannot be decoded with this cluster's registry."]
