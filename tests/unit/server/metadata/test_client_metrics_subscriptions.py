"""Responses, intervals and subscription ids are those of Apache Kafka 4.3.1 with a metrics receiver."""

from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.metadata.client_metrics_subscriptions import (
    ALL_METRICS,
    GZIP,
    MIN_EXPIRY_MS,
    NONE,
    ClientMetricsSubscriptions,
    MetricsClient,
)
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import ConfigRecord
from kcli_server.model.configs.definition import ResourceType
from tests.unit.server.metadata.random_controller import RandomController

FIVES = UUID("11111111-2222-3333-4444-555555555555")
NINES = UUID("11111111-2222-3333-4444-555555555559")
NUMBER = -853_844_728


def client(client_id: str = "asker", address: str = "127.0.0.1") -> MetricsClient:
    return MetricsClient("", client_id, "apache-kafka-java", "4.3.1", address, "4711")


def subscribed(**subscriptions: str) -> Image:
    """Return an image with these subscriptions, each given as "interval.ms=100 metrics=a.,b. match=client_id=x"."""
    controller = RandomController(0)
    for name, text in subscriptions.items():
        for pair in text.split():
            key, _, value = pair.partition("=")
            controller.append((ConfigRecord(ResourceType.CLIENT_METRICS, name, key, value),))
    return controller.image


PRODUCERS = subscribed(m1="interval.ms=100 metrics=org.apache.kafka.producer. match=client_id=ask.*")


def push_result(
    known: ClientMetricsSubscriptions, at_ms: int, number: int = NUMBER, *, codec: int = NONE, ends: bool = False
) -> str:
    try:
        known.push_telemetry(PRODUCERS, FIVES, client(), at_ms, number=number, codec=codec, terminates=ends)
    except Rejected as error:
        return ErrorCode(error.code).name
    return "taken"


def test_clients_without_a_subscription_poll_every_five_minutes() -> None:
    subscriptions = ClientMetricsSubscriptions()
    assert subscriptions.get_subscription(Image(), FIVES, client(), 0) == (-152_733_188, (), 300_000)
    with pytest.raises(Rejected, match="THROTTLING"):
        subscriptions.get_subscription(Image(), FIVES, client(), 299_999)
    assert subscriptions.get_subscription(PRODUCERS, FIVES, client(), 299_999).metrics, (
        "after a change it may ask at once"
    )


def test_a_client_gets_the_metrics_of_all_matching_subscriptions() -> None:
    image = subscribed(
        m1="interval.ms=100 metrics=b.,a. match=client_id=ask.*",
        m2="interval.ms=5000 metrics=a.,c. match=client_software_name=apache.*,client_source_address=10[.].*",
        m3="interval.ms=200 metrics=* match=client_id=all",
        m4="metrics=d. match=client_id=(?<java>.)",
    )
    subscriptions = ClientMetricsSubscriptions()
    assert subscriptions.get_subscription(image, FIVES, client(), 0)[1:] == (("a.", "b."), 100)
    assert subscriptions.get_subscription(image, NINES, client("x", "10.0.0.1"), 0)[1:] == (("a.", "c."), 5000)
    assert subscriptions.get_subscription(image, UUID(int=9), client("all"), 0)[1:] == ((ALL_METRICS,), 200)


def test_metrics_are_pushed_once_per_interval_and_at_termination() -> None:
    subscriptions = ClientMetricsSubscriptions()
    assert subscriptions.get_subscription(PRODUCERS, FIVES, client(), 0).number == NUMBER
    assert [push_result(subscriptions, at) for at in (1, 50, 101)] == ["taken", "THROTTLING_QUOTA_EXCEEDED", "taken"]
    assert [push_result(subscriptions, 102, ends=True), push_result(subscriptions, 300, ends=True)] == [
        "taken",
        "INVALID_REQUEST",
    ]


def test_pushes_with_an_unknown_subscription_are_rejected() -> None:
    subscriptions = ClientMetricsSubscriptions()
    assert push_result(subscriptions, 0, 7) == "UNKNOWN_SUBSCRIPTION_ID"
    assert push_result(subscriptions, 100, codec=9) == "UNSUPPORTED_COMPRESSION_TYPE"
    assert push_result(subscriptions, 200, codec=GZIP) == "taken", "another broker may have asked it"


def test_clients_with_an_old_subscription_can_fetch_the_new_one_at_once() -> None:
    subscriptions = ClientMetricsSubscriptions()
    subscriptions.get_subscription(PRODUCERS, FIVES, client(), 0)
    assert push_result(subscriptions, 10, 7) == "UNKNOWN_SUBSCRIPTION_ID"
    assert subscriptions.get_subscription(PRODUCERS, FIVES, client(), 20).number == NUMBER
    with pytest.raises(Rejected, match="THROTTLING"):
        subscriptions.get_subscription(PRODUCERS, FIVES, client(), 30)


def test_inactive_clients_are_removed() -> None:
    subscriptions = ClientMetricsSubscriptions()
    subscriptions.get_subscription(PRODUCERS, FIVES, client(), 0)
    subscriptions.get_subscription(PRODUCERS, NINES, client(), MIN_EXPIRY_MS + 1)
    assert len(subscriptions) == 1
    subscriptions.remove_client(NINES)
    assert len(subscriptions) == 0
