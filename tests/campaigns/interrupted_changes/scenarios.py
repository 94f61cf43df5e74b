"""A scenario for each command and action that changes a cluster: a command line, a cluster, and a colleague's change.

The colleague's change is concurrent with the command.
"""

import asyncio
import json
from collections.abc import Callable
from typing import NamedTuple

from kcli_protocol.messages import init_producer_id, offset_commit, produce
from kcli_protocol.messages.create_topics import (
    CreatableReplicaAssignment,
    CreatableTopic,
    CreatableTopicConfig,
    CreateTopicsRequest,
)
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.streams_group_heartbeat import (
    StreamsGroupHeartbeatRequest,
    Subtopology,
    TopicInfo,
    Topology,
)
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.campaigns.interrupted_changes.cluster import Layout


class Colleague(NamedTuple):
    """A concurrent change by another user: the command `line`, or without a line, a replacement of the topic.

    The change is visible to requests whose name begins with `seen_by`.
    """

    seen_by: str
    line: str | None = None


class Scenario(NamedTuple):
    """One call of a command.

    given          the command lines that set up the cluster
    prepare        further setup that needs raw requests of other clients
    before         the user's own earlier changes, which an undo reverts
    topic          the topic that a colleague replaces or appends to; None if the command is not about a topic
    is_repeatable  whether a second call requests the same state, rather than a further change
    ignored        kinds of facts that a repeated request may change
    without_entry  kinds of facts that the command changes before the part that its journal entry records
    """

    line: str
    colleague: Colleague | None = None
    given: tuple[str, ...] = ()
    prepare: Callable | None = None
    before: tuple[str, ...] = ()
    topic: str | None = "orders"
    layout: Layout = Layout()
    is_repeatable: bool = True
    ignored: tuple[str, ...] = ()
    without_entry: tuple[str, ...] = ()


async def replace_topic(cluster, name):
    """Delete a topic and recreate it, again with two partitions, but with different records."""
    replicas = [[0], [0]] if cluster.layout.brokers == 1 else [[0, 1], [1, 0]]
    assignments = [CreatableReplicaAssignment(index, brokers) for index, brokers in enumerate(replicas)]
    topic = CreatableTopic(name, -1, -1, assignments, [CreatableTopicConfig("retention.ms", "777600000")])
    await cluster.call(DeleteTopicsRequest([DeleteTopicState(name)], [name], 5000))
    await cluster.call(CreateTopicsRequest([topic], 5000))
    await asyncio.sleep(0.5)
    await _produce(cluster, name, 8)


async def append_record(cluster, topic):
    """Append a record with the current time to partition 0, if the topic exists."""
    await asyncio.sleep(0.05)  # until all nodes have the same metadata
    if topic in cluster[0].broker.image.topics:
        await _produce(cluster, topic, 1)


async def _produce(cluster, topic, count, transactional_id=None, **batch):
    """Write to partition 0."""
    now_ms = cluster.nodes[0].clock.timestamp_ms()
    records = build([Record(offset, now_ms, b"key", b"v") for offset in range(count)], **batch)
    metadata = cluster[0].broker.image.topics[topic]
    data = produce.TopicProduceData(topic, metadata.topic_id, [produce.PartitionProduceData(0, records)])
    response = await cluster.call(
        produce.ProduceRequest(transactional_id, -1, 5000, [data]), metadata.partitions[0].leader
    )
    assert response.responses[0].partition_responses[0].error_code == 0, response


def _records(count):
    return "".join(f'{{"key": "k{number}", "value": "v", "partition": {number % 2}}}\n' for number in range(count))


def _plan(*replicas):
    partitions = [
        {"topic": "orders", "partition": index, "replicas": assignment} for index, assignment in enumerate(replicas)
    ]
    return json.dumps({"version": 1, "partitions": partitions})


def _schema(*fields):
    field_definitions = [{"name": name, "type": "int", "default": 0} for name in fields]
    return json.dumps({"type": "record", "name": "Order", "fields": field_definitions})


FILES = {
    "records.json": _records(10),
    "old-records.json": _records(10).replace("}", ', "timestamp": 1600000000000}'),
    "dead-letters.json": '{"key": "ann", "value": "17", "headers": {"__streams.errors.topic": "orders"}}\n' * 2,
    "plan.json": _plan([0, 2], [2, 0]),
    "other-plan.json": _plan([1, 2]),
    "reordered.json": _plan([1, 0], [0, 1]),
    "rules.json": '{"rules": [{"topics": "orders", "brokers": [1, 2]}]}',
    "a.avsc": _schema("a"),
    "b.avsc": _schema("a", "b"),
    "c.avsc": _schema("a", "c"),
    "kafka.yaml": "topics:\n  orders: {partitions: 2, retention.ms: 5d}\n  refunds: {partitions: 1}\n",
    "worker.properties": "bootstrap.servers={address}\ngroup.id=connect\n"
    + "".join(
        f"{kind}.storage.topic=connect-{kind}\n{kind}.storage.replication.factor=1\n"
        for kind in ("config", "offset", "status")
    )
    + "offset.storage.partitions=1\nstatus.storage.partitions=1\n"
    + "".join(f"{part}.converter=org.apache.kafka.connect.json.JsonConverter\n" for part in ("key", "value")),
}


async def start_streams_group(cluster):
    """Create the streams group `app`, which has consumed `orders` to offset 1, has an internal topic, and is empty."""
    topology = Topology(0, [Subtopology("0", ["orders"], state_changelog_topics=[TopicInfo("app-totals-changelog")])])
    tasks = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}
    join = StreamsGroupHeartbeatRequest("app", "me", 0, rebalance_timeout_ms=60_000, topology=topology, **tasks)
    for request in (
        FindCoordinatorRequest(coordinator_keys=["app"]),
        join,
        StreamsGroupHeartbeatRequest("app", "me", -1),
    ):
        response = await cluster.call(request)
        assert not getattr(response, "error_code", 0), response
        await asyncio.sleep(1)
    orders = cluster[0].broker.image.topics["orders"]
    offsets = [offset_commit.OffsetCommitRequestPartition(index, 1) for index in range(len(orders.partitions))]
    topic = offset_commit.OffsetCommitRequestTopic("orders", orders.topic_id, offsets)
    response = await cluster.call(offset_commit.OffsetCommitRequest("app", topics=[topic]))
    assert not any(partition.error_code for partition in response.topics[0].partitions), response


async def _open_transaction(cluster):
    """Open a transaction with transactional ID `shop`, at offset 5 of orders-0."""
    await cluster.call(FindCoordinatorRequest(key_type=1, coordinator_keys=["shop"]))
    await asyncio.sleep(1)
    producer = await cluster.call(init_producer_id.InitProducerIdRequest("shop", 900_000))
    ids = {"producer_id": producer.producer_id, "producer_epoch": producer.producer_epoch, "base_sequence": 0}
    await _produce(cluster, "orders", 1, "shop", transactional=True, **ids)


async def _stop_last_node(cluster):
    await cluster.stop(len(cluster.nodes) - 1)
    await asyncio.sleep(10)


REPLACEMENT = Colleague("DescribeTopicPartitions")
FILL = "produce orders --input json < records.json"
ORDERS = ("topics create orders --partitions 2 --config retention.ms=7d", FILL, "topics create bystander")
# No record of these topics is as recent as QUIET_SINCE, unless it arrives during the command.
QUIET = (
    "topics create orders bystander --partitions 2 --config retention.ms=-1",
    "produce orders --input json < old-records.json",
    "produce bystander --input json < old-records.json",
)
QUIET_SINCE = "2021-01-01T00:00:00.000Z"
SPREAD = ("topics create orders --replica-assignment 0:1,1:0", FILL, "topics create bystander --replica-assignment 2")
THREE = Layout(brokers=3)
SET_RETENTION = "configs alter orders --add-config retention.ms=5d"
OTHER_RETENTION = Colleague("DescribeConfigs", "configs alter orders --add-config retention.ms=99d")
SET_QUOTA = "configs alter --user ann --add-config producer_byte_rate=1000"
OTHER_QUOTA = Colleague("DescribeClientQuotas", "configs alter --user ann --add-config producer_byte_rate=77")
ADD_ACL = "acls add --allow-principal User:bob --operation Read --operation Write --topic orders"
REMOVE_ACL = "acls remove --allow-principal User:bob --operation Read --topic orders --force"
DOWNGRADE = "features downgrade --feature transaction.version=1"
OTHER_LEVEL = Colleague("ApiVersions", "features disable --feature transaction.version")
OTHER_MOVE = Colleague("DescribeTopicPartitions", "reassign apply other-plan.json --yes")
SLOW_MOVE = "reassign --execute --reassignment-json-file plan.json --throttle 1"
CREATE_TOKEN = "delegation-tokens --create --max-life-time-period -1"
RENEW_TOKEN = "delegation-tokens --renew --token-id {token} --renew-time-period 2h"
EXPIRE_TOKEN = "delegation-tokens --expire --token-id {token} --expiry-time-period -1"
DELETE_SUBJECT = "schemas delete orders-value --permanent --yes"


def reset(tool, group, offset):
    option = "--input-topic" if tool == "streams-groups" else "--topic"
    target = offset if str(offset).startswith("--") else f"--to-offset {offset}"
    return f"{tool} --reset-offsets --group {group} {option} orders {target} --execute"


def _group_scenarios(tool, group, seen_by):
    setup = (*ORDERS, reset(tool, group, 1))
    other = Colleague(seen_by, reset(tool, group, 3))
    change = reset(tool, group, "--to-latest")
    return [
        Scenario(change, other, setup),
        Scenario(f"{tool} --delete-offsets --group {group} --topic orders", other, setup),
        Scenario(f"{tool} --delete --all-groups", other, setup, topic=None),
        Scenario(f"{tool} undo", other, setup, before=(change,)),
    ]


def _of_any_group(subcommand, arguments):
    setup = (*ORDERS, reset("consumer-groups", "billing", 1))
    other = Colleague("OffsetFetch", reset("consumer-groups", "billing", 3))
    return Scenario(f"groups {subcommand} {arguments}", other, setup)


def _by_time(line):
    """A command that turns a time into offsets, beside the groups `billing` of orders and `audit` of bystander."""
    audit = "consumer-groups --reset-offsets --group audit --topic bystander --to-offset 2 --execute"
    return Scenario(f"{line} {QUIET_SINCE}", None, (*QUIET, reset("consumer-groups", "billing", 1), audit))


def _streams_scenario(line):
    other = Colleague("OffsetFetch", reset("streams-groups", "app", 3))
    return Scenario(line, other, ORDERS, start_streams_group)


def _reassignment(subcommand, arguments, other=OTHER_MOVE, given=SPREAD, before=()):
    command = f"reassign-partitions {subcommand}".strip()
    return Scenario(f"{command} {arguments}", other, given, before=before, layout=THREE)


def _of_registry(line, other):
    setup = ("schemas register orders-value a.avsc",)
    return Scenario(line, other, setup, topic=None, layout=Layout(has_registry=True))


def _of_tokens(line, given=(CREATE_TOKEN,)):
    return Scenario(line, None, given, topic=None, layout=Layout(has_authentication=True))


def _of_quorum(line, given=(), prepare=None):
    return Scenario(line, None, given, prepare, topic=None, layout=Layout(observers=1))


ADD_CONTROLLER = "metadata-quorum --command-config {cluster}/node1.properties add-controller"
SCENARIOS = [
    Scenario(
        "topics create refunds --partitions 2 --config retention.ms=1d",
        Colleague("DescribeTopicPartitions", "topics create refunds --partitions 3 --if-not-exists"),
        ORDERS,
        topic=None,
    ),
    Scenario(
        "topics alter orders --partitions 4",
        Colleague("DescribeTopicPartitions", "topics alter orders --partitions 5"),
        ORDERS,
    ),
    Scenario("topics delete orders", OTHER_RETENTION, ORDERS),
    Scenario("topics --delete --topic 'orders|byst.*'", OTHER_RETENTION, ORDERS),
    Scenario("topics undo", None, ORDERS, before=("topics delete orders",), topic=None),
    Scenario("topics undo", Colleague("ListOffsets", FILL), before=("topics create orders --partitions 2",)),
    Scenario(SET_RETENTION, OTHER_RETENTION, ORDERS),
    Scenario("configs alter orders --add-config cleanup.policy=compact,retention.ms=8d", OTHER_RETENTION, ORDERS),
    Scenario(SET_QUOTA, OTHER_QUOTA, topic=None),
    Scenario("configs alter --user bob --add-config 'SCRAM-SHA-256=[password=secret]'", topic=None),
    Scenario(
        "configs alter --broker 0 --add-config log.cleaner.threads=2",
        Colleague("DescribeConfigs", "configs alter --broker 0 --add-config log.cleaner.threads=1"),
        topic=None,
    ),
    Scenario("configs copy bystander orders", OTHER_RETENTION, ORDERS),
    Scenario("configs undo", OTHER_QUOTA, before=(SET_QUOTA,), topic=None),
    Scenario("undo", OTHER_RETENTION, ORDERS, before=(SET_RETENTION,)),
    Scenario(
        ADD_ACL,
        Colleague("DescribeAcls", "acls add --allow-principal User:bob --operation Read --topic orders"),
        topic=None,
    ),
    Scenario("acls remove --topic orders --force", Colleague("DescribeAcls", REMOVE_ACL), (ADD_ACL,), topic=None),
    Scenario("acls undo", Colleague("DescribeAcls", REMOVE_ACL), before=(ADD_ACL,), topic=None),
    Scenario("delete-records orders --before latest", None, ORDERS),
    _by_time("delete-records orders --before"),
    _by_time("consumer-groups --reset-offsets --group billing --topic orders --execute --to-datetime"),
    _by_time("streams-application-reset --application-id billing --input-topics orders --to-datetime"),
    *_group_scenarios("consumer-groups", "billing", "OffsetFetch"),
    *_group_scenarios("share-groups", "jobs", "DescribeShareGroupOffsets"),
    Scenario(
        reset("consumer-groups", "billing", "--shift-by 1"),
        Colleague("OffsetFetch", reset("consumer-groups", "billing", 3)),
        (*ORDERS, reset("consumer-groups", "billing", 1)),
        is_repeatable=False,
    ),
    Scenario(
        "consumer-groups copy billing twin",
        Colleague("OffsetFetch", reset("consumer-groups", "twin", 3)),
        (*ORDERS, reset("consumer-groups", "billing", 1)),
    ),
    _of_any_group("reset", "billing --to latest"),
    _of_any_group("delete", "billing")._replace(topic=None),
    _streams_scenario(reset("streams-groups", "app", "--to-latest")),
    _streams_scenario("streams-groups --delete-offsets --group app --input-topic orders"),
    _streams_scenario("streams-groups --delete --group app --delete-all-internal-topics")._replace(
        topic="app-totals-changelog", is_repeatable=False
    ),
    Scenario(
        "streams-application-reset --application-id app --input-topics orders --to-latest",
        Colleague("OffsetFetch", reset("consumer-groups", "app", 3)),
        (*ORDERS, "topics create app-totals-changelog", reset("consumer-groups", "app", 1)),
    ),
    Scenario(DOWNGRADE, OTHER_LEVEL, topic=None),
    Scenario("features upgrade --feature transaction.version=2", OTHER_LEVEL, (DOWNGRADE,), topic=None),
    Scenario("features disable --feature transaction.version", Colleague("ApiVersions", DOWNGRADE), topic=None),
    Scenario("features undo", OTHER_LEVEL, before=(DOWNGRADE,), topic=None),
    _of_registry("schemas register orders-value b.avsc", None),
    _of_registry(
        "schemas compatibility orders-value --set FULL",
        Colleague("GET /config", "schemas compatibility orders-value --set NONE"),
    ),
    _of_registry(
        DELETE_SUBJECT, Colleague("GET /subjects/orders-value/versions", "schemas register orders-value c.avsc")
    ),
    Scenario("manifest apply kafka.yaml --yes", OTHER_RETENTION, ORDERS),
    Scenario("manifest undo --yes", OTHER_RETENTION, ORDERS, before=("manifest apply kafka.yaml --yes",)),
    Scenario(FILL, None, ORDERS, is_repeatable=False),
    Scenario("copy orders --to-topic bystander", None, ORDERS, topic="bystander"),
    Scenario(
        "copy orders --to-topic twin --groups billing",
        None,
        (*ORDERS, "topics create twin --partitions 2", reset("consumer-groups", "billing", 1)),
        topic="twin",
        without_entry=("records",),
    ),
    Scenario(
        "dead-letters replay orders.DLT",
        None,
        (*ORDERS, "topics create orders.DLT", "produce orders.DLT --input json < dead-letters.json"),
    ),
    Scenario(
        "client-metrics alter all --interval 5000 --metrics '*'",
        Colleague("DescribeConfigs", "client-metrics alter all --interval 7000"),
        topic=None,
    ),
    Scenario(
        "client-metrics delete all",
        Colleague("DescribeConfigs", "client-metrics alter all --interval 7000"),
        ("client-metrics alter all --interval 5000 --metrics '*'",),
        topic=None,
    ),
    Scenario("connect-internal-topics create --worker-config worker.properties", topic=None),
    _of_tokens(CREATE_TOKEN, given=())._replace(is_repeatable=False),
    _of_tokens(RENEW_TOKEN),
    _of_tokens(EXPIRE_TOKEN),
    Scenario(
        "transactions abort --topic orders --partition 0 --start-offset 5",
        None,
        ORDERS,
        _open_transaction,
        ignored=("records",),  # a second marker takes an offset, and ends nothing
    ),
    Scenario(
        "transactions forceTerminateTransaction --transactionalId shop", None, ORDERS, _open_transaction, topic=None
    ),
    _of_quorum(ADD_CONTROLLER),
    _of_quorum(
        "metadata-quorum remove-controller --controller-id 1 --controller-directory-id {observer}", (ADD_CONTROLLER,)
    ),
    _of_quorum("cluster unregister-controller --id 1", prepare=_stop_last_node),
    Scenario("cluster unregister --id 1", None, (), _stop_last_node, topic=None, layout=Layout(2)),
    Scenario(
        "leader-election --election-type preferred --topic orders --partition 0",
        None,
        (*SPREAD, "reassign --execute --reassignment-json-file reordered.json"),
        layout=THREE,
    ),
    Scenario(
        "doctor leaders --fix --yes",
        None,
        (*SPREAD, "reassign --execute --reassignment-json-file reordered.json"),
        layout=THREE,
    ),
    _reassignment("", "--execute --reassignment-json-file plan.json"),
    _reassignment("", "verify plan.json", None, before=("reassign execute plan.json --throttle 10MB",)),
    _reassignment("", "cancel plan.json", None, before=(SLOW_MOVE,)),
    _reassignment("apply", "plan.json --throttle 10MB --yes"),
    _reassignment("rollback", "--yes", before=("reassign apply plan.json --yes",)),
    _reassignment("balance", "--execute --yes", given=("topics create orders --replica-assignment 0:1,1:0,0:1", FILL)),
    _reassignment("demote", "1 --yes"),
    # A colleague's new topic is on the brokers 0 and 1, so these must not be cordoned.
    _reassignment("drain", "2 --yes", given=("topics create orders --replica-assignment 0:2,2:0", FILL)),
    _reassignment("place", "--rules rules.json --yes"),
    _reassignment("set-rf", "--topic orders 3 --yes"),
    _reassignment("stop", "--yes", None, before=(SLOW_MOVE,)),
    _reassignment("throttle", "2", None, before=(SLOW_MOVE,)),
    _reassignment(
        "unthrottle", "", None, before=("reassign --execute --reassignment-json-file plan.json --throttle 10MB",)
    ),
]
# These commands change files and processes, by ssh or on this machine. Their own tests interrupt them.
WITHOUT_SCENARIO = {
    "storage format",
    *(f"cluster {name}" for name in ("add", "remove", "wipe", "user", "compact", "reset")),
    *(f"hosts {name}" for name in ("up", "start", "stop", "restart", "add", "drain", "remove", "upgrade")),
}
