"""A Kafka Streams application on our broker and on Apache Kafka's: it counts words, and must count each of them once.

During the run the application is restarted and the broker is killed. The application is in clients/streams: two
threads, a repartition topic, a store with a changelog, and exactly-once processing.
"""

import shutil
import signal
import subprocess
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.conformance.campaign.checks import Bench
from tests.conformance.campaign.programs import SOURCES, built, program
from tests.support.apache_kafka import kafka
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, librdkafka_admin, produce

APPLICATION, PARTITIONS = "word-count", 3
LINES = 2_000  # of each part
COUNT_S, END_S = 180, 90
SIGTERM_EXIT = 143
OWN_TOPICS = {f"{APPLICATION}-totals-changelog": PARTITIONS, f"{APPLICATION}-words-repartition": PARTITIONS}


def count_words(protocol: str) -> Callable[[Bench], str]:
    """Return a check that runs the word count on both brokers, with `protocol` as its group.protocol."""

    def check(bench: Bench) -> str:
        directory = _classes()
        words = sum(_live(kind(bench.directory / f"{protocol}-{kind.__name__}"), protocol, directory) for kind in KINDS)
        return f"{words} words on both brokers, through a restart of the application and a kill of the broker"

    return check


def move(bench: Bench) -> str:
    """Move a data directory from Apache Kafka to our server and back, each time just after killing the application."""
    written, data = Counter[bytes](), None
    for part, kind in enumerate((kafka.KafkaBroker, Broker, kafka.KafkaBroker)):
        node = kind(bench.directory / f"streams-{part}")
        if data is None:
            node.format()
        else:
            shutil.copytree(data, node.data)
        node.start()
        try:
            if data is None:
                _make_topics(node)
            written += _write(node, part)
            with _application(node, "streams", _classes(), killed=True):
                _counted(node, written)
        finally:
            node.stop()
        data = node.data
    return f"{written.total()} words, each counted once"


def _classes() -> Path:
    """Compile the application, and return the directory of its classes."""
    directory = kafka.cache() / "clients" / "streams"
    directory.mkdir(parents=True, exist_ok=True)
    source = SOURCES / "streams" / "WordCount.java"
    built(program("javac"), "-cp", f"{kafka.streams_libs()}/*", "-d", str(directory), str(source), directory=directory)
    return directory


KINDS: tuple[type[Node], ...] = (Broker, kafka.KafkaBroker)


def _live(node: Node, protocol: str, classes: Path) -> int:
    """Run the application on one broker; return how many words it counted."""
    written = Counter[bytes]()
    with node:
        _make_topics(node)
        written += _write(node, 0)
        with _application(node, protocol, classes):
            _counted(node, written)
        first = written.total()
        written += _write(node, 1)
        with _application(node, protocol, classes):
            until(lambda: _counts(node).total() > first, COUNT_S, "some of the second part")
            node.kill()
            node.start()
            written += _write(node, 2)
            _counted(node, written)
        topics = librdkafka_admin(node.bootstrap).list_topics(timeout=END_S).topics
        own = {name: len(topic.partitions) for name, topic in topics.items() if name.startswith(APPLICATION)}
        assert own == OWN_TOPICS, own
    return written.total()


def _make_topics(node: Node) -> None:
    create_topic(node.bootstrap, "lines", partitions=PARTITIONS)
    create_topic(node.bootstrap, "counts")


@contextmanager
def _application(node: Node, protocol: str, classes: Path, *, killed: bool = False) -> Iterator[None]:
    """Run the application during the block; then stop it cleanly with SIGTERM, or with SIGKILL if `killed`."""
    log = node.directory / "application.log"
    logging = f"-Dlog4j2.configurationFile={kafka.libs().parent}/tools.xml"
    options = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", logging)
    start = kafka.java("WordCount", *options, also=[classes, kafka.streams_libs() / "*"])
    state = str(node.directory / "state")
    with log.open("ab") as out:
        running = subprocess.Popen(
            [*start, node.bootstrap, protocol, APPLICATION, state], stdin=subprocess.DEVNULL, stdout=out, stderr=out
        )
    try:
        yield
        (running.kill if killed else running.terminate)()
        code = running.wait(END_S)
        assert code == (-signal.SIGKILL if killed else SIGTERM_EXIT), f"the application ended with {code}"
    except (AssertionError, TimeoutError) as e:
        e.add_note(_tail(log))
        raise
    finally:
        running.kill()
        running.wait()
    # Match only line starts: the clients also log "failed" for requests that they retry after the kill.
    failures = [line for line in log.read_text(errors="replace").splitlines() if line.startswith("failed ")]
    assert not failures, failures


def _tail(log: Path) -> str:
    return log.read_text(errors="replace")[-3000:]


def _write(node: Node, part: int) -> Counter[bytes]:
    """Write a part of the lines; returns the words in them."""
    lines = [b"part%d all%d n%d" % (part, number % 3, number % 17) for number in range(LINES)]
    for partition in range(PARTITIONS):
        sent = produce(node.bootstrap, "lines", lines[partition::PARTITIONS], partition=partition)
        assert sent.errors == {}, sent.errors
    return Counter(word for line in lines for word in line.split())


def _counts(node: Node) -> Counter[bytes]:
    """Return the latest count of each word, and check that counts only rise, which would reveal a restart from zero."""
    counts = Counter[bytes]()
    for record in consume(node.bootstrap, "counts"):
        assert record.key is not None
        assert record.value is not None
        count = int(record.value)
        assert count > counts[record.key], f"{record.key!r} is counted down from {counts[record.key]} to {count}"
        counts[record.key] = count
    return counts


def _counted(node: Node, written: Counter[bytes]) -> None:
    until(lambda: _counts(node).total() >= written.total(), COUNT_S, f"{written.total()} counted words")
    assert _counts(node) == written
