"""kcli consume --unread-by on a real broker: it prints a group's backlog, and leaves the group as it is.

The rejected commands are in tests/golden/groups/unread_by.txt, and the permissions in tests/golden/test_rejections.py.
"""

import json
import shlex

import confluent_kafka
import pytest

from kcli.client.admin import connect
from kcli.client.connection import Connection
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from kcli_protocol.messages.streams_group_heartbeat import StreamsGroupHeartbeatRequest, Subtopology, Topology
from tests.support.running.running_consumer import WAIT_S, Consumer
from tests.support.servers import broker
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import HOST, SMALL_INTERNAL_TOPICS
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce
from tests.support.workloads.raw_client import RawClient

PROPERTIES = {
    **SMALL_INTERNAL_TOPICS,
    "group.initial.rebalance.delay.ms": "0",
    "group.streams.initial.rebalance.delay.ms": "0",
    "group.streams.assignment.interval.ms": "0",
    "group.min.session.timeout.ms": "1000",
}
RESET = "Its consumers start where their auto.offset.reset says."
ALL_RECORDS = "a0 a1 a2 b0 b1 b2 c0 c1 c2"


@pytest.fixture(scope="module")
def node(tmp_path_factory, broker_kind):
    """The group billing has consumed a0, b0 and b1 of orders, and has no offset in its last partition."""
    with broker_kind(tmp_path_factory.mktemp("unread"), PROPERTIES) as node:
        commit(node, "billing", filled_topic(node, "orders"), 1, 2)
        yield node


def admin_of(node):
    return connect(Connection(((HOST, node.port),), {}))


def filled_topic(node, name):
    """Create a topic whose partitions have a0 to a2, b0 to b2, and c0 to c2. The keys are a, b and c."""
    create_topic(node.bootstrap, name, partitions=3)
    for partition, key in enumerate((b"a", b"b", b"c")):
        produce(node.bootstrap, name, [key + b"%d" % offset for offset in range(3)], partition=partition, key=key)
    return name


def commit(node, group, topic, *offsets):
    commits = {TopicPartition(topic, number): CommittedOffset(offset) for number, offset in enumerate(offsets)}
    with admin_of(node) as admin:
        assert admin.alter_group_offsets({group: commits}) == {group: dict.fromkeys(commits)}


def state_of(node, group):
    with admin_of(node) as admin:
        return admin.describe_groups([group]), admin.list_group_offsets([group])


def kcli(node, line):
    """Return the sorted lines of standard output as one string, the notes, and the exit code."""
    result = broker.kcli(*shlex.split(line), KCLI_BOOTSTRAP_SERVER=node.bootstrap)
    notes = [note for note in result.stderr.decode().splitlines() if not note.startswith("Processed a total")]
    return " ".join(sorted(result.stdout.decode().splitlines())), notes, result.returncode


def test_the_backlog_starts_at_the_committed_offset_or_else_at_the_first_record(node):
    before = state_of(node, "billing")
    note = f"Group billing has no committed offset in orders-2: reading from the first record. {RESET}"
    assert kcli(node, "consume orders --unread-by billing") == ("a1 a2 b2 c0 c1 c2", [note], 0)
    assert state_of(node, "billing") == before


@pytest.mark.parametrize(
    ("options", "printed"),
    [
        ("--grep 1", "a1 c1"),
        ("--key b -f '%t/%p/%o'", "orders/1/2"),
        ("-p 0 -n 1", "a1"),
        ("--until-offset 2", "a1 c0 c1"),
    ],
)
def test_filters_formats_and_limits_apply_to_the_backlog(node, options, printed):
    assert kcli(node, f"consume orders --unread-by billing {options}")[::2] == (printed, 0)


def test_notes_are_only_about_the_selected_partitions(node):
    assert kcli(node, "consume orders --unread-by billing -p 0,1") == ("a1 a2 b2", [], 0)


def test_without_a_topic_all_topics_of_the_group_are_read(node):
    commit(node, "audit", "orders", 3, 3, 2)
    commit(node, "audit", filled_topic(node, "payments"), 2, 3, 3)
    note = "Reading the topics of group audit: orders, payments."
    assert kcli(node, r"consume --unread-by audit -f '%t:%s\n'") == ("orders:c2 payments:a2", [note], 0)


def test_follow_continues_after_the_backlog_without_joining(node):
    commit(node, "follower", filled_topic(node, "followed"), 2, 3, 3)
    before = state_of(node, "follower")
    line = f"consume followed --unread-by follower --follow -n 2 -b {node.bootstrap}"
    with broker.RunningKcli(*line.split()) as consumer:
        until(lambda: consumer.stdout == b"a2\n", WAIT_S, "the backlog")
        assert state_of(node, "follower") == before
        produce(node.bootstrap, "followed", [b"new"], partition=1)
        assert (consumer.wait().returncode, consumer.stdout) == (0, b"a2\nnew\n")


def test_a_deleted_offset_continues_at_the_first_record(node):
    commit(node, "late", filled_topic(node, "trimmed"), 1, 2, 3)
    assert kcli(node, "delete-records trimmed -p 0,1 --before-offset 2")[2] == 0
    note = f"The offset of group late is before the first record of trimmed-0: reading from that record. {RESET}"
    assert kcli(node, "consume trimmed --unread-by late") == ("a2 b2", [note], 0)


def test_an_offset_beyond_the_log_fails_after_the_other_partitions_are_printed(node):
    commit(node, "ahead", "orders", 4, 2, 3)
    error = "The offset of group ahead is beyond the end of orders-0, so its unread records there are unknown."
    assert kcli(node, "consume orders --unread-by ahead") == ("b2", [error], 1)


def test_an_offset_inside_an_open_transaction_is_not_beyond_the_log(node):
    create_topic(node.bootstrap, "accounts")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "bank"})
    producer.init_transactions(WAIT_S)
    producer.begin_transaction()
    producer.produce("accounts", b"consumed")
    producer.produce("accounts", b"unread")
    assert producer.flush(WAIT_S) == 0
    commit(node, "eager", "accounts", 1)
    assert kcli(node, "consume --unread-by eager")[::2] == ("unread", 0)
    assert kcli(node, "consume --unread-by eager --isolation-level read_committed")[::2] == ("", 0)
    producer.commit_transaction(WAIT_S)


def test_the_group_and_the_start_in_a_properties_file_are_ignored(node, tmp_path):
    before = state_of(node, "billing")
    (file := tmp_path / "app.properties").write_text("group.id=billing\nauto.offset.reset=latest\n")
    printed, notes, code = kcli(node, f"consume orders --unread-by billing --command-config {file}")
    assert (printed, notes[1:], code) == ("a1 a2 b2 c0 c1 c2", [], 0)
    assert state_of(node, "billing") == before


def test_a_read_only_context_may_print_the_backlog(node, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    assert kcli(node, f"context set prod -b {node.bootstrap} --read-only")[2] == 0
    printed, _, code = kcli(node, "consume orders --unread-by billing -p 1 --json --context prod")
    assert (json.loads(printed)["value"], code) == ("b2", 0)


@pytest.mark.parametrize("protocol", ["range", "consumer"])
def test_the_topics_of_a_running_member_count_before_its_first_commit(node, protocol):
    topic = filled_topic(node, protocol)
    with Consumer(node, topic, "--command-property enable.auto.commit=false", protocol) as application:
        until(lambda: len(application.values) == 9, WAIT_S, "the application to consume")
        before = state_of(node, f"g-{topic}")
        assert kcli(node, f"consume --unread-by g-{topic}")[::2] == (ALL_RECORDS, 0)
        assert state_of(node, f"g-{topic}") == before


def test_a_streams_group_has_the_backlog_of_its_tasks_and_of_its_offsets(node):
    tasks = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}
    topology = Topology(0, [Subtopology("0", ["orders"])])
    join = StreamsGroupHeartbeatRequest(
        "counts", "me", 0, rebalance_timeout_ms=60_000, topology=topology, process_id="p", **tasks
    )
    with RawClient(node.bootstrap) as member, admin_of(node) as admin:
        until(lambda: member.call(join).active_tasks, WAIT_S, "the member's tasks")
        before = admin.describe_streams_groups(["counts"])
        assert kcli(node, "consume --unread-by counts")[::2] == (ALL_RECORDS, 0)
        assert admin.describe_streams_groups(["counts"]) == before
        assert member.call(StreamsGroupHeartbeatRequest("counts", "me", -1)).error_code == 0
    commit(node, "counts", "orders", 3, 1, 3)
    assert kcli(node, "consume --unread-by counts") == ("b1 b2", ["Reading the topics of group counts: orders."], 0)


def test_a_share_group_is_rejected(node):
    with RawClient(node.bootstrap) as member:
        assert (
            member.call(ShareGroupHeartbeatRequest("jobs", "me", 0, subscribed_topic_names=["orders"])).error_code == 0
        )
    message = "jobs is a share group, which acknowledges single records and has no committed offsets"
    advice = "For its start offsets and lag: kcli groups describe jobs"
    assert kcli(node, "consume orders --unread-by jobs") == ("", [message, advice], 1)


@pytest.mark.parametrize("group", ["--unread-by billing", "-g searcher --timeout-ms 100"])
def test_a_search_from_the_offsets_of_a_group_has_no_note_about_new_records(node, group):
    _, notes, code = kcli(node, f"consume orders --key a {group}")
    assert ([note for note in notes if "only new records" in note], code) == ([], 0)


@pytest.mark.long
def test_an_offline_partition_fails_after_the_others_are_printed(tmp_path, broker_kind):
    with Cluster(tmp_path, brokers=2, controllers=1, make=broker_kind) as cluster:
        node, stopped = cluster.brokers
        assert kcli(node, "topics create __consumer_offsets --replica-assignment 0")[2] == 0
        assert kcli(node, "topics create orders --replica-assignment 0,1")[2] == 0
        produce(node.bootstrap, "orders", [b"consumed", b"unread"])
        commit(node, "billing", "orders", 1, 0)
        stopped.stop()
        until(lambda: (view := cluster.view()) and view.leaders("orders")[1] == -1, WAIT_S, "an offline partition")
        printed, notes, code = kcli(node, "consume orders --unread-by billing --timeout-ms 1000")
        assert (printed, notes[0], code) == ("unread", "Cannot find the backlog in orders-1: no leader.", 1)
