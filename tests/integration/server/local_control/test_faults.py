"""Real clients run into each kind of fault on a three-node cluster, and react as their documentation says."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

import kafka
import kafka.errors
import pytest
from confluent_kafka import KafkaError, KafkaException, TopicPartition

from kcli.testing import Cluster
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.list_groups import ListGroupsRequest
from tests.support import ROOT
from tests.support.machines.systems import linux_only
from tests.support.project.schemas import validate
from tests.support.waiting import until
from tests.support.workloads.clients import WAIT_S, consume, create_topic, librdkafka_consumer, produce
from tests.support.workloads.raw_client import RawClient

pytestmark = pytest.mark.timeout(300)
BACKOFF_MS = 10
SCHEMAS = ROOT / "schemas" / "output"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("faults"), brokers=3, config={"offsets.topic.num.partitions": "1"}) as running:
        yield running


@pytest.fixture
def topic(cluster):
    """A topic whose leader has accepted a first record, so that clients see only injected errors."""
    name = create_topic(cluster.bootstrap, replicas=3)
    produce(cluster.bootstrap, name, [b"first"], config={"retry.backoff.ms": BACKOFF_MS})
    return name


def send_with_librdkafka(cluster, topic, *, idempotent=False):
    """Send a record, and return the name of its error; None if it was delivered."""
    config = {"enable.idempotence": idempotent, "retry.backoff.ms": BACKOFF_MS, "reconnect.backoff.ms": BACKOFF_MS}
    return produce(cluster.bootstrap, topic, [b"x"], config=config | {"log_level": 0}).errors.get(b"x")


def send_with_kafka_python(cluster, topic, *, idempotent=False):
    producer = kafka.KafkaProducer(
        bootstrap_servers=cluster.bootstrap, acks="all", enable_idempotence=idempotent, retry_backoff_ms=BACKOFF_MS
    )
    try:
        producer.send(topic, b"x", partition=0).get(WAIT_S)
    except kafka.errors.BrokerResponseError as error:
        return error.message
    finally:
        producer.close()
    return None


each_producer = pytest.mark.parametrize(
    "send", [send_with_librdkafka, pytest.param(send_with_kafka_python, marks=pytest.mark.kafka_python)]
)


def copies(cluster, topic):
    """Count the copies of the test record (b"x") in the log."""
    return [record.value for record in consume(cluster.bootstrap, topic)].count(b"x")


@each_producer
@pytest.mark.parametrize("effect", [{"error": "NOT_ENOUGH_REPLICAS"}, {"close_connection": True}], ids=str)
def test_producer_retries_a_rejected_batch_which_is_then_written_once(cluster, topic, send, effect) -> None:
    with cluster.fault("Produce", topic=topic, times=2, **effect) as fault:
        assert send(cluster, topic) is None
    assert (fault.fired, copies(cluster, topic)) == (2, 1)


@each_producer
def test_producer_reports_a_non_retriable_error_and_writes_nothing(cluster, topic, send) -> None:
    with cluster.fault("Produce", error="TOPIC_AUTHORIZATION_FAILED") as fault:
        assert send(cluster, topic) == "TOPIC_AUTHORIZATION_FAILED"
    assert (fault.fired, copies(cluster, topic)) == (1, 0)


@each_producer
@pytest.mark.parametrize(
    "effect", [{"lose_response": True}, {"error": "REQUEST_TIMED_OUT", "after_work": True}], ids=str
)
def test_a_lost_acknowledgement_makes_a_duplicate_unless_the_producer_is_idempotent(
    cluster, topic, send, effect
) -> None:
    with cluster.fault("Produce", times=1, **effect):
        assert send(cluster, topic, idempotent=True) is None
    assert copies(cluster, topic) == 1
    with cluster.fault("Produce", times=1, **effect):
        assert send(cluster, topic, idempotent=False) is None
    assert copies(cluster, topic) == 1 + 2


@each_producer
def test_a_producer_waits_for_a_delayed_response(cluster, topic, send) -> None:
    with cluster.fault("Produce", delay=0.2), cluster.requests("Produce") as requests:
        assert send(cluster, topic) is None
    assert [request.duration_ms >= 199 for request in requests] == [True]


def test_librdkafka_reports_a_throttle_time(cluster, topic) -> None:
    events = []
    with cluster.fault("Produce", throttle=0.25, times=1):
        produce(cluster.bootstrap, topic, [b"x"], config={"throttle_cb": events.append})
    # The next response, if there is one, makes librdkafka report the end of the throttling.
    assert [event.throttle_time for event in events] in ([0.25], [0.25, 0])


@pytest.mark.kafka_python
def test_kafka_python_waits_for_a_throttle_time(cluster, topic) -> None:
    producer = kafka.KafkaProducer(bootstrap_servers=cluster.bootstrap)
    with cluster.fault("Produce", throttle=0.25, times=1), cluster.requests("Produce") as requests:
        for _ in range(2):
            producer.send(topic, b"x").get(WAIT_S)
    producer.close()
    assert requests[1].time_ns - requests[0].time_ns >= 249_000_000


def test_a_consumer_of_librdkafka_reports_the_errors_of_fetches_and_commits(cluster, topic) -> None:
    with librdkafka_consumer(cluster.bootstrap, {"group.id": "billing", "log_level": 0}) as consumer:
        offsets = [TopicPartition(topic, 0, 1)]
        with cluster.fault("Fetch", topic=topic, error="OFFSET_OUT_OF_RANGE"):
            consumer.assign([TopicPartition(topic, 0, 0)])
            assert consumer.poll(WAIT_S).error().code() == KafkaError._AUTO_OFFSET_RESET
        with (
            cluster.fault("OffsetCommit", group="billing", error="GROUP_AUTHORIZATION_FAILED"),
            pytest.raises(KafkaException, match="GROUP_AUTHORIZATION_FAILED"),
        ):
            consumer.commit(offsets=offsets, asynchronous=False)
        assert consumer.committed([TopicPartition(topic, 0)], WAIT_S)[0].offset < 0
        with cluster.fault("OffsetCommit", group="billing", lose_response=True, times=1):
            consumer.commit(offsets=offsets, asynchronous=False)
        assert consumer.committed([TopicPartition(topic, 0)], WAIT_S)[0].offset == 1


@pytest.mark.kafka_python
def test_kafka_python_consumer_continues_after_a_retriable_fetch_error(cluster, topic) -> None:
    consumer = kafka.KafkaConsumer(
        topic, bootstrap_servers=cluster.bootstrap, auto_offset_reset="earliest", fetch_max_wait_ms=50
    )
    values = []

    def poll():
        values.extend(record.value for records in consumer.poll(50).values() for record in records)
        return values

    until(poll, WAIT_S, "the first record")
    with cluster.fault("Fetch", topic=topic, error="NOT_LEADER_OR_FOLLOWER", times=2) as fault:
        until(lambda: poll() and fault.fired == 2, WAIT_S, "two failed fetches")
    send_with_librdkafka(cluster, topic)
    until(lambda: len(poll()) == 2, WAIT_S, "the second record")
    consumer.close()
    assert values == [b"first", b"x"]


def test_requests_between_nodes_are_neither_failed_nor_recorded(cluster, topic) -> None:
    fault = cluster.fault(["Fetch", "AddPartitionsToTxn", "WriteTxnMarkers"], close_connection=True)
    with cluster.requests() as requests:
        assert send_with_librdkafka(cluster, topic) is None
    fault.clear()
    assert (fault.fired, {request.client_id for request in requests}) == (0, {"rdkafka"})


def test_a_forwarded_request_fails_once_at_the_broker_that_receives_it(cluster) -> None:
    for node, address in cluster.addresses.items():
        request = CreateTopicsRequest([CreatableTopic(name, 1, 1) for name in ("refused", f"made-{node}")], 10_000)
        with (
            cluster.fault("CreateTopics", topic="refused", error="POLICY_VIOLATION") as fault,
            RawClient(address) as client,
        ):
            errors = {topic.name: topic.error_code for topic in client.call(request).topics}
        assert (errors, fault.fired) == ({"refused": 44, f"made-{node}": 0}, 1)


def test_fault_counts_are_shared_by_nodes_and_survive_pause_and_kill(cluster) -> None:
    def failures(address, count=40):
        with RawClient(address) as client:
            return sum(client.call(ListGroupsRequest()).error_code == 44 for _ in range(count))

    with cluster.fault("ListGroups", error="POLICY_VIOLATION", skip=25, times=50), ThreadPoolExecutor(3) as threads:
        assert sum(threads.map(failures, cluster.addresses.values())) == 50
    cluster.pause(2)
    with cluster.fault("ListGroups", node=2, error="POLICY_VIOLATION", times=3) as fault:
        cluster.resume(2)
        assert (failures(cluster.addresses[1], 2), failures(cluster.addresses[2], 2)) == (0, 2)
        cluster.kill(2)
        cluster.start(2)
        assert (failures(cluster.addresses[2], 2), fault.fired) == (1, 3)


@pytest.fixture
def kcli(cluster, calls, tmp_path):
    """Run kcli on the cluster, and return its standard output, its standard error and its exit code."""

    def call(line):
        target = (
            ["--dir", str(cluster.dir)] if line.startswith("cluster") else ["--bootstrap-server", cluster.bootstrap]
        )
        result = calls.kcli([*line.split(), *target], b"", tmp_path)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    return call


def validated(schema_name, text):
    document = json.loads(text)
    validate(document, json.loads((SCHEMAS / f"{schema_name}.schema.json").read_text()))
    return document


@pytest.mark.long
def test_cluster_status_and_fault_commands_work_while_a_fault_closes_all_connections(cluster, kcli) -> None:
    (added,) = validated("cluster-fault", kcli("cluster fault --close-connection --output json")[0])["faults"]
    rule = "closed connection for any request (always)"
    status = kcli("cluster status")[0]
    assert f"fault {added['id']}: {rule}; fired 0 times\n" in status
    assert (status.count(" running "), "active controller: " in status) == (3, True)
    assert validated("cluster", kcli("cluster status --output json")[0])["faults"] == [
        {"id": added["id"], "description": rule, "fired": 0}
    ]
    assert kcli("cluster fault --clear") == (f"Removed fault {added['id']}, which fired 0 times: {rule}.\n", "", 0)
    assert kcli("cluster fault --list") == ("There are no faults.\n", "", 0)


@linux_only("doctor finds the cluster of a fixture in /proc")
def test_doctor_warns_of_an_active_fault_and_the_fault_list_shows_how_often_it_fired(cluster, kcli) -> None:
    kcli("cluster fault --request list-groups --client-id tests --error policy_violation --delay 1ms --times 2")
    rule = "delay of 0.001 s, POLICY_VIOLATION for ListGroups, client id tests (2 times)"
    with RawClient(cluster.addresses[1]) as client:
        client.call(ListGroupsRequest())
        report, _, exit_code = kcli("doctor faults")
        assert (f"is active: {rule}." in report, f"--dir {cluster.dir}" in report, exit_code) == (True, True, 2)
        client.call(ListGroupsRequest())
    assert kcli("doctor faults")[2] == 0
    assert kcli("cluster fault")[0].split()[-3:] == ["2", "times", "2"]
    kcli("cluster fault --clear")


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("fault --request Produce --delay 2", "--delay: '2' is not a duration."),
        ("fault --delay 1s --probability 150%", "The probability must be greater than 0 and at most 1, not 1.5."),
        ("fault --request Produce", "The fault has no effect."),
        ("fault --clear --topic orders", "--topic defines a new fault, and cannot be used with --clear."),
        ("fault --clear --id 999", "There is no fault 999."),
        ("requests --request Fetch --group billing", "Fetch requests have no group."),
    ],
)
def test_invalid_cluster_fault_command_line_is_rejected(kcli, line, message) -> None:
    output, errors, exit_code = kcli(f"cluster {line}")
    assert (output, message in errors, exit_code) == ("", True, 1)


def test_cluster_requests_prints_requests_as_text_and_json(cluster, kcli) -> None:
    def watch(options):
        with ThreadPoolExecutor(1) as thread, RawClient(cluster.addresses[1], "two words") as client:
            output = thread.submit(kcli, f"cluster requests --request ListGroups --max-requests 1 {options}")
            until(lambda: client.call(ListGroupsRequest(["Stable"])) and output.done(), WAIT_S, "the command to end")
        return output.result()[0]

    fields = r"states_filter=\[Stable\] types_filter=\[\]"
    assert re.fullmatch(
        rf'[\d:.]{{12}}  node 1  "two words"  User:ANONYMOUS  ListGroups v5  \S+ ms  ok  {fields}\n', watch("")
    )
    request = validated("cluster-requests", watch("--output json"))
    assert (request["clientId"], request["fields"]["states_filter"], request["errors"]) == ("two words", ["Stable"], [])


@pytest.mark.long
def test_produce_does_not_report_an_unconfirmed_commit_as_aborted(cluster, topic, calls, tmp_path) -> None:
    line = ["produce", topic, "-X", f"transactional.id={topic}", "-b", cluster.bootstrap]
    assert calls.kcli(line, b"starts the coordinator\n", tmp_path).returncode == 0
    with cluster.fault("EndTxn", lose_response=True):
        result = calls.kcli([*line, "--max-block-ms", "3000"], b"a\n", tmp_path)
    assert b"The commit was not confirmed" in result.stderr
    assert (b"aborted" in result.stderr, result.returncode) == (False, 1)
