"""Runs kafka-python's integration tests against both brokers: a test that passes on Apache Kafka must pass on ours.

The tests come with kafka-python's source distribution, which pip downloads into the cache directory. It lacks the code
that starts a broker, so the tests use a running broker at KAFKA_URI; KAFKA_VERSION sets the release whose protocol they
speak. Below 4.0 they also require a ZooKeeper, but use only its address.
"""

import os
import subprocess
import sys
from collections.abc import Callable
from importlib.metadata import version
from pathlib import Path
from xml.etree import ElementTree

from tests.conformance.campaign.checks import Bench, extract
from tests.support.apache_kafka import kafka
from tests.support.servers.nodes import Node

FETCH_S, RUN_S = 300, 900
SECURE = ("test_sasl_integration.py", "test_ssl_integration.py")
SERVICE = '''"""Stands for what starts brokers, which is not distributed."""


class ExternalService:
    def __init__(self, host, port):
        """A broker that somebody else starts and stops."""

    def stop(self):
        pass


class SpawnedService:
    pass
'''


def as_client_of(release: str) -> Callable[[Bench], str]:
    def check(bench: Bench) -> str:
        directory = _fetched()
        ours, theirs = (_run(directory, node, release) for node in bench.pair)
        passed = [name for name, result in theirs.items() if result == "passed"]
        assert passed, "no test passes on Apache Kafka"
        worse = [f"{name}: {ours.get(name, 'not run')}" for name in passed if ours.get(name) != "passed"]
        assert not worse, "passed on Apache Kafka, not here:\n" + "\n".join(worse)
        return f"{len(passed)} of {len(theirs)} pass on Apache Kafka, and here"

    return check


def _fetched() -> Path:
    """Download and unpack the source distribution of the installed kafka-python, and return its directory."""
    release = version("kafka-python")
    home = kafka.cache() / "clients"
    directory = home / f"kafka_python-{release}"
    if not (directory / "test" / "service.py").exists():
        options = ["--no-binary", "kafka-python", "--no-deps", f"kafka-python=={release}", "-d", str(home)]
        _pip("download", *options)
        extract(Path(f"{directory}.tar.gz"), home)
        (directory / "test" / "__init__.py").touch()  # otherwise Python's own `test` package is imported
        (directory / "test" / "service.py").write_text(SERVICE)
    return directory


def _pip(*args: str) -> None:
    command = [sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check", *args]
    result = subprocess.run(command, capture_output=True, text=True, timeout=FETCH_S, check=False)
    assert result.returncode == 0, f"pip {args[0]} failed:\n{result.stderr[-2000:]}"


def _run(directory: Path, node: Node, release: str) -> dict[str, str]:
    """Run the integration tests against `node`, and return "passed", "failed" or "skipped" for each test."""
    address = f"kafka://{node.bootstrap}"
    environment = {
        "KAFKA_VERSION": release,
        "KAFKA_URI": address,
        "ZOOKEEPER_URI": address,
        "KAFKA_ROOT": str(directory),
    }
    report = node.directory / f"kafka-python-{release}.xml"
    options = [f"--junitxml={report}", "test/integration", *(f"--ignore=test/integration/{name}" for name in SECURE)]
    subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *options],
        cwd=directory,
        env={**os.environ, **environment},
        capture_output=True,
        timeout=RUN_S,
        check=False,
    )
    results = {}
    for case in ElementTree.parse(report).iter("testcase"):
        ended = {child.tag for child in case} & {"failure", "error", "skipped"}
        result = "passed" if not ended else "skipped" if ended == {"skipped"} else "failed"
        results[f"{case.get('classname')}.{case.get('name')}"] = result
    return results
