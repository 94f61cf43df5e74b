"""kcli dead-letters on the records of real frameworks: a Connect worker, Streams, Spring, and a share group.

Each framework fails on the one record of its topic. The record is replayed, fails again, and is then skipped because of
--max-attempts.
"""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.conformance.campaign.checks import Bench
from tests.conformance.campaign.programs import SOURCES, built, program
from tests.support.apache_kafka import kafka
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import free_port, until
from tests.support.workloads.clients import consume, create_topic, produce

WAIT_S = 240
SMALL_JVM = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
EXPECTED = {  # by topic: exception, stage, consumers
    "connect": ("org.apache.kafka.connect.errors.DataException", "VALUE_CONVERTER", ["sink"]),
    "streams": ("org.apache.kafka.common.errors.SerializationException", None, []),
    "spring": ("java.lang.IllegalStateException", None, ["spring"]),
    "share": ("Offset rejected by client.", None, ["share"]),
}


def of_frameworks(bench: Bench) -> str:
    node, directory = bench.ours, bench.directory / "dead-letters"
    directory.mkdir()

    def call(*words: str) -> dict:
        options = ("--bootstrap-server", node.bootstrap, "--output", "json")
        result = kcli(*words, *options, XDG_STATE_HOME=str(directory))
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)

    def dead_letter_group(topic: str, count: int) -> dict:
        until(lambda: len(consume(node.bootstrap, f"dlq.{topic}")) == count, WAIT_S, f"letter {count} of {topic}")
        (group,) = call("dead-letters", f"dlq.{topic}")["groups"]
        return group

    for topic in EXPECTED:
        create_topic(node.bootstrap, topic, partitions=2)
        create_topic(node.bootstrap, f"dlq.{topic}", errors_deadletterqueue_group_enable="true")
        produce(node.bootstrap, topic, [b"{broken"], partition=1, key=b"ann", headers=[("trace", b"7")])
    group_configs = "share.auto.offset.reset=earliest,errors.deadletterqueue.topic.name=dlq.share"
    call("configs", "--alter", "--group", "share", "--add-config", group_configs)
    with _running(_connect(node, directory), directory), _running(_others(node, directory), directory):
        for topic, expected in EXPECTED.items():
            group = dead_letter_group(topic, 1)
            assert (group["origin"], group["exception"], group["stage"], group["consumers"]) == (topic, *expected), (
                group
            )
            assert call("dead-letters", "replay", f"dlq.{topic}")["replayed"] == [{"origin": topic, "count": 1}]
            replayed = consume(node.bootstrap, topic, partition=1)[1]
            headers = (("trace", b"7"), ("kcli.replay.attempts", b"1"))
            assert (replayed.key, replayed.value, replayed.headers) == (b"ann", b"{broken", headers), replayed
            example = dead_letter_group(topic, 2)["example"]
            assert (example["originPartition"], example["originOffset"]) == (1, 1), example
            second = call("dead-letters", "replay", f"dlq.{topic}", "--max-attempts", "1")
            assert (second["replayedBefore"], [entry["reason"] for entry in second["left"]]) == (1, ["max-attempts"]), (
                second
            )
    return f"{len(EXPECTED)} kinds of letters were grouped, replayed, and left after their second failure"


def _connect(node: Node, directory: Path) -> list[str]:
    files = {
        "worker.properties": {
            "bootstrap.servers": node.bootstrap,
            "listeners": f"http://{HOST}:{free_port()}",
            "key.converter": "org.apache.kafka.connect.storage.StringConverter",
            "value.converter": "org.apache.kafka.connect.json.JsonConverter",
            "offset.storage.file.filename": "offsets",
            "plugin.discovery": "service_load",
        },
        "sink.properties": {
            "name": "sink",
            "connector.class": "Sink",
            "topics": "connect",
            "errors.tolerance": "all",
            "errors.deadletterqueue.topic.name": "dlq.connect",
            "errors.deadletterqueue.context.headers.enable": "true",
        },
    }
    for name, configs in files.items():
        (directory / name).write_text("".join(f"{key}={value}\n" for key, value in configs.items()))
    source, services = SOURCES / "dead_letters" / "Sink.java", directory / "META-INF" / "services"
    built(program("javac"), "-cp", f"{kafka.libs()}/*", "-d", str(directory), str(source), directory=directory)
    services.mkdir(parents=True)
    (services / "org.apache.kafka.connect.sink.SinkConnector").write_text("Sink\n")
    return [*kafka.java("org.apache.kafka.connect.cli.ConnectStandalone", *SMALL_JVM, also=[directory]), *files]


def _others(node: Node, directory: Path) -> list[str]:
    """Compile the Streams, Spring and share group application, and return its command line.

    Spring is last on the class path, so that the clients of Apache Kafka's release are used.
    """
    jars = [Path(f"{libs}/*") for libs in (kafka.streams_libs(), kafka.spring_libs())]
    source = SOURCES / "dead_letters" / "Failing.java"
    built(program("javac"), "-cp", ":".join(map(str, jars)), "-d", str(directory), str(source), directory=directory)
    return [*kafka.java("Failing", *SMALL_JVM, also=[directory, *jars]), node.bootstrap]


@contextmanager
def _running(command: list[str], directory: Path) -> Iterator[None]:
    log = directory / f"{Path(command[-1]).stem}.log"
    with log.open("w") as output, subprocess.Popen(command, cwd=directory, stdout=output, stderr=output) as process:
        try:
            yield
        except TimeoutError as error:
            raise AssertionError(f"{error}\n{log.read_text()[-2000:]}") from error
        finally:
            process.kill()
