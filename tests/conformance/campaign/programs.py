"""Clients in other languages: every step that passes on Apache Kafka's broker passes on ours.

The programs are in tests/conformance/clients, one directory each. They take an address, and print "ok STEP" for each
step until one fails: codecs, group rebalances, committed offsets, transactions. They are built under the cache
directory, with dependencies from their own package managers.
"""

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from tests.conformance.campaign.checks import Bench, Skipped
from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.servers.nodes import Node

SOURCES = ROOT / "tests/conformance/clients"
BUILD_S, WALK_S = 900, 600


def walk(name: str) -> Callable[[Bench], str]:
    """Return a check that runs the client `name`: a directory of tests/conformance/clients, and a key of BUILDS."""

    def check(bench: Bench) -> str:
        directory = kafka.cache() / "clients" / name
        directory.mkdir(parents=True, exist_ok=True)
        command = BUILDS[name](SOURCES / name, directory)
        ours, theirs = (_steps(command, node) for node in bench.pair)
        missing = [step for step in theirs[0] if step not in ours[0]]
        assert not missing, f"{', '.join(missing)}: passed on Apache Kafka, not here\n{ours[1][-3000:]}"
        assert theirs[0], f"no step passes on Apache Kafka:\n{theirs[1][-3000:]}"
        return f"{len(ours[0])} steps here, {len(theirs[0])} on Apache Kafka"

    return check


def _steps(command: list[str], node: Node) -> tuple[list[str], str]:
    """Run a client program, and return the steps that passed and its standard error."""
    result = subprocess.run([*command, node.bootstrap], capture_output=True, text=True, timeout=WALK_S, check=False)
    steps = [line.removeprefix("ok ") for line in result.stdout.splitlines() if line.startswith("ok ")]
    return steps, result.stderr


def program(name: str) -> str:
    path = shutil.which(name)
    if not path:
        raise Skipped(f"there is no `{name}` on the PATH")
    return path


def built(*command: str, directory: Path) -> None:
    result = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=BUILD_S, check=False)
    assert result.returncode == 0, f"{' '.join(command[:3])} failed:\n{(result.stdout + result.stderr)[-3000:]}"


def _java(source: Path, directory: Path) -> list[str]:
    built(
        program("javac"), "-cp", f"{kafka.libs()}/*", "-d", str(directory), str(source / "Walk.java"), directory=source
    )
    logging = f"-Dlog4j2.configurationFile={kafka.libs().parent}/tools.xml"
    return kafka.java("Walk", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", logging, also=[directory])


def _go(source: Path, directory: Path) -> list[str]:
    built(program("go"), "build", "-o", str(directory / "walk"), ".", directory=source)
    return [str(directory / "walk")]


def _node(source: Path, directory: Path) -> list[str]:
    for file in source.iterdir():
        shutil.copy(file, directory)
    built(program("npm"), "install", "--no-package-lock", "--no-audit", "--no-fund", directory=directory)
    return [program("node"), str(directory / "walk.js")]


BUILDS: dict[str, Callable[[Path, Path], list[str]]] = {
    "java": _java,
    "franz_go": _go,
    "sarama": _go,
    "kafkajs": _node,
}
