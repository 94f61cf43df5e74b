"""The command lines that run on the degraded cluster, with what is known about their results."""

import json
from typing import NamedTuple

from tests.campaigns.degraded_cluster.cluster import SUPER_USER
from tests.campaigns.degraded_cluster.permissions import PRINCIPAL
from tests.campaigns.interrupted_changes import scenarios
from tests.campaigns.interrupted_changes.scenarios import FILL, reset
from tests.support.fake_brokers.managed_services import SERVICE_ACCOUNT


class Line(NamedTuple):
    """One command line to test, with what is expected of its result.

    needs      the permissions without which it may fail: for a command from Kafka's tools, those that the tool needs
    shows      a regular expression that its text must match whenever the user has the needed permissions
    never      a regular expression for statements that are false on this cluster
    varies     a regular expression for the lines and JSON paths that may differ from the super user's run
    caveat     a regular expression for a message that explains another result or exit code, if permissions are missing
    before     earlier commands of the same user, who had all permissions then
    is_lossy   whether it makes the brokers delete records later, as a shorter retention does
    sample     the account with which `make smoke` runs it, besides the super user
    """

    text: str
    needs: str = ""
    shows: str = ""
    never: str = ""
    varies: str = ""
    caveat: str = ""
    before: tuple[str, ...] = ()
    is_lossy: bool = False
    sample: str = ""


def _plan(topic, *replicas):
    partitions = [
        {"topic": topic, "partition": index, "replicas": assignment} for index, assignment in enumerate(replicas)
    ]
    return json.dumps({"version": 1, "partitions": partitions})


FILES = scenarios.FILES | {
    "events.json": "".join(f'{{"key": "e{n}", "value": "event-{n}", "partition": {n % 3}}}\n' for n in range(9)),
    "payments.json": _plan("payments", [1, 0]),
    "one-replica.json": _plan("orders", [0]),
    "ledger.yaml": "topics:\n  ledger: {partitions: 1, retention.ms: 1d}\n",
}

DESCRIBE = "Topic:Describe"
CONFIGS = f"{DESCRIBE} Topic:DescribeConfigs"
READ = f"{DESCRIBE} Topic:Read"
WRITE = f"{DESCRIBE} Topic:Write"
GROUP = "Group:Describe"
OFFSETS = f"{GROUP} {DESCRIBE}"
COMMIT = f"{OFFSETS} {READ} Group:Read"
CLUSTER = "Cluster:Describe"
ALTER_CLUSTER = f"{CLUSTER} Cluster:Alter"
CLUSTER_CONFIGS = "Cluster:DescribeConfigs"
ALTER_CLUSTER_CONFIGS = f"{CLUSTER_CONFIGS} Cluster:AlterConfigs"
ALTER_CONFIGS = f"{CONFIGS} Topic:AlterConfigs"
THROTTLE = f"{ALTER_CLUSTER} {ALTER_CONFIGS} {ALTER_CLUSTER_CONFIGS}"
MOVE = f"{ALTER_CLUSTER} {DESCRIBE}"
UNCOMMITTED = "aborted-0|open-7"
UNRESTRICTED = "with all permissions"
# Without the Read permission, lag counts offsets. The command says so, and JSON has lagIsExact.
LAG_IN_OFFSETS = r"^audit |\.lag(IsExact|IsAll)?\b|lag of \d+"
# Counts of findings, severities that depend on a broker config, ages, and the finding for a broker without topics.
HEALTH = (
    rf"{LAG_IN_OFFSETS}|checks of|leaders:|\.severity|\.facts\.(open|quiet|left|behind)"
    r"|sees no topic|check is brokers|advice is Start it\.,"
)
# The monitor also sums up the visible partitions, and marks an unknown age only with a dash.
MONITORED = rf"{HEALTH}|second poll|^billing |\.health\.(level|sentence)|Not led by|Too many replicas"
WRONG_ADVICE = "unregister|Hanging|No problems:"
# The ACLs of the ordinary user, which differ between its accounts.
OWN_ACLS = r"deny|^app:|^- |\.acls\.app"
# Without a topic's configs, produce rates are sampled instead of being derived from the timestamps.
RATES = r"(?i)BytesPerSecond|sampled|traffic|^(\d+ )?before |^after |its share"
# The rates of a new topic depend on its age.
TRAFFIC = r"traffic|last TIME|--throughput|^(\d+|total) (>=)?0\.\d+ "
# A topic's view sums up its ACLs, which differ for each account.
ALLOWED = "^Allowed "

VIEWS = [
    Line("topics --list", never="no topics"),
    Line("topics list", DESCRIBE, "orders", never="There are no topics", sample="without any permission"),
    Line("topics list --sizes", DESCRIBE, "orders", sample="without Topic:DescribeConfigs"),
    Line("topics list --traffic", DESCRIBE, "orders", varies=TRAFFIC),
    Line("topics describe events --traffic", DESCRIBE, "events", varies=f"{TRAFFIC}|{ALLOWED}"),
    Line("topics --describe --topic orders", CONFIGS, "orders"),
    Line("topics --describe --unavailable-partitions", CONFIGS, "events"),
    Line("topics describe --under-replicated-partitions", CONFIGS, "events"),
    Line("topics describe --under-min-isr-partitions", CONFIGS, "events"),
    Line("topics describe events --sizes", f"{CONFIGS} {CLUSTER}", "events", varies=ALLOWED),
    Line("topics describe users --sizes", f"{CONFIGS} {CLUSTER}", "users", varies=ALLOWED),
    Line("topics describe accounts --sizes", f"{CONFIGS} {CLUSTER}", "accounts", varies=ALLOWED),
    Line("topics describe", CONFIGS, "events"),
    Line("get-offsets --topic events", DESCRIBE, "events"),
    Line("get-offsets orders --time earliest", DESCRIBE, "orders"),
    Line("consume orders --from-beginning --until latest", READ),
    Line("consume events --from-beginning --until latest", READ, "event-0"),
    Line("consume events --last 1", READ, "event-6"),
    Line("consume events --key e1 --newest 1", READ, "event-1", sample=UNRESTRICTED),
    Line("consume accounts --key ann --newest 1", READ, "committed-100", never=UNCOMMITTED, sample=UNRESTRICTED),
    Line("consume accounts --last 5", READ, "may be aborted"),
    Line("consume orders --unread-by billing", f"{READ} {GROUP}"),
    Line("consume events --unread-by audit", f"{READ} {GROUP}", "(?s)events-2: no leader.*event-0"),
    Line("consume --unread-by app", f"{READ} {GROUP}", "topics of group app: orders", sample="without Group:Read"),
    Line("-C -t accounts -e", READ, "committed-5", never=UNCOMMITTED),
    Line("consume users --key u7 --newest 1", READ, "v4", never="v[123]"),
    Line("console-consumer --topic orders --partition 0 --offset 0 --max-messages 2", READ),
    Line("sql 'SELECT count(*) FROM accounts'", READ),
    Line("sql 'SELECT count(*) FROM events'", READ),
    Line("sql 'SELECT group_id, sum(lag) FROM kcli.lag GROUP BY 1 ORDER BY 1'", OFFSETS, varies=r"^audit |sum"),
    Line("dead-letters orders.DLT", READ, "orders"),
    Line("consumer-groups --list", GROUP, "billing"),
    Line("consumer-groups list --state", GROUP, "billing"),
    Line("consumer-groups --describe --group billing", OFFSETS, "orders"),
    Line("consumer-groups --describe --group audit", OFFSETS, "accounts"),
    Line("consumer-groups --describe --group billing --state", GROUP, "Empty"),
    Line("consumer-groups describe billing", OFFSETS, "orders"),
    Line("groups list", GROUP, "billing"),
    Line("groups describe billing", OFFSETS, "orders"),
    Line("groups describe 'bil.*'", OFFSETS, "orders"),
    Line("groups describe audit", OFFSETS, "accounts"),
    Line("groups describe jobs", OFFSETS, "orders"),
    Line("lag", OFFSETS, "audit", varies=LAG_IN_OFFSETS, sample="without Topic:Read"),
    Line("lag billing --max-lag 1", OFFSETS, "billing", varies=LAG_IN_OFFSETS),
    Line("lag audit --partitions", OFFSETS, "accounts", varies=LAG_IN_OFFSETS),
    Line("share-groups --list", GROUP, "jobs"),
    Line("share-groups --describe --group jobs", OFFSETS, "orders"),
    Line("streams-groups --list", GROUP, "app"),
    Line("streams-groups --describe --group app", OFFSETS),
    Line("brokers", varies=r"^0\b|no active controller is known"),
    Line("brokers can-stop 1", CONFIGS, never="Yes", sample="without Topic:Describe"),
    Line("doctor", DESCRIBE, "events", never=WRONG_ADVICE, varies=HEALTH, sample="without Topic:Describe"),
    Line(
        "doctor transactions",
        DESCRIBE,
        never="Hanging",
        varies=f"{HEALTH}|1 check",
        sample="without TransactionalId:Describe",
    ),
    Line("doctor unused capacity", varies=f"{HEALTH}|No consumer group"),
    Line("monitor --once", never=WRONG_ADVICE, varies=MONITORED),
    Line("configs --describe --topic orders", CONFIGS, "retention.ms"),
    Line("configs describe orders", CONFIGS, "retention.ms", varies="doesn't exist", sample="without Topic:Describe"),
    Line("configs describe --entity-type topics", CONFIGS, "retention.ms"),
    Line("configs --describe --entity-type topics", CONFIGS, "retention.ms"),
    Line("configs --describe --broker 0", CLUSTER_CONFIGS),
    Line("configs --describe --entity-type brokers", CLUSTER_CONFIGS),
    Line("configs --describe --user bob", f"{CLUSTER_CONFIGS} {CLUSTER}", "producer_byte_rate"),
    Line("configs diff --topic orders --topic ledger", CONFIGS, "retention.ms"),
    Line("manifest export", f"{CONFIGS} {CLUSTER} {CLUSTER_CONFIGS}", "orders", varies=OWN_ACLS),
    Line("manifest diff kafka.yaml", CONFIGS, "retention.ms"),
    Line("acls --list --topic orders --principal User:bob", CLUSTER, "bob"),
    Line(f"acls --list --principal {SERVICE_ACCOUNT}", CLUSTER, "READ", sample=UNRESTRICTED),
    Line(
        f"acls check --principal {SERVICE_ACCOUNT} --operation Read --topic orders",
        CLUSTER,
        "may READ",
        sample=UNRESTRICTED,
    ),
    Line("reassign --list", CLUSTER),
    Line("reassign status", CONFIGS, caveat="unknown|results are incomplete"),
    Line(
        "reassign generate orders --brokers 0,1,2 --seed 1", f"{DESCRIBE} {CLUSTER}", "orders", varies='"any"|proposed'
    ),
    Line("reassign --verify --reassignment-json-file payments.json --preserve-throttles", f"{CLUSTER} {DESCRIBE}"),
    Line("reassign snapshot", CONFIGS, varies=rf'{RATES}|minInsyncReplicas|"partitions":\[\]'),
    Line("reassign balance", CONFIGS, varies=f"{RATES}|Nothing has to move"),
    Line("log-dirs --describe --topic-list events", CLUSTER, "events"),
    Line("log-dirs", CLUSTER, "Broker 3 is not included"),
    Line("transactions list", "TransactionalId:Describe", "bank"),
    Line(
        "transactions describe --transactional-id bank",
        f"TransactionalId:Describe {DESCRIBE}",
        "accounts",
        varies="Ongoing",
    ),
    Line("transactions describe-producers --topic accounts --partition 0", READ),
    Line(
        "transactions find-hanging --topic accounts",
        f"{READ} TransactionalId:Describe",
        varies=r"^accounts|\.transactions",
    ),
    Line("delegation-tokens --describe"),
    Line("client-metrics --list", CLUSTER_CONFIGS, "latency"),
    Line("client-metrics --describe --name latency", CLUSTER_CONFIGS, "5000"),
    Line("client-metrics --received", CLUSTER),
    Line("features describe", shows="metadata.version"),
    Line("metadata-quorum describe --status", CLUSTER),
    Line("broker-api-versions"),
    Line("cluster cluster-id"),
    Line("cluster list-endpoints --include-fenced-brokers"),
    Line("cluster api-versions"),
    Line("replica-verification --topics-include 'orders|events' --once", READ),
    Line("schemas list", "Topic:Read", "orders-value"),
    Line("schemas show orders-value", "Topic:Read", "Order"),
    Line("schemas diff orders-value", "Topic:Read"),
    Line("schemas check orders-value c.avsc", "Topic:Read"),
    Line("history", before=("topics create refunds",), shows="refunds"),
]

SET_RETENTION = "configs --alter --topic orders --add-config retention.ms=9d"
GRANT = f"acls --add --allow-principal {SERVICE_ACCOUNT} --operation Write --topic orders"
DOWNGRADE = "features downgrade --feature transaction.version=1"
ADD_CONTROLLER = "metadata-quorum --command-config controller.properties add-controller"
APPLY = "manifest apply kafka.yaml --yes"
SLOW_MOVE = "reassign --execute --reassignment-json-file plan.json --throttle 1"
TOKEN_OF_USER = f"{scenarios.CREATE_TOKEN} --owner-principal {PRINCIPAL} --renewer-principal User:{SUPER_USER}"
DELETE_TOPIC = f"{DESCRIBE} Topic:Delete"
DELETE_GROUP = f"{GROUP} Group:Delete"


def _group_changes(tool, group):
    change = reset(tool, group, "--to-latest")
    return [
        Line(change, COMMIT),
        Line(f"{tool} --delete-offsets --group {group} --topic orders", f"{DELETE_GROUP} {READ}"),
        Line(f"{tool} --delete --group {group}", DELETE_GROUP),
        Line(f"{tool} undo", COMMIT, before=(change,)),
    ]


CHANGES = [
    Line("topics --create --topic refunds --replica-assignment 0,1 --config retention.ms=1d", "Topic:Create"),
    Line("topics create refunds --like orders --replica-assignment 0,1", f"{CONFIGS} Topic:Create"),
    Line("topics --alter --topic users --partitions 4 --replica-assignment 0,0,0,1", f"{DESCRIBE} Topic:Alter"),
    Line("topics --delete --topic orders", DELETE_TOPIC),
    Line("topics delete events", DELETE_TOPIC),
    Line("topics undo", DELETE_TOPIC, before=("topics create refunds --replica-assignment 0",)),
    Line(SET_RETENTION, f"{DESCRIBE} Topic:AlterConfigs"),
    Line(
        "configs alter ledger --delete-config retention.ms",
        ALTER_CONFIGS,
        is_lossy=True,
        sample="without Cluster:DescribeConfigs",
    ),
    Line("configs alter ledger --add-config retention.ms=1d", ALTER_CONFIGS, is_lossy=True),
    Line("configs alter events --add-config retention.bytes=1", ALTER_CONFIGS, is_lossy=True),
    Line("configs alter accounts --add-config cleanup.policy=compact", ALTER_CONFIGS, is_lossy=True),
    Line("configs alter users --delete-config cleanup.policy", ALTER_CONFIGS, is_lossy=True),
    Line("configs alter --broker-defaults --add-config log.retention.ms=60000", ALTER_CLUSTER_CONFIGS, is_lossy=True),
    Line("configs --alter --broker 0 --add-config log.cleaner.threads=2", ALTER_CLUSTER_CONFIGS),
    Line("configs --alter --user bob --add-config producer_byte_rate=2000", ALTER_CLUSTER_CONFIGS),
    Line("configs --alter --user bob --add-config 'SCRAM-SHA-256=[password=secret]'", "Cluster:Alter"),
    Line("configs copy orders ledger", ALTER_CONFIGS, is_lossy=True),
    Line("configs undo", ALTER_CONFIGS, before=(SET_RETENTION,)),
    Line("undo", ALTER_CONFIGS, before=("configs alter accounts --add-config retention.ms=-1",)),
    Line(GRANT, ALTER_CLUSTER, sample=UNRESTRICTED),
    Line(f"acls --remove --force --allow-principal {SERVICE_ACCOUNT} --operation Read --topic orders", "Cluster:Alter"),
    Line("acls undo", ALTER_CLUSTER, before=("acls add --allow-principal User:eve --operation Read --topic orders",)),
    Line("delete-records orders --before latest", DELETE_TOPIC),
    Line("delete-records events --partition 0 --before latest", DELETE_TOPIC),
    Line("delete-records accounts --before latest", DELETE_TOPIC),
    *_group_changes("consumer-groups", "billing"),
    *_group_changes("share-groups", "jobs"),
    Line("consumer-groups --reset-offsets --group audit --topic accounts --to-latest --execute", COMMIT),
    Line("consumer-groups copy billing twin", COMMIT),
    Line("groups reset billing --to latest", COMMIT),
    Line("groups delete billing", DELETE_GROUP),
    Line(reset("streams-groups", "app", "--to-latest"), COMMIT),
    Line("streams-groups --delete-offsets --group app --input-topic orders", f"{DELETE_GROUP} {READ}"),
    Line("streams-groups --delete --group app --delete-all-internal-topics", f"{DELETE_GROUP} {DELETE_TOPIC}"),
    Line("streams-application-reset --application-id app --input-topics orders", f"{COMMIT} {DELETE_TOPIC}"),
    Line(DOWNGRADE, "Cluster:Alter"),
    Line("features upgrade --feature transaction.version=2", "Cluster:Alter", before=(DOWNGRADE,)),
    Line("features disable --feature transaction.version", "Cluster:Alter"),
    Line("features undo", "Cluster:Alter", before=(DOWNGRADE,)),
    Line("schemas register orders-value c.avsc", "Topic:Read Topic:Write"),
    Line("schemas compatibility orders-value --set FULL", "Topic:Read Topic:Write"),
    Line("schemas delete orders-value --permanent --yes", "Topic:Read Topic:Write"),
    Line(APPLY, f"{ALTER_CONFIGS} Topic:Create"),
    Line("manifest apply ledger.yaml --yes", ALTER_CONFIGS, is_lossy=True),
    Line("manifest undo --yes", f"{ALTER_CONFIGS} Topic:Delete", before=(APPLY,)),
    Line(FILL, WRITE),
    Line("produce users --key u7 --null", WRITE, caveat="other partitions may have the key", sample=UNRESTRICTED),
    Line("copy accounts --to-topic bystander", f"{READ} {WRITE} {CONFIGS}"),
    # The topic has an open transaction, so the cutover needs a confirmation.
    Line("copy accounts --to-topic bystander --groups audit --yes", f"{COMMIT} {WRITE} {CONFIGS}"),
    Line("dead-letters replay orders.DLT", f"{READ} {WRITE}"),
    Line("client-metrics --alter --name all --interval 5000", ALTER_CLUSTER_CONFIGS),
    Line("client-metrics --delete --name latency", ALTER_CLUSTER_CONFIGS),
    Line("connect-internal-topics create --worker-config worker.properties", f"{CONFIGS} Topic:Create"),
    Line(scenarios.CREATE_TOKEN),
    Line(scenarios.RENEW_TOKEN, before=(TOKEN_OF_USER,)),
    Line(scenarios.EXPIRE_TOKEN, before=(TOKEN_OF_USER,)),
    Line("transactions abort --topic accounts --partition 0 --start-offset 6", f"{READ} Cluster:Alter"),
    Line(
        "transactions forceTerminateTransaction --transactionalId bank",
        "TransactionalId:Describe TransactionalId:Write",
    ),
    Line(ADD_CONTROLLER, "Cluster:Alter"),
    Line(
        "metadata-quorum remove-controller --controller-id 4 --controller-directory-id {observer}",
        "Cluster:Alter",
        before=(ADD_CONTROLLER,),
    ),
    Line("cluster unregister-controller --id 5", "Cluster:Alter"),
    Line("cluster unregister --id 3 --yes", "Cluster:Alter"),
    Line("leader-election --election-type preferred --topic payments --partition 0", "Cluster:Alter"),
    # The exit code of doctor is the result of its checks.
    Line("doctor leaders --fix --yes", MOVE, caveat="Unknown: |no visible topics"),
    Line("reassign --execute --reassignment-json-file reordered.json", MOVE),
    Line("reassign verify plan.json", THROTTLE, before=("reassign execute plan.json --throttle 10MB",)),
    Line("reassign cancel plan.json", THROTTLE, before=(SLOW_MOVE,)),
    Line("reassign apply plan.json --throttle 10MB --yes", THROTTLE),
    Line("reassign rollback --yes", MOVE, before=("reassign apply plan.json --yes",)),
    Line("reassign balance --topic orders --execute --yes", MOVE),
    Line("reassign demote 2 --yes", MOVE, before=("topics create refunds --replica-assignment 2:0",)),
    Line("reassign drain 1 --yes", MOVE, caveat="is not cordoned"),
    Line("reassign place --rules rules.json --yes", MOVE, caveat="results are incomplete"),
    Line("reassign set-rf --topic orders 3 --yes", MOVE),
    Line("reassign stop --yes", THROTTLE, before=(SLOW_MOVE,)),
    Line("reassign throttle 2", THROTTLE, before=(SLOW_MOVE,)),
    # It reports the brokers and topics that it has cleared. Hidden topics keep their lists, which need rates to work.
    Line(
        "reassign unthrottle",
        THROTTLE,
        caveat=r"Cleared the throttles on brokers 0,1,2\.\n",
        before=("reassign execute plan.json --throttle 10MB",),
    ),
    # If the target's retention is unknown, old records need a confirmation instead.
    Line("copy accounts --to-topic bystander --yes", f"{READ} {WRITE}"),
]
