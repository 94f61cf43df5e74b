"""Real clients with leader and coordinator moves, injected errors made real, and held and corrupt requests.

Injected errors are made real with `for_real`.
"""

import json
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from threading import Event

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.own_client import connect_to_running
from kcli.errors import Failure
from kcli.testing import Cluster
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from tests.support import ROOT
from tests.support.project.schemas import validate
from tests.support.running import in_process
from tests.support.servers.broker import RunningKcli
from tests.support.waiting import until
from tests.support.workloads.clients import WAIT_S, consume, create_topic, produce
from tests.support.workloads.raw_client import RawClient

pytestmark = pytest.mark.timeout(300)
SCHEMAS = ROOT / "schemas" / "output"
CONFIG = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "2",
    "transaction.state.log.num.partitions": "1",
    "group.consumer.min.heartbeat.interval.ms": "100",
    "group.consumer.heartbeat.interval.ms": "100",
}
QUICK = {"log_level": 0, "retry.backoff.ms": 10, "reconnect.backoff.ms": 10}
CLASSIC, CONSUMER = {"heartbeat.interval.ms": 100}, {"group.protocol": "consumer"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("true-faults"), brokers=3, config=CONFIG) as running:
        yield running


@pytest.fixture(scope="module")
def admin(cluster):
    with connect_to_running(LocalCluster(str(cluster.dir))) as connected:
        yield connected


@pytest.fixture
def topic(cluster):
    return create_topic(cluster.bootstrap, replicas=3)


@pytest.fixture
def kcli(cluster, tmp_path):
    def run(line):
        result = in_process.kcli(["cluster", *line.split(), "--dir", str(cluster.dir)], b"", tmp_path)
        return result.returncode, result.stdout.decode(), result.stderr.decode()

    return run


@contextmanager
def member(cluster, topic, config, **callbacks):
    """Run a polling consumer in a group that has the same name as its topic."""
    stop = Event()

    def poll():
        with closing(Consumer(cluster.client_config() | QUICK | config | {"group.id": topic})) as consumer:
            consumer.subscribe([topic], **callbacks)
            while not stop.is_set():
                consumer.poll(0.05)

    with ThreadPoolExecutor() as executor:
        polling = executor.submit(poll)
        try:
            yield
        finally:
            stop.set()
        polling.result()


def schema(name):
    return json.loads((SCHEMAS / f"{name}.schema.json").read_text())


def open_transaction(cluster, topic):
    producer = Producer(cluster.client_config() | QUICK | {"transactional.id": topic})
    producer.init_transactions(WAIT_S)
    producer.begin_transaction()
    producer.produce(topic, b"x")
    return producer


def leader_at(cluster, node, topic):
    """Return the leader and its epoch according to the metadata of a node."""
    with RawClient(cluster.addresses[node]) as client:
        (partition,) = client.call(MetadataRequest([MetadataRequestTopic(name=topic)])).topics[0].partitions
    return partition.leader_id, partition.leader_epoch


def test_all_nodes_know_a_moved_leader_and_no_record_is_lost(cluster, topic) -> None:
    for node in cluster.nodes:
        cluster.move_leader(topic, 0, to=node)
        assert {cluster.leader(topic, 0), *(leader_at(cluster, peer, topic)[0] for peer in cluster.nodes)} == {node}
        produce(cluster.bootstrap, topic, [b"x"], config=QUICK)
    assert len(consume(cluster.bootstrap, topic)) == 3


def test_group_keeps_its_member_when_its_coordinator_is_moved_to_any_broker(cluster, admin, topic) -> None:
    with member(cluster, topic, CLASSIC):
        cluster.wait_for_group(topic, members=1)
        for node in cluster.nodes:
            cluster.move_coordinator(group=topic, to=node)
            cluster.wait_for_group(topic, members=1)
            assert admin.describe_groups([topic])[topic].coordinator.id == cluster.coordinator(group=topic) == node
    assert len(admin.describe_topics(["__consumer_offsets"])[0].partitions[0].replicas) == 2


def test_leader_and_coordinator_can_be_shown_and_moved_but_not_moved_if_read_only(
    cluster, topic, kcli, monkeypatch
) -> None:
    assert kcli(f"leader {topic}-0 --to 2") == kcli(f"leader {topic}-0") == (0, f"Broker 2 leads {topic}-0.\n", "")
    assert kcli("coordinator --transactional-id t --to 1")[1] == "Broker 1 coordinates the transactional id 't'.\n"
    for command, line in ("leader", f"{topic}-0"), ("coordinator", "--group billing"):
        validate(json.loads(kcli(f"{command} {line} --json")[1]), schema(f"cluster-{command}"))
    monkeypatch.setenv("KCLI_READ_ONLY", "1")
    for line in f"leader {topic}-0 --to 1", "coordinator --transactional-id t --to 2", "fault --hold":
        assert "read-only" in kcli(line)[2]
    assert (kcli(f"leader {topic}-0")[0], cluster.leader(topic, 0), cluster.coordinator(transactional_id="t")) == (
        0,
        2,
        1,
    )


def test_impossible_leader_or_coordinator_move_is_rejected(cluster, topic, kcli) -> None:
    single = create_topic(cluster.bootstrap)
    assert "is not a partition" in kcli("leader orders")[2]
    assert "There is no topic 'orders'" in kcli("leader orders-0")[2]
    assert "has no partition 1" in kcli(f"leader {topic}-1 --to 0")[2]
    assert "has no broker 3: it has 0, 1, 2" in kcli(f"leader {topic}-0 --to 3")[2]
    assert "has no replica of" in kcli(f"leader {single}-0 --to {(cluster.leader(single, 0) + 1) % 3}")[2]
    with pytest.raises(Failure, match="exactly one"):
        cluster.move_coordinator(to=1)
    cluster.pause(2)
    rejection = kcli(f"leader {topic}-0 --to 2")[2]
    cluster.resume(2)
    assert rejection.startswith("Broker 2 cannot lead: it is paused.")


def test_injected_not_leader_error_can_really_move_the_leader_without_record_loss(cluster, topic) -> None:
    previous = cluster.leader(topic, 0)
    with cluster.fault("Produce", topic=topic, error="NOT_LEADER_OR_FOLLOWER", for_real=True, times=1):
        assert not produce(cluster.bootstrap, topic, [b"x"], config=QUICK).errors
    assert cluster.leader(topic, 0) == (previous + 1) % 3
    assert len(consume(cluster.bootstrap, topic)) == 1


def test_injected_not_coordinator_error_can_really_move_the_coordinator(cluster, topic) -> None:
    producer, previous = open_transaction(cluster, topic), cluster.coordinator(transactional_id=topic)
    with cluster.fault("EndTxn", error="NOT_COORDINATOR", for_real=True, times=1):
        producer.commit_transaction(WAIT_S)
    assert cluster.coordinator(transactional_id=topic) != previous
    previous = cluster.coordinator(group=topic)
    with (
        cluster.fault(group=topic, error="NOT_COORDINATOR", for_real=True, times=1) as fault,
        member(cluster, topic, CLASSIC),
    ):
        fault.wait()
        assert cluster.coordinator(group=topic) != previous
        cluster.wait_for_group(topic, members=1)


def test_injected_unknown_member_id_can_really_remove_a_classic_group_member(cluster, admin, topic) -> None:
    with member(cluster, topic, CLASSIC):
        cluster.wait_for_group(topic, members=1)
        # The delay keeps the consumer from joining again before the group is examined.
        with cluster.fault("Heartbeat", error="UNKNOWN_MEMBER_ID", for_real=True, delay=60, times=1) as fault:
            fault.wait()
            assert admin.describe_groups([topic])[topic].members == ()
        cluster.wait_for_group(topic, members=1)


def test_injected_unknown_member_id_can_really_make_a_kip_848_member_leave_and_rejoin(cluster, admin, topic) -> None:
    with member(cluster, topic, CONSUMER):
        cluster.wait_for_group(topic, members=1)
        previous_epoch = admin.describe_groups([topic])[topic].epoch
        with cluster.fault(group=topic, error="UNKNOWN_MEMBER_ID", for_real=True, times=1) as fault:
            fault.wait()
        cluster.wait_for_group(topic, members=1)
        assert admin.describe_groups([topic])[topic].epoch == previous_epoch + 2


def test_injected_rebalance_in_progress_error_can_really_start_a_rebalance(cluster, admin, topic) -> None:
    with member(cluster, topic, CLASSIC):
        cluster.wait_for_group(topic, members=1)
        with cluster.fault("Heartbeat", error="REBALANCE_IN_PROGRESS", for_real=True, delay=60, times=1) as fault:
            fault.wait()
            assert admin.describe_groups([topic])[topic].state == "PreparingRebalance"
        cluster.wait_for_group(topic, members=1)


@pytest.mark.parametrize(
    ("request_name", "error"), [("EndTxn", "PRODUCER_FENCED"), ("Produce", "INVALID_PRODUCER_EPOCH")]
)
def test_the_transaction_of_a_fenced_producer_is_aborted(cluster, topic, request_name, error) -> None:
    cluster.move_leader(topic, 0, to=(cluster.coordinator(transactional_id=topic) + 1) % 3)
    producer = open_transaction(cluster, topic)
    producer.flush(WAIT_S)
    with cluster.fault(request_name, error=error, for_real=True, times=1), pytest.raises(KafkaException):  # noqa: PT012
        producer.produce(topic, b"y")
        producer.commit_transaction(WAIT_S)
    produce(cluster.bootstrap, topic, [b"later"], config=QUICK)
    with closing(
        Consumer(cluster.client_config() | {"group.id": topic, "isolation.level": "read_committed"})
    ) as reader:
        reader.assign([TopicPartition(topic, 0, 0)])
        assert reader.poll(WAIT_S).value() == b"later"


def test_held_end_txn_keeps_the_transaction_open_until_it_is_released(cluster, admin, topic, kcli) -> None:
    producer = open_transaction(cluster, topic)
    (fault,) = json.loads(kcli("fault --request EndTxn --hold --times 1 --json")[1])["faults"]
    with ThreadPoolExecutor() as executor:
        commit = executor.submit(producer.commit_transaction, WAIT_S)
        waited = json.loads(kcli(f"wait --fault {fault['id']} --json")[1])
        state = admin.describe_transactions([topic])[topic].state
        assert "hold for EndTxn (once); fired 1 time" in kcli("status")[1]
        assert kcli("fault --release")[1] == f"Released fault {fault['id']}, which held 1 request.\n"
        assert (state, admin.describe_transactions([topic])[topic].state[-6:]) == ("Ongoing", "Commit")
        commit.result()
    validate(waited, schema("cluster-wait"))
    validate(json.loads(kcli("fault --clear --json")[1]), schema("cluster-fault"))


def test_a_consumer_reports_a_corrupt_batch_and_fetches_a_truncated_one_again(cluster, topic) -> None:
    produce(cluster.bootstrap, topic, [b"value"], config=QUICK)
    with cluster.fault("Fetch", topic=topic, truncate=True, times=1):
        assert [record.value for record in consume(cluster.bootstrap, topic)] == [b"value"]
    config = cluster.client_config() | QUICK | {"group.id": topic, "check.crcs": True}
    with cluster.fault("Fetch", topic=topic, corrupt=True, times=1), closing(Consumer(config)) as consumer:
        consumer.assign([TopicPartition(topic, 0, 0)])
        assert "failed CRC32C check" in consumer.poll(WAIT_S).error().str()


def test_stale_metadata_fault_reports_the_previous_leader_and_epoch(cluster, topic) -> None:
    cluster.move_leader(topic, 0, to=1)
    previous = leader_at(cluster, 0, topic)
    with cluster.fault(topic=topic, node=0, stale=True, times=1) as fault:
        assert (leader_at(cluster, 0, topic), fault.fired) == (previous, 0)
        cluster.move_leader(topic, 0, to=2)
        current = 2, previous[1] + 1
        assert [leader_at(cluster, node, topic) for node in (1, 0, 0)] == [current, previous, current]


def test_a_cooperative_group_is_not_stable_between_the_rounds_of_its_rebalance(cluster) -> None:
    topic, is_revoking, may_revoke = create_topic(cluster.bootstrap, partitions=2), Event(), Event()
    config = CLASSIC | {"partition.assignment.strategy": "cooperative-sticky"}

    def on_revoke(consumer, partitions):
        is_revoking.set()
        may_revoke.wait(WAIT_S)

    with member(cluster, topic, config, on_revoke=on_revoke):
        cluster.wait_for_group(topic, members=1)
        with member(cluster, topic, config):
            assert is_revoking.wait(WAIT_S)
            with pytest.raises(Failure, match="Stable with 2 members, but no member owns"):
                cluster.wait_for_group(topic, members=2, timeout=0.2)
            may_revoke.set()
            cluster.wait_for_group(topic, members=2)


def test_a_group_that_subscribes_by_a_regex_is_stable_when_it_has_the_partitions(cluster, admin, topic) -> None:
    with member(cluster, f"^{topic}$", CONSUMER):
        cluster.wait_for_group(f"^{topic}$", members=1)
        (owner,) = admin.describe_groups([f"^{topic}$"])[f"^{topic}$"].members
    assert owner.assignment == ((topic, 0),)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_requests_follow_prints_pending_requests_before_a_signal_ends_it(cluster, topic, number) -> None:
    line = f"cluster requests --follow --json --request Produce --topic {topic} --dir {cluster.dir}"
    with RunningKcli(*line.split()) as watcher:
        until(lambda: b"Watching" in watcher.stderr, WAIT_S, "the recording")
        # A stopped watcher cannot have printed the request when it gets the signal.
        watcher.process.send_signal(signal.SIGSTOP)
        produce(cluster.bootstrap, topic, [b"x"], config=QUICK)
        watcher.process.send_signal(number)
        watcher.process.send_signal(signal.SIGCONT)
        result = watcher.wait(WAIT_S)
    assert (result.returncode, json.loads(result.stdout.splitlines()[-1])["errors"]) == (128 + number, [])
