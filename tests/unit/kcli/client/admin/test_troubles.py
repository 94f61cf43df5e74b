"""Failures between the Admin and a broker: nothing listens, no response, closed connections, other servers."""

import pytest

from kcli.client import admin as admin_client
from kcli.client.admin.blocking_connection import IDLE_S
from kcli.client.connection import Connection
from kcli.client.connection.routes import CONNECT_TO
from kcli.client.model import CreatedTopic, NewTopic
from kcli.client.transport import parallel
from kcli.errors import BrokerError, ConfigurationError, Unreachable
from kcli_protocol.messages import create_topics as creating
from kcli_protocol.messages import delete_topics as deleting
from kcli_protocol.messages import metadata
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from tests.support.fake_brokers.hasty import Hasty
from tests.support.fake_brokers.scripted import HANG_UP, SILENCE, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import ID, TEXT_ID, admin, listed

SOON = {"request.timeout.ms": "1000"}  # for brokers that never respond


def test_refused_connection_is_reported_as_unreachable_with_advice() -> None:
    with ScriptedBroker({}) as broker:
        pass
    host, port = broker.address
    with admin(broker) as kafka, pytest.raises(Unreachable) as unreachable:
        kafka.list_topics()
    assert unreachable.value.message == f"No broker answers at {host}:{port}"
    assert "kcli cluster up" in (unreachable.value.advice or "")


def test_unreachable_error_lists_all_bootstrap_addresses() -> None:
    with ScriptedBroker({}) as first, ScriptedBroker({}) as other:
        pass
    with admin(first, other) as kafka, pytest.raises(Unreachable) as unreachable:
        kafka.list_topics()
    addresses = ",".join(f"{host}:{port}" for host, port in (first.address, other.address))
    assert unreachable.value.message == f"No broker answers at {addresses}"


def test_an_unknown_host_is_reported() -> None:
    kafka = admin_client.connect(Connection((("no-such-host.invalid", 1),), {}))
    with pytest.raises(Unreachable, match="unknown host") as unreachable:
        kafka.list_topics()
    assert unreachable.value.advice == "Check the host name: it is not in DNS or /etc/hosts."


def test_next_bootstrap_address_is_tried_after_a_refused_connection() -> None:
    with ScriptedBroker({}) as gone:
        pass
    with ScriptedBroker({"Metadata": listed("a")}) as alive, admin(gone, alive) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


@pytest.mark.parametrize("mute", ["ApiVersions", "Metadata"])
def test_a_silent_broker_is_given_up_after_the_request_time_out(mute: str) -> None:
    responses = {"Metadata": listed()} | {mute: SILENCE}
    with ScriptedBroker(responses) as broker, admin(broker, configs=SOON) as kafka:
        complaint = f"did not answer {mute} within 1 s"
        with pytest.raises(Unreachable, match=complaint):
            kafka.list_topics()
    assert [name for name, *_ in broker.requests].count(mute) == 1  # a second try would take as long again


def test_next_bootstrap_address_is_tried_when_a_broker_is_silent() -> None:
    with (
        ScriptedBroker({"Metadata": SILENCE}) as mute,
        ScriptedBroker({"Metadata": listed("a")}) as alive,
        admin(mute, alive, configs=SOON) as kafka,
    ):
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


def test_read_only_request_is_retried_when_the_connection_breaks() -> None:
    responses = iter([HANG_UP, listed("a")])
    with ScriptedBroker({"Metadata": lambda _: next(responses)}) as broker, admin(broker) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a"]
    assert [name for name, *_ in broker.requests] == ["ApiVersions", "Metadata"] * 2


def test_create_topics_with_a_lost_response_is_verified_not_resent() -> None:
    """The response was lost with the connection; a repeated request would fail, because the topic exists."""
    partition = metadata.MetadataResponsePartition(partition_index=0, leader_id=1, replica_nodes=(1,))
    response = metadata.MetadataResponse(
        topics=(metadata.MetadataResponseTopic(name="a", topic_id=ID, partitions=(partition,)),)
    )
    with ScriptedBroker({"CreateTopics": HANG_UP, "Metadata": response}) as broker, admin(broker) as kafka:
        assert kafka.create_topics([NewTopic("a", 1)]) == (CreatedTopic("a", TEXT_ID, 1, 1, is_acknowledged=False),)
    assert [name for name, *_ in broker.requests].count("CreateTopics") == 1


def test_create_topics_that_had_no_effect_is_retried_after_a_disconnect() -> None:
    response = creating.CreateTopicsResponse(topics=(creating.CreatableTopicResult("a", ID, 0, None, 0, 1, 1),))
    replies = [HANG_UP, response]
    responses = {"CreateTopics": lambda _: replies.pop(0), "Metadata": listed()}
    with ScriptedBroker(responses) as broker, admin(broker) as kafka:
        assert kafka.create_topics([NewTopic("a", 1)]) == (CreatedTopic("a", TEXT_ID, 1, 1),)


def test_create_topics_timeout_suggests_doctor_quorum() -> None:
    """Brokers forward the request, and wait for a controller as long as its timeout allows."""
    configs = {"request.timeout.ms": "100", "default.api.timeout.ms": "200"}
    with (
        ScriptedBroker({"CreateTopics": SILENCE, "Metadata": listed()}) as broker,
        admin_client.connect(Connection((broker.address,), configs)) as kafka,
        pytest.raises(Unreachable) as unreachable,
    ):
        kafka.create_topics([NewTopic("a", 1)])
    assert unreachable.value.command == ("doctor", "quorum")


def test_admin_change_reconnects_if_the_broker_closed_the_connection() -> None:
    """Brokers and load balancers close idle connections; the next request must not be lost."""
    response = deleting.DeleteTopicsResponse(responses=(deleting.DeletableTopicResult("a"),))
    with ScriptedBroker({"Metadata": listed("a"), "DeleteTopics": response}) as broker, admin(broker) as kafka:
        kafka.list_topics()
        broker.hang_up()
        assert kafka.delete_topics(["a"]) == {"a": None}
    assert [name for name, *_ in broker.requests] == [*2 * ["ApiVersions", "Metadata"], "DeleteTopics"]


@pytest.mark.parametrize(("configs", "idle_s"), [({}, IDLE_S), ({"connections.max.idle.ms": "5000"}, 5)])
def test_long_idle_connection_is_replaced_before_the_next_request(configs: dict[str, str], idle_s: float) -> None:
    """A firewall that has dropped the connection discards the request silently."""
    time = Hasty()
    with ScriptedBroker({"Metadata": listed("a")}) as broker, admin(broker, configs=configs, time=time) as kafka:
        kafka.list_topics()
        time.slept.append(idle_s)
        kafka.list_topics()
    assert [name for name, *_ in broker.requests] == ["ApiVersions", "Metadata"] * 2


def test_discovered_broker_replaces_a_stopped_bootstrap_broker() -> None:
    with ScriptedBroker({"Metadata": listed("b")}) as other:
        discovered = metadata.MetadataResponseBroker(2, *other.address)
        with (
            ScriptedBroker({"Metadata": metadata.MetadataResponse(brokers=(discovered,))}) as named,
            admin(named) as kafka,
        ):
            kafka.list_topics()
            named.hang_up()
            named.stop()
            assert [topic.name for topic in kafka.list_topics()] == ["b"]


def test_silent_bootstrap_address_is_skipped_before_the_request_timeout() -> None:
    with (
        ScriptedBroker({"ApiVersions": SILENCE}) as mute,
        ScriptedBroker({"Metadata": listed("a")}) as alive,
        admin(mute, alive, configs={"request.timeout.ms": "600000"}) as kafka,
    ):
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


def test_long_wait_for_api_versions_prints_a_hint_about_the_address(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(parallel, "SILENCE_S", 0.01)
    with (
        ScriptedBroker({"ApiVersions": SILENCE}) as mute,
        admin(mute, configs=SOON) as kafka,
        pytest.raises(Unreachable),
    ):
        kafka.list_topics()
    errors = capsys.readouterr().err
    assert errors.startswith(f"No response from 127.0.0.1:{mute.address[1]} yet. Is this the address")


def test_hint_about_many_silent_addresses_lists_only_the_first(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(parallel, "SILENCE_S", 0.01)
    with (
        ScriptedBroker({"ApiVersions": SILENCE}) as mute,
        admin(*7 * [mute], configs=SOON) as kafka,
        pytest.raises(Unreachable),
    ):
        kafka.list_topics()
    assert f"{mute.address[1]} and 2 more yet." in capsys.readouterr().err


def test_a_value_that_is_too_large_for_the_protocol_is_rejected() -> None:
    """Protocol strings are limited to 32,767 bytes, and offsets to 2^63."""
    with ScriptedBroker({"DeleteTopics": HANG_UP}) as broker, admin(broker) as kafka:
        with pytest.raises(BrokerError, match="The values do not fit into a request DeleteTopics") as rejected:
            kafka.delete_topics(["a" * 40_000])
        assert rejected.value.name == "INVALID_REQUEST"
    assert [name for name, *_ in broker.requests] == ["ApiVersions"]


def test_client_waits_for_the_throttle_time_before_its_next_request() -> None:
    """KIP-219: the broker responds at once, and reads no more requests during the throttle time."""
    time = Hasty()
    throttled = metadata.MetadataResponse(throttle_time_ms=1500)
    with ScriptedBroker({"Metadata": throttled}) as broker, admin(broker, time=time) as kafka:
        kafka.list_topics()
        assert time.slept == []
        kafka.list_topics()
    assert time.slept == [pytest.approx(1.5, abs=0.4)]


def test_load_balancer_that_briefly_closes_connections_is_retried() -> None:
    hang_ups = [HANG_UP, HANG_UP]
    versions = ApiVersionsResponse(api_keys=(ApiVersion(api_key=3, min_version=13, max_version=13),))
    responses = {"ApiVersions": lambda _: hang_ups.pop() if hang_ups else versions, "Metadata": listed("a")}
    with ScriptedBroker(responses) as broker, admin(broker) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


def test_a_broker_that_always_hangs_up_is_given_up() -> None:
    with ScriptedBroker({"ApiVersions": HANG_UP}) as broker, admin(broker) as kafka:
        with pytest.raises(Unreachable, match="closed the connection") as unreachable:
            kafka.list_topics()
        assert "security.protocol" in (unreachable.value.advice or "")


def test_timeout_of_the_last_retry_does_not_mask_an_earlier_disconnect() -> None:
    hang_ups, time = [HANG_UP], Hasty()
    time.ports = time.ports._replace(sleep=lambda seconds: time.slept.append(3600))
    with (
        ScriptedBroker({"ApiVersions": lambda _: hang_ups.pop() if hang_ups else SILENCE}) as broker,
        admin(broker, time=time) as kafka,
        pytest.raises(Unreachable, match="closed the connection"),
    ):
        kafka.list_topics()


@pytest.mark.parametrize(
    "junk",
    [
        b"HTTP/1.1 400 Bad Request\r\n\r\n",
        b"\0\0\0\x04\0\0\0\x63",
        b"\xff\xff\xff\xff",
        b"\0\0\0\0",
        b"\0\0\0\x04\0\0\0\x01",
        b"\0\0\0\x0b\0\0\0\x01\0\0\0\0\0\x01\0",
    ],
    ids=["http", "another correlation id", "negative size", "empty", "nothing but a number", "half a version"],
)
def test_a_server_with_another_protocol_is_reported(junk: bytes) -> None:
    with (
        ScriptedBroker({"ApiVersions": junk}) as broker,
        admin(broker) as kafka,
        pytest.raises(Unreachable, match="does not speak Kafka's protocol"),
    ):
        kafka.list_topics()


@pytest.mark.parametrize("body", [b"", b"\0\0\0\0\x05", b"\0\0\0\0\x02\0\0\0\x01\xff\xff\xff\xff\x0f"])
def test_malformed_response_is_reported_as_unreadable(body: bytes) -> None:
    frame = (len(body) + 5).to_bytes(4) + (2).to_bytes(4) + b"\0" + body
    with (
        ScriptedBroker({"Metadata": frame}) as broker,
        admin(broker) as kafka,
        pytest.raises(Unreachable, match="sent an unreadable response to Metadata"),
    ):
        kafka.list_topics()


def test_non_numeric_request_timeout_ms_is_rejected() -> None:
    with pytest.raises(
        ConfigurationError, match=r"Invalid value soon for configuration request\.timeout\.ms: Not a number of type INT"
    ):
        admin_client.connect(Connection((("localhost", 1),), {"request.timeout.ms": "soon"}))


def test_disconnect_after_api_versions_suggests_that_sasl_is_required() -> None:
    with ScriptedBroker({"Metadata": HANG_UP}) as broker, admin(broker) as kafka, pytest.raises(Unreachable) as raised:
        kafka.list_topics()
    assert raised.value.advice.startswith("This port may require SASL: set security.protocol=SASL_PLAINTEXT,")


@pytest.mark.parametrize(
    ("name", "value", "advice"),
    [
        ("security.protocol", '"SASL_SSL"', "Write values without quotes."),
        ("security.protocol", "SSL # for production", "A comment needs a line of its own."),
        ("request.timeout.ms", "5000;", "Put each config on its own line, with nothing after its value."),
    ],
)
def test_config_value_written_in_non_properties_syntax_is_rejected_with_advice(
    name: str, value: str, advice: str
) -> None:
    with ScriptedBroker({}) as broker, pytest.raises(ConfigurationError) as raised:
        admin_client.connect(Connection((broker.address,), {name: value})).list_topics()
    assert raised.value.advice == advice


def test_delete_topics_waits_for_the_mutation_quota_unless_configured_to_fail(capsys) -> None:
    codes = [89, 0, 89, 0]

    def delete(_):
        return deleting.DeleteTopicsResponse(responses=[deleting.DeletableTopicResult("a", error_code=codes.pop(0))])

    with ScriptedBroker({"DeleteTopics": delete}) as broker, admin(broker) as kafka:
        assert kafka.delete_topics(["a"]) == {"a": None}
        assert "controller_mutation_rate quota. Waiting for up to " in capsys.readouterr().err
        kafka.fail_over_quota()
        assert kafka.delete_topics(["a"])["a"].name == "THROTTLING_QUOTA_EXCEEDED"


def test_invalid_topic_error_includes_the_topic_name() -> None:
    response = metadata.MetadataResponse(topics=[metadata.MetadataResponseTopic(error_code=17, name="bad name")])
    with ScriptedBroker({"Metadata": response}) as broker, admin(broker) as kafka, pytest.raises(BrokerError) as raised:
        kafka.describe_topics(["bad name"])
    assert raised.value.advice == "'bad name' is not the name of a topic."


@pytest.mark.parametrize("response", [b"HTTP/1.1 400 Bad Request", SILENCE], ids=["another protocol", "silence"])
def test_a_wrong_server_behind_a_rule_is_named_with_both_addresses(response: object) -> None:
    with ScriptedBroker({"ApiVersions": response}) as server:
        near_end = f"{server.address[0]}:{server.address[1]}"
        configs = {CONNECT_TO: f"127.0.0.1:1={near_end}", "request.timeout.ms": "200", "default.api.timeout.ms": "200"}
        with (
            admin_client.KafkaAdmin(Connection((("127.0.0.1", 1),), configs), Hasty().ports) as kafka,
            pytest.raises(Unreachable) as failure,
        ):
            kafka.list_topics()
    assert f"127.0.0.1:1 (via {near_end})" in failure.value.message
    assert failure.value.advice.startswith("Check the port")
