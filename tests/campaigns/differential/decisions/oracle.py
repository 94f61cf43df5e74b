"""A JVM that runs classes of Apache Kafka without a cluster.

It reads one command per line, and responds with lines of words, followed by a line with a full stop. Requests,
responses and records are in hexadecimal. Requests have the latest version of their API.
"""

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from kcli_protocol import api
from tests.support.apache_kafka import kafka
from tests.support.workloads.raw_client import KEYS

Lines = list[list[str]]


class Oracle:
    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process

    def run(self, *words: object) -> Lines:
        self._process.stdin.write(" ".join(map(str, words)) + "\n")
        self._process.stdin.flush()
        lines = []
        for line in self._process.stdout:
            if line == ".\n":
                return lines
            lines.append(line.split())
        raise EOFError(f"The JVM exited during the command {words[0]}.")

    def send(self, request: Any, *words: object) -> Lines:
        key, version = api_of(request)
        return self.run("request", key, version, api.encode_request(key, version, request).hex(), *words)


@contextmanager
def start_oracle(main_class: str) -> Iterator[Oracle]:
    """Compile and start a Java class of this directory. Raises kafka.Unavailable."""
    sources = [Path(__file__).with_name(f"{name}.java") for name in ("Lines", main_class.rpartition(".")[2])]
    with tempfile.TemporaryDirectory() as classes:
        compiler = kafka.java("com.sun.tools.javac.Main", *kafka.SHORT_RUN)
        subprocess.run([*compiler, "-proc:none", "-d", classes, *sources], check=True)
        command = kafka.java(main_class, *kafka.SHORT_RUN, "-Dlog4j2.level=OFF", also=[Path(classes)])
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            try:
                yield Oracle(process)
            finally:
                process.kill()


def api_of(request: Any) -> tuple[int, int]:
    """Return the key and the latest version of a request's API."""
    key = KEYS[type(request).__module__.rpartition(".")[2]]
    return key, api.served_versions(key)[1]
