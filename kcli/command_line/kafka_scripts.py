"""Kafka's bin directory: the scripts of all releases since 0.10, and the classes that they start.

    command_of_class(["kafka.tools.GetOffsetShell", "--topic", "a"])    # ["get-offsets", "--topic", "a"]

`UNSUPPORTED` has the scripts without a command in kcli: the reason, and what to use instead.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import dropwhile

from kcli.command_line import confluent_scripts
from kcli.command_line.conventions import Hint
from kcli.errors import UsageError
from kcli.printing import script_output
from kcli.system.scripts import script_name
from kcli.system.support import local_cluster_advice

# The commands that do what a script of Kafka 4.4.0 does. Not `jmx`, which supports only kcli's nodes.
TOOLS = (
    "acls", "broker-api-versions", "client-metrics", "cluster", "configs", "connect-internal-topics",
    "console-consumer", "console-producer", "console-share-consumer", "consumer-groups", "consumer-perf-test",
    "delegation-tokens", "delete-records", "dump-log", "e2e-latency", "features", "get-offsets", "groups",
    "leader-election", "log-dirs", "metadata-quorum", "metadata-shell", "producer-perf-test", "reassign-partitions",
    "replica-verification", "server-start", "server-stop", "share-consumer-perf-test", "share-groups", "storage",
    "streams-application-reset", "streams-groups", "topics", "transactions", "verifiable-consumer",
    "verifiable-producer", "verifiable-share-consumer",
)  # fmt: skip
# The names of their scripts, without .sh.
SCRIPTS = tuple(tool if tool.startswith("connect-") else f"kafka-{tool}" for tool in TOOLS)
# All scripts in the bin directory of Kafka 4.4.0.
FILES = tuple(
    sorted(
        [
            *(f"{script}.sh" for script in (*SCRIPTS, "kafka-jmx", "kafka-run-class", "trogdor")),
            *(f"connect-{tool}.sh" for tool in ("distributed", "mirror-maker", "plugin-path", "standalone")),
        ]
    )
)

_CONNECT = "Use Apache Kafka's script." + local_cluster_advice(
    " It also works with clusters started by kcli cluster up."
)
_NO_ZOOKEEPER = "Kafka 4.0 removed ZooKeeper"
_KRAFT = "KRaft clusters do not need it."
# Scripts without a command of the same name: the reason, and what to use instead.
UNSUPPORTED: dict[str, tuple[str, str | Hint]] = {
    "connect-distributed": ("connect-distributed.sh runs Java connectors and needs a JVM", _CONNECT),
    "connect-mirror-maker": ("connect-mirror-maker.sh runs Java connectors and needs a JVM", _CONNECT),
    "connect-plugin-path": ("connect-plugin-path.sh inspects Java plugins and needs a JVM", _CONNECT),
    "connect-standalone": ("connect-standalone.sh runs Java connectors and needs a JVM", _CONNECT),
    "consumer-offset-checker": (
        "kafka-consumer-offset-checker.sh was removed in Kafka 1.0",
        Hint("Run: {}", "groups describe GROUP"),
    ),
    "mirror-maker": (
        "kafka-mirror-maker.sh was removed in Kafka 4.0",
        "Use Apache Kafka's connect-mirror-maker.sh, which needs a JVM.",
    ),
    "preferred-replica-election": (
        "kafka-preferred-replica-election.sh was removed in Kafka 3.0",
        "Write 'leader-election preferred' instead.",
    ),
    "replay-log-producer": (
        "kafka-replay-log-producer.sh was removed in Kafka 2.0",
        "To copy records to another topic, see kcli copy --help.",
    ),
    "simple-consumer-shell": (
        "kafka-simple-consumer-shell.sh was removed in Kafka 2.0",
        Hint("Run: {}", "consume TOPIC -p N -o earliest"),
    ),
    "trogdor": (
        "trogdor.sh runs Java agents and workloads and needs a JVM",
        local_cluster_advice(
            "Use kcli perf for benchmarks, and kcli cluster kill, pause and partition to inject faults.",
            "Use kcli perf for benchmarks.",
        ),
    ),
    "zookeeper-security-migration": (_NO_ZOOKEEPER, "Use kcli acls to manage permissions."),
    "zookeeper-server-start": (_NO_ZOOKEEPER, _KRAFT + local_cluster_advice(" To start one: kcli cluster up")),
    "zookeeper-server-stop": (_NO_ZOOKEEPER, _KRAFT + local_cluster_advice(" To stop one: kcli cluster down")),
    "zookeeper-shell": (_NO_ZOOKEEPER, "Use kcli metadata-shell to browse the KRaft metadata."),
}

# The classes that kafka-run-class.sh starts, without their packages, which have changed for most of them.
CLASSES = {
    "AclCommand": "acls",
    "BrokerApiVersionsCommand": "broker-api-versions",
    "ClientMetricsCommand": "client-metrics",
    "ClusterTool": "cluster",
    "ConfigCommand": "configs",
    "ConnectDistributed": "connect-distributed",
    "ConnectInternalTopics": "connect-internal-topics",
    "ConnectPluginPath": "connect-plugin-path",
    "ConnectStandalone": "connect-standalone",
    "ConsoleConsumer": "console-consumer",
    "ConsoleProducer": "console-producer",
    "ConsoleShareConsumer": "console-share-consumer",
    "ConsumerGroupCommand": "consumer-groups",
    "ConsumerOffsetChecker": "consumer-offset-checker",
    "ConsumerPerformance": "consumer-perf-test",
    "DelegationTokenCommand": "delegation-tokens",
    "DeleteRecordsCommand": "delete-records",
    "DumpLogSegments": "dump-log",
    "EndToEndLatency": "e2e-latency",
    "FeatureCommand": "features",
    "GetOffsetShell": "get-offsets",
    "GroupsCommand": "groups",
    "JmxTool": "jmx",
    "Kafka": "server-start",
    "KafkaDockerWrapper": "docker-wrapper",
    "LeaderElectionCommand": "leader-election",
    "LogDirsCommand": "log-dirs",
    "MetadataQuorumCommand": "metadata-quorum",
    "MetadataShell": "metadata-shell",
    "MirrorMaker": "mirror-maker",
    "PreferredReplicaLeaderElectionCommand": "preferred-replica-election",
    "ProducerPerformance": "producer-perf-test",
    "QuorumPeerMain": "zookeeper-server-start",
    "ReassignPartitionsCommand": "reassign-partitions",
    "ReplayLogProducer": "replay-log-producer",
    "ReplicaVerificationTool": "replica-verification",
    "ShareConsumerPerformance": "share-consumer-perf-test",
    "ShareGroupCommand": "share-groups",
    "SimpleConsumerShell": "simple-consumer-shell",
    "StorageTool": "storage",
    "StreamsGroupCommand": "streams-groups",
    "StreamsResetter": "streams-application-reset",
    "TopicCommand": "topics",
    "TransactionsCommand": "transactions",
    "VerifiableConsumer": "verifiable-consumer",
    "VerifiableProducer": "verifiable-producer",
    "VerifiableShareConsumer": "verifiable-share-consumer",
    "ZkSecurityMigrator": "zookeeper-security-migration",
    "ZooKeeperMain": "zookeeper-shell",
    "ZooKeeperMainWithTlsSupportForKafka": "zookeeper-shell",
}
_CONNECT_CLASSES = {"org.apache.kafka.connect.mirror.MirrorMaker": "connect-mirror-maker"}
# A shell has removed the backslashes of the path before the name.
_WINDOWS = r"((?:kafka-|connect-|zookeeper-)[a-z0-9-]+)\.bat$"

# The command line of this call from the name of the script on; empty if it has kcli's own name.
_script_line: Sequence[str] = ()


def is_script_call() -> bool:
    """Whether this call runs under the name of one of Kafka's scripts, such as kafka-topics.sh or kafka-topics."""
    return bool(_script_line)


@contextmanager
def running(args: Sequence[str]) -> Iterator[None]:
    """Within this block, `is_script_call` and `current_command` refer to this command line."""
    global _script_line
    outer_line = _script_line
    line = [*dropwhile(lambda word: word.startswith("-"), args)]
    name = script_name(line[0]) if line else ""
    _script_line = line if name.startswith("kafka-") or name.endswith(".sh") else ()
    try:
        with script_output(bool(_script_line)):
            yield
    finally:
        _script_line = outer_line


def current_command() -> list[str]:
    """Return the kcli command and arguments that correspond to the Kafka script being run."""
    name = command_name(_script_line[0])
    args = _script_line[1:]
    if name == "run-class":
        with suppress(UsageError):
            return command_of_class(args)
    return [confluent_scripts.COMMANDS.get(name, (name,))[0], *args]


def command_name(typed: str) -> str:
    """Return the name of a command, which may be typed as Kafka's script.

    The script may be typed with or without its directory, as in bin/kafka-topics.sh.
    """
    return script_name(typed).removeprefix("kafka-").removesuffix(".sh")


def command_of_class(words: Sequence[str]) -> list[str]:
    """Translate the arguments of kafka-run-class.sh into a kcli command line.

    Raises UsageError if there is no equivalent.
    """
    rest = list(words)
    daemon = list[str]()
    while rest and rest[0] in ("-daemon", "-name", "-loggc"):
        option = rest.pop(0)
        if option == "-daemon":
            daemon = [option]
        elif option == "-name":
            # This option names the JVM's log file.
            del rest[:1]
    if not rest or rest[0] in ("-h", "--help"):
        usage = "USAGE: kcli run-class [-daemon] [-name servicename] [-loggc] classname [opts]"
        raise UsageError(usage, "Each tool is also a kcli command: see kcli --help")
    class_name, *rest = rest
    command = _CONNECT_CLASSES.get(class_name) or CLASSES.get(class_name.rpartition(".")[2])
    if command is None:
        raise UsageError(
            f"kcli cannot run Java classes, and has no command for {class_name}",
            "Use Apache Kafka's kafka-run-class.sh.",
        )
    return [command, *daemon, *rest]


def explain_unsupported_script(typed: str, name: str) -> tuple[str, str | Hint] | None:
    """Return a message and advice if `typed` is a script of Kafka for which kcli has no command.

    name  the script's name without `kafka-` and `.sh`
    """
    windows = re.search(_WINDOWS, script_name(typed))
    if windows:
        name = windows[1].removeprefix("kafka-")
    if name in UNSUPPORTED:
        return UNSUPPORTED[name]
    if not windows:
        return None
    return f"{windows[0]} is a script for Windows", f"Write '{name}' instead." if name in TOOLS else "See kcli --help."
