"""Faults of the schema registry, as Confluent's client sees them."""

import httpx2
import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError

from kcli.errors import Failure
from kcli.testing import Cluster

SCHEMA = Schema('"string"', "AVRO")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("registry-faults"), schema_registry=True) as running:
        yield running


@pytest.fixture
def connect(cluster):
    def client(**config):
        return SchemaRegistryClient({"url": cluster.schema_registry_url, "max.retries": 0} | config)

    return client


def test_a_client_retries_an_unavailable_registry(cluster, connect) -> None:
    with connect(**{"max.retries": 2, "retries.wait.ms": 1}) as registry:
        with cluster.fault("SchemaRegistry", error=503, times=2) as fault:
            assert registry.register_schema("retried", SCHEMA) == 1
        assert fault.fired == 2


@pytest.mark.parametrize(("error", "status"), [(500, 500), ("40403", 404)])
def test_registry_fault_returns_its_http_status_and_error_code(cluster, connect, error, status) -> None:
    with (
        connect() as registry,
        cluster.fault("SchemaRegistry", error=error),
        pytest.raises(SchemaRegistryError) as raised,
    ):
        registry.get_subjects()
    assert (raised.value.http_status_code, raised.value.error_code) == (status, int(error))


@pytest.mark.parametrize(
    ("effect", "exception", "is_processed"),
    [
        ({"error": 50002}, SchemaRegistryError, False),
        ({"error": 50002, "after_work": True}, SchemaRegistryError, True),
        ({"close_connection": True}, httpx2.TransportError, False),
        ({"lose_response": True}, httpx2.TransportError, True),
    ],
)
def test_failed_schema_registration_is_stored_or_not_depending_on_the_injected_fault(
    cluster, connect, effect, exception, is_processed
) -> None:
    subject = "-".join(effect)
    with connect() as registry:
        with cluster.fault("SchemaRegistry", **effect), pytest.raises(exception):
            registry.register_schema(subject, SCHEMA)
        assert (subject in registry.get_subjects()) == is_processed
    assert " ERROR " not in cluster.log(0)


def test_registry_delay_fault_makes_the_client_time_out(cluster) -> None:
    with cluster.fault("SchemaRegistry", delay=60) as fault:
        with pytest.raises(httpx2.ReadTimeout):
            httpx2.get(f"{cluster.schema_registry_url}/subjects", timeout=httpx2.Timeout(30, read=0.2))
        fault.wait()


def test_only_the_older_of_two_error_faults_fires_for_a_request(cluster) -> None:
    with cluster.fault("SchemaRegistry", error=503, times=1), cluster.fault("SchemaRegistry", error=429, times=1):
        statuses = [httpx2.get(f"{cluster.schema_registry_url}/subjects").status_code for _ in range(3)]
    assert statuses == [503, 429, 200]


def test_a_fault_for_all_kafka_requests_does_not_affect_the_registry(cluster) -> None:
    fault = cluster.fault(close_connection=True)
    status = httpx2.get(f"{cluster.schema_registry_url}/subjects").status_code
    fault.clear()
    assert (status, fault.fired) == (200, 0)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"error": "REQUEST_TIMED_OUT"}, "Unknown schema registry error 'REQUEST_TIMED_OUT'."),
        ({"error": 200}, "Unknown schema registry error '200'."),
        ({"error": 499}, "Unknown schema registry error '499'."),
        ({"hold": True}, "This effect does not apply to SchemaRegistry requests: hold."),
        ({"random": True}, "There are no random faults for SchemaRegistry requests."),
        ({}, "The fault has no effect."),
    ],
)
def test_invalid_schema_registry_fault_is_rejected(cluster, options, message) -> None:
    with pytest.raises(Failure) as raised:
        cluster.fault("SchemaRegistry", **options)
    assert raised.value.message == message


def test_registry_requests_cannot_be_recorded(cluster) -> None:
    with pytest.raises(Failure, match="Schema registry requests cannot be recorded"):
        cluster.requests("SchemaRegistry")
