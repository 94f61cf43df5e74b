"""Reads topics to the end with librdkafka or the Java consumer, in a separate process because the client may abort.

Both programs take an address, an isolation level and topics, and print `TOPIC WORD` for each record or error.
`python -m tests.campaigns.differential.consumers` is the program for librdkafka.
"""

import resource
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from time import monotonic

import confluent_kafka

from tests.support import ROOT
from tests.support.apache_kafka import kafka

ISOLATION_LEVELS = ("read_uncommitted", "read_committed")
PATIENCE_S = 20  # without any progress


def read_topics(client: str, bootstrap: str, topics: Sequence[str]) -> dict[str, str]:
    """Read the topics, and return for each one a line of results per isolation level."""
    if client == "java":
        command = kafka.java(str(Path(__file__).with_name("ReadTopics.java")), *kafka.SHORT_RUN)
    else:
        command = [sys.executable, "-m", __name__]
    words = {level: _run([*command, bootstrap, level], topics) for level in ISOLATION_LEVELS}
    return {topic: "\n".join(" ".join([f"{level}:", *words[level][topic]]) for level in words) for topic in topics}


def _run(command: list[str], topics: Sequence[str]) -> dict[str, list[str]]:
    """Run the reader, and return its output by topic. If it fails, bisect the topics to find the ones that cause it."""
    process = subprocess.run([*command, *topics], cwd=ROOT, capture_output=True, text=True, check=False)
    if process.returncode and len(topics) > 1:
        return _run(command, topics[::2]) | _run(command, topics[1::2])
    if process.returncode:
        return {topics[0]: [f"exit code {process.returncode}"]}
    words: dict[str, list[str]] = {topic: [] for topic in topics}
    for line in process.stdout.splitlines():
        topic, _, word = line.partition(" ")
        words[topic].append(word)
    return words


def main(bootstrap: str, isolation_level: str, *topics: str) -> None:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    consumer = confluent_kafka.Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "reader",
            "isolation.level": isolation_level,
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "check.crcs": True,
            "fetch.wait.max.ms": 50,
        }
    )
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING) for topic in topics])
    unfinished = set(topics)
    deadline = monotonic() + PATIENCE_S
    while unfinished and monotonic() < deadline:
        message = consumer.poll(1)
        if message is None or message.topic() not in unfinished:
            continue
        deadline = monotonic() + PATIENCE_S
        if message.error():
            unfinished.remove(message.topic())
            word = message.error().name()
        else:
            word = f"{message.offset()}:{(message.key() or b'_').decode()}{'-' * (message.value() is None)}"
        sys.stdout.write(f"{message.topic()} {word}\n")
    sys.stdout.writelines(f"{topic} stuck\n" for topic in unfinished)
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
