"""Failures between the Admin and a broker: nothing listens, no response, closed connections, other servers."""

import pytest

from kcli.client import admin as admin_client
from kcli.client.admin.blocking_connection import IDLE_S
from kcli.client.connection import Connection
from kcli.client.model import CreatedTopic, NewTopic
from kcli.client.transport import parallel
from kcli.errors import Refused, Setup, Unreachable
from kcli_protocol.messages import create_topics as creating
from kcli_protocol.messages import delete_topics as deleting
from kcli_protocol.messages import metadata
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from tests.support.hasty import Hasty
from tests.support.scripted import HANG_UP, SILENCE, ScriptedBroker
from tests.support.scripted_admin import ID, TEXT_ID, admin, listed

SOON = {"request.timeout.ms": "1000"}  # for brokers that say nothing


def test_nothing_listens() -> None:
    with ScriptedBroker({}) as broker:
        pass
    host, port = broker.address
    with admin(broker) as kafka, pytest.raises(Unreachable) as unreachable:
        kafka.list_topics()
    assert unreachable.value.message == f"No broker answers at {host}:{port}"
    assert "kcli cluster up" in (unreachable.value.advice or "")


def test_nothing_listens_at_any_of_several_addresses() -> None:
    with ScriptedBroker({}) as first, ScriptedBroker({}) as other:
        pass
    with admin(first, other) as kafka, pytest.raises(Unreachable) as unreachable:
        kafka.list_topics()
    named = ",".join(f"{host}:{port}" for host, port in (first.address, other.address))
    assert unreachable.value.message == f"No broker answers at {named}"


def test_an_unknown_host_is_reported() -> None:
    kafka = admin_client.connect(Connection((("no-such-host.invalid", 1),), {}))
    with pytest.raises(Unreachable, match="unknown host") as unreachable:
        kafka.list_topics()
    assert unreachable.value.advice == "Check the host name: it is not in DNS or /etc/hosts."


def test_the_next_address_is_tried() -> None:
    with ScriptedBroker({}) as gone:
        pass
    with ScriptedBroker({"Metadata": listed("a")}) as alive, admin(gone, alive) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


@pytest.mark.parametrize("mute", ["ApiVersions", "Metadata"])
def test_a_silent_broker_is_given_up_after_the_request_time_out(mute: str) -> None:
    answers = {"Metadata": listed()} | {mute: SILENCE}
    with ScriptedBroker(answers) as broker, admin(broker, settings=SOON) as kafka:
        complaint = f"did not answer {mute} within 1 s"
        with pytest.raises(Unreachable, match=complaint):
            kafka.list_topics()
    assert [name for name, *_ in broker.asked].count(mute) == 1  # a second try would take as long again


def test_the_next_address_is_asked_when_one_is_silent() -> None:
    with (
        ScriptedBroker({"Metadata": SILENCE}) as mute,
        ScriptedBroker({"Metadata": listed("a")}) as alive,
        admin(mute, alive, settings=SOON) as kafka,
    ):
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


def test_a_question_is_asked_again_when_the_connection_breaks() -> None:
    answers = iter([HANG_UP, listed("a")])
    with ScriptedBroker({"Metadata": lambda _: next(answers)}) as broker, admin(broker) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a"]
    assert [name for name, *_ in broker.asked] == ["ApiVersions", "Metadata"] * 2


def test_a_change_that_may_have_been_made_is_looked_up() -> None:
    """The response was lost with the connection; a repeated request would fail, because the topic exists."""
    row = metadata.MetadataResponsePartition(partition_index=0, leader_id=1, replica_nodes=(1,))
    response = metadata.MetadataResponse(
        topics=(metadata.MetadataResponseTopic(name="a", topic_id=ID, partitions=(row,)),)
    )
    with ScriptedBroker({"CreateTopics": HANG_UP, "Metadata": response}) as broker, admin(broker) as kafka:
        assert kafka.create_topics([NewTopic("a", 1)]) == (CreatedTopic("a", TEXT_ID, 1, 1),)
    assert [name for name, *_ in broker.asked].count("CreateTopics") == 1


def test_a_change_that_was_not_made_is_asked_for_again() -> None:
    response = creating.CreateTopicsResponse(topics=(creating.CreatableTopicResult("a", ID, 0, None, 0, 1, 1),))
    turns = [HANG_UP, response]
    answers = {"CreateTopics": lambda _: turns.pop(0), "Metadata": listed()}
    with ScriptedBroker(answers) as broker, admin(broker) as kafka:
        assert kafka.create_topics([NewTopic("a", 1)]) == (CreatedTopic("a", TEXT_ID, 1, 1),)


def test_a_change_without_an_answer_leads_to_the_controllers() -> None:
    """Brokers forward the request, and wait for a controller as long as its time-out allows."""
    settings = {"request.timeout.ms": "100", "default.api.timeout.ms": "200"}
    with (
        ScriptedBroker({"CreateTopics": SILENCE, "Metadata": listed()}) as broker,
        admin_client.connect(Connection((broker.address,), settings)) as kafka,
        pytest.raises(Unreachable) as unanswered,
    ):
        kafka.create_topics([NewTopic("a", 1)])
    assert unanswered.value.command == ("doctor", "quorum")


def test_a_change_goes_out_on_a_new_connection_where_the_old_one_was_closed_meanwhile() -> None:
    """Brokers and load balancers close idle connections; the next request must not be lost."""
    response = deleting.DeleteTopicsResponse(responses=(deleting.DeletableTopicResult("a"),))
    with ScriptedBroker({"Metadata": listed("a"), "DeleteTopics": response}) as broker, admin(broker) as kafka:
        kafka.list_topics()
        broker.hang_up()
        assert kafka.delete_topics(["a"]) == {"a": None}
    assert [name for name, *_ in broker.asked] == [*2 * ["ApiVersions", "Metadata"], "DeleteTopics"]


@pytest.mark.parametrize(("asked", "idle_s"), [({}, IDLE_S), ({"connections.max.idle.ms": "5000"}, 5)])
def test_a_connection_that_nobody_used_for_long_is_not_trusted(asked: dict[str, str], idle_s: float) -> None:
    """A firewall that has dropped the connection discards the request silently."""
    time = Hasty()
    with ScriptedBroker({"Metadata": listed("a")}) as broker, admin(broker, settings=asked, time=time) as kafka:
        kafka.list_topics()
        time.slept.append(idle_s)
        kafka.list_topics()
    assert [name for name, *_ in broker.asked] == ["ApiVersions", "Metadata"] * 2


def test_a_broker_that_was_learnt_of_takes_the_place_of_the_one_that_was_named() -> None:
    with ScriptedBroker({"Metadata": listed("b")}) as other:
        place = metadata.MetadataResponseBroker(2, *other.address)
        with ScriptedBroker({"Metadata": metadata.MetadataResponse(brokers=(place,))}) as named, admin(named) as kafka:
            kafka.list_topics()
            named.hang_up()
            named.stop()
            assert [topic.name for topic in kafka.list_topics()] == ["b"]


def test_an_address_that_swallows_what_it_gets_costs_a_moment() -> None:
    with (
        ScriptedBroker({"ApiVersions": SILENCE}) as mute,
        ScriptedBroker({"Metadata": listed("a")}) as alive,
        admin(mute, alive, settings={"request.timeout.ms": "600000"}) as kafka,
    ):
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


def test_a_wait_for_what_may_be_no_broker_is_reported(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(parallel, "SILENCE_S", 0.01)
    with (
        ScriptedBroker({"ApiVersions": SILENCE}) as mute,
        admin(mute, settings=SOON) as kafka,
        pytest.raises(Unreachable),
    ):
        kafka.list_topics()
    errors = capsys.readouterr().err
    assert errors.startswith(f"No response from 127.0.0.1:{mute.address[1]} yet. Is this the address")


def test_a_value_that_is_too_large_for_the_protocol_is_rejected() -> None:
    """Strings of the protocol end at 32,767 bytes, offsets at 2^63."""
    with ScriptedBroker({"DeleteTopics": HANG_UP}) as broker, admin(broker) as kafka:
        with pytest.raises(Refused, match="The values do not fit into a request DeleteTopics") as refused:
            kafka.delete_topics(["a" * 40_000])
        assert refused.value.name == "INVALID_REQUEST"
    assert [name for name, *_ in broker.asked] == ["ApiVersions"]


def test_a_broker_that_throttles_is_left_alone_for_that_time() -> None:
    """KIP-219: the broker has answered, and reads nothing more until then."""
    time = Hasty()
    throttled = metadata.MetadataResponse(throttle_time_ms=1500)
    with ScriptedBroker({"Metadata": throttled}) as broker, admin(broker, time=time) as kafka:
        kafka.list_topics()
        assert time.slept == []
        kafka.list_topics()
    assert time.slept == [pytest.approx(1.5, abs=0.4)]


def test_a_balancer_that_has_no_broker_for_a_moment_is_tried_again() -> None:
    turns = [HANG_UP, HANG_UP]
    versions = ApiVersionsResponse(api_keys=(ApiVersion(api_key=3, min_version=13, max_version=13),))
    answers = {"ApiVersions": lambda _: turns.pop() if turns else versions, "Metadata": listed("a")}
    with ScriptedBroker(answers) as broker, admin(broker) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a"]


def test_a_broker_that_always_hangs_up_is_given_up() -> None:
    with ScriptedBroker({"ApiVersions": HANG_UP}) as broker, admin(broker) as kafka:
        with pytest.raises(Unreachable, match="closed the connection") as unreachable:
            kafka.list_topics()
        assert "security.protocol" in (unreachable.value.advice or "")


def test_a_last_attempt_without_time_does_not_hide_that_the_broker_hangs_up() -> None:
    turns, time = [HANG_UP], Hasty()
    time.ports = time.ports._replace(sleep=lambda seconds: time.slept.append(3600))
    with (
        ScriptedBroker({"ApiVersions": lambda _: turns.pop() if turns else SILENCE}) as broker,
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
def test_an_answer_that_cannot_be_read_is_reported(body: bytes) -> None:
    frame = (len(body) + 5).to_bytes(4) + (2).to_bytes(4) + b"\0" + body
    with (
        ScriptedBroker({"Metadata": frame}) as broker,
        admin(broker) as kafka,
        pytest.raises(Unreachable, match="sent an unreadable response to Metadata"),
    ):
        kafka.list_topics()


def test_a_time_out_must_be_a_number() -> None:
    with pytest.raises(
        Setup, match=r"Invalid value soon for configuration request\.timeout\.ms: Not a number of type INT"
    ):
        admin_client.connect(Connection((("localhost", 1),), {"request.timeout.ms": "soon"}))


def test_a_port_that_hangs_up_after_the_versions_may_need_a_login() -> None:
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
def test_a_value_in_the_syntax_of_another_format_is_explained(name: str, value: str, advice: str) -> None:
    with ScriptedBroker({}) as broker, pytest.raises(Setup) as raised:
        admin_client.connect(Connection((broker.address,), {name: value})).list_topics()
    assert raised.value.advice == advice


def test_a_change_over_the_quota_waits_and_says_so_unless_it_is_to_fail(capsys) -> None:
    codes = [89, 0, 89, 0]

    def delete(_):
        return deleting.DeleteTopicsResponse(responses=[deleting.DeletableTopicResult("a", error_code=codes.pop(0))])

    with ScriptedBroker({"DeleteTopics": delete}) as broker, admin(broker) as kafka:
        assert kafka.delete_topics(["a"]) == {"a": None}
        assert "controller_mutation_rate quota. Waiting for up to " in capsys.readouterr().err
        kafka.fail_over_quota()
        assert kafka.delete_topics(["a"])["a"].name == "THROTTLING_QUOTA_EXCEEDED"


def test_an_invalid_topic_is_named() -> None:
    response = metadata.MetadataResponse(topics=[metadata.MetadataResponseTopic(error_code=17, name="bad name")])
    with ScriptedBroker({"Metadata": response}) as broker, admin(broker) as kafka, pytest.raises(Refused) as raised:
        kafka.describe_topics(["bad name"])
    assert raised.value.advice == "'bad name' is not the name of a topic."
