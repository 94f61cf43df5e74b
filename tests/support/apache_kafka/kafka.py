"""Apache Kafka itself, for comparison: its jars from Maven, its broker as a process, its tools by their names.

The jars are cached in .cache/ of this checkout (or in $XDG_CACHE_HOME); the first use downloads about 90 of them. This
needs `java` (25) and `mvn` on the PATH; otherwise it raises Unavailable, which says what is missing.
"""

import functools
import os
import shutil
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from kcli.system import locks
from tests.support import ROOT
from tests.support.servers.nodes import CLUSTER_ID, Node

VERSION = "4.4.0"
PREVIOUS_VERSION = "4.3.1"
LOG4J = "org.apache.logging.log4j:log4j-slf4j-impl:2.25.4"  # prints the tools' log lines as Kafka's distribution does
RELOAD4J = "org.slf4j:slf4j-reload4j:1.7.36"  # the same before Kafka 4, which uses the API of Log4j 1
STREAMS = f"org.apache.kafka:kafka-streams:{VERSION}"  # brings RocksDB, which is large: only applications need it
SPRING = "org.springframework.kafka:spring-kafka:3.3.8"
# A JVM that runs for seconds would spend half of its time in the optimizing compiler.
SHORT_RUN = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
TOOLS = {
    "acls": "org.apache.kafka.tools.AclCommand",
    "broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
    "client-metrics": "org.apache.kafka.tools.ClientMetricsCommand",
    "cluster": "org.apache.kafka.tools.ClusterTool",
    "configs": "org.apache.kafka.tools.ConfigCommand",
    "connect-internal-topics": "org.apache.kafka.tools.ConnectInternalTopics",
    "console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
    "console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
    "consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "consumer-perf-test": "org.apache.kafka.tools.ConsumerPerformance",
    "delegation-tokens": "org.apache.kafka.tools.DelegationTokenCommand",
    "delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
    "dump-log": "org.apache.kafka.tools.DumpLogSegments",
    "e2e-latency": "org.apache.kafka.tools.EndToEndLatency",
    "features": "org.apache.kafka.tools.FeatureCommand",
    "get-offsets": "org.apache.kafka.tools.GetOffsetShell",
    "groups": "org.apache.kafka.tools.GroupsCommand",
    "leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
    "log-dirs": "org.apache.kafka.tools.LogDirsCommand",
    "metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
    "metadata-shell": "org.apache.kafka.shell.MetadataShell",
    "producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
    "reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "replica-verification": "org.apache.kafka.tools.ReplicaVerificationTool",
    "share-consumer-perf-test": "org.apache.kafka.tools.ShareConsumerPerformance",
    "share-groups": "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
    "storage": "kafka.tools.StorageTool",
    "streams-application-reset": "org.apache.kafka.tools.StreamsResetter",
    "streams-groups": "org.apache.kafka.tools.streams.StreamsGroupCommand",
    "topics": "org.apache.kafka.tools.TopicCommand",
    "transactions": "org.apache.kafka.tools.TransactionsCommand",
    "verifiable-consumer": "org.apache.kafka.tools.VerifiableConsumer",
    "verifiable-producer": "org.apache.kafka.tools.VerifiableProducer",
    "verifiable-share-consumer": "org.apache.kafka.tools.VerifiableShareConsumer",
}
LOGGING = """<Configuration status="off">
  <Appenders><Console name="out" target="{target}"><PatternLayout pattern="[%d] %p %m (%c)%n"/></Console></Appenders>
  <Loggers><Root level="{level}"><AppenderRef ref="out"/></Root></Loggers>
</Configuration>
"""
LOGGING_BEFORE_4 = """log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=[%d] %p %m (%c)%n
"""


class Unavailable(Exception):
    """Apache Kafka cannot be run here; the message says why."""


def cache() -> Path:
    """The directory for downloads of the tests."""
    return Path(os.environ["XDG_CACHE_HOME"]) / "kcli" if os.environ.get("XDG_CACHE_HOME") else ROOT / ".cache"


@functools.cache
def libs(version: str = VERSION) -> Path:
    """The directory of a release's jars, fetched at the first call. Raises Unavailable."""
    names = ("kafka_2.13", "kafka-tools", "kafka-shell")
    coordinates = [
        *(f"org.apache.kafka:{name}:{version}" for name in names),
        RELOAD4J if _is_before_4(version) else LOG4J,
    ]
    logging_configs = {
        "tools.xml": LOGGING.format(target="SYSTEM_ERR", level="WARN"),
        "broker.xml": LOGGING.format(target="SYSTEM_OUT", level="INFO"),
        "broker.properties": LOGGING_BEFORE_4,
    }
    return _cached_libs(f"kafka-{version}", coordinates, logging_configs)


def _is_before_4(version: str) -> bool:
    return int(version.partition(".")[0]) < 4


def server_logging(version: str = VERSION) -> str:
    """The JVM option that makes a server of this release log to its standard output."""
    if _is_before_4(version):
        return f"-Dlog4j.configuration={(libs(version).parent / 'broker.properties').as_uri()}"
    return f"-Dlog4j2.configurationFile={libs(version).parent}/broker.xml"


def clients_jar(version: str = VERSION) -> Path:
    """The jar that has Kafka's clients and message schemas. Raises Unavailable."""
    return libs(version) / f"kafka-clients-{version}.jar"


@functools.cache
def streams_libs() -> Path:
    """The directory of the jars of Kafka Streams, fetched at the first call. Raises Unavailable."""
    return _cached_libs(f"kafka-streams-{VERSION}", [STREAMS], {})


@functools.cache
def spring_libs() -> Path:
    """The directory of the jars of Spring for Apache Kafka, fetched at the first call. Raises Unavailable."""
    return _cached_libs("spring-kafka", [SPRING], {})


def _cached_libs(name: str, coordinates: Sequence[str], config_files: Mapping[str, str]) -> Path:
    """Return the directory of these jars, which the first caller fetches while the others wait. Raises Unavailable."""
    directory = cache() / name
    directory.mkdir(parents=True, exist_ok=True)
    complete, listing = directory / "complete", "\n".join(coordinates)
    # Maven fails if another run copies the same jar. All runs share its local repository, and so they share one lock.
    with locks.open_directory(str(cache())) as descriptor:
        locks.lock(descriptor)
        if not complete.exists() or complete.read_text() != listing:
            _fetch(directory / "libs", *coordinates)
            for file_name, text in config_files.items():
                (directory / file_name).write_text(text)
            complete.write_text(listing)
    return directory / "libs"


def _fetch(directory: Path, *coordinates: str) -> None:
    maven = shutil.which("mvn")
    if not maven:
        raise Unavailable(f"Apache Kafka {VERSION} is fetched with Maven, and there is no `mvn` on the PATH")
    dependencies = "".join(map(_dependency, coordinates))
    with tempfile.TemporaryDirectory() as work:
        pom = Path(work) / "pom.xml"
        pom.write_text(
            '<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>'
            "<groupId>kcli.tests</groupId><artifactId>kafka</artifactId><version>1</version>"
            f"<dependencies>{dependencies}</dependencies></project>"
        )
        goal = ["dependency:copy-dependencies", "-DincludeScope=runtime", f"-DoutputDirectory={directory}"]
        result = subprocess.run([maven, "-q", "-B", "-f", str(pom), *goal], capture_output=True, text=True, check=False)
    if result.returncode:
        raise Unavailable(f"Maven could not fetch Apache Kafka {VERSION}:\n{(result.stdout + result.stderr)[-2000:]}")


def _dependency(coordinate: str) -> str:
    tags = zip(("groupId", "artifactId", "version"), coordinate.split(":"), strict=True)
    return f"<dependency>{''.join(f'<{tag}>{text}</{tag}>' for tag, text in tags)}</dependency>"


def java(name: str, *options: str, also: Sequence[Path] = (), version: str = VERSION) -> list[str]:
    """Return the command that runs a Java class or source file; `also` extends the class path. Raises Unavailable."""
    home = os.environ.get("JAVA_HOME")
    program = str(Path(home) / "bin" / "java") if home else shutil.which("java")
    if not program:
        raise Unavailable("The tests run Apache Kafka on Java 25, and there is no `java` on the PATH")
    # Without these, Java 25 adds warnings about Kafka's libraries to the output of the tools.
    allowed = ("--enable-native-access=ALL-UNNAMED", "-Dsun.misc.unsafe.memory.access=allow")
    return [program, *allowed, *options, "-cp", os.pathsep.join([*map(str, also), f"{libs(version)}/*"]), name]


def tool_command(name: str, *args: str, version: str = VERSION) -> list[str]:
    options = (f"-Dlog4j2.configurationFile={libs().parent}/tools.xml", "-Dorg.jline.terminal.dumb=true")
    return [*java(TOOLS[name], *SHORT_RUN, *options, version=version), *args]


def tool(
    name: str, *args: str, stdin: bytes = b"", cwd: Path | None = None, seconds: float = 120
) -> subprocess.CompletedProcess[bytes]:
    """Run `kafka-NAME.sh ARGS`. Raises Unavailable, subprocess.TimeoutExpired."""
    return subprocess.run(
        tool_command(name, *args), input=stdin, cwd=cwd, capture_output=True, timeout=seconds, check=False
    )


class KafkaBroker(Node):
    version = VERSION

    def start_command(self) -> list[str]:
        logging = server_logging(self.version)
        return [*java("kafka.Kafka", "-Xmx512m", "-Xms512m", logging, version=self.version), str(self.config)]

    def format_command(self) -> list[str]:
        return tool_command("storage", "format", "-t", CLUSTER_ID, "-c", str(self.config), version=self.version)


class PreviousKafkaBroker(KafkaBroker):
    """A broker of the previous Apache Kafka release, for upgrade tests."""

    version = PREVIOUS_VERSION
