"""kcli jmx prints the same output for a kcli node as Apache Kafka's JmxTool does for a Kafka node."""

import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.support.servers.broker import Broker, kcli
from tests.support.waiting import free_port

LEADERS = "kafka.server:type=ReplicaManager,name=LeaderCount"
STATE = "kafka.server:type=KafkaServer,name=BrokerState"
RunJmx = Callable[..., tuple[str, str, int]]


@pytest.fixture(scope="module")
def jmx(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunJmx]:
    """Run `kcli jmx` with a node; return its output with T for the time, its errors, and its exit code."""
    with Broker(tmp_path_factory.mktemp("node"), {"metrics.listener": f"localhost:{free_port()}"}) as node:

        def run(*options: str, bootstrap: str = node.bootstrap) -> tuple[str, str, int]:
            done = kcli("jmx", "--bootstrap-server", bootstrap, *options)
            return re.sub(r"\b[0-9]{13}\b", "T", done.stdout.decode()), done.stderr.decode(), done.returncode

        yield run


def test_one_time_prints_a_header_and_a_row(jmx: RunJmx) -> None:
    out = f'"time","{STATE}:Value","{LEADERS}:Value"\nT,3,0\n'
    assert jmx("--object-name", LEADERS, "--object-name", STATE, "--one-time", "true") == (out, "", 0)


@pytest.mark.parametrize(
    ("report_format", "expected"),
    [
        ("properties", f"time=T\n{LEADERS}:Value=0\n"),
        ("csv", f'time,"T"\n{LEADERS}:Value,"0"\n'),
        ("tsv", f"time\tT\n{LEADERS}:Value\t0\n"),
        ("xml", f'"time","{LEADERS}:Value"\nT,0\n'),
    ],
)
def test_every_output_format_matches_kafkas(jmx: RunJmx, report_format: str, expected: str) -> None:
    options = ("--object-name", LEADERS, "--reporting-interval", "-1", "--report-format", report_format)
    assert jmx(*options) == (expected, "", 0)


def test_a_pattern_matches_several_objects(jmx: RunJmx) -> None:
    out, _, _ = jmx("--object-name", "kafka.server:type=ReplicaManager,name=*IsrPartitionCount", "--one-time")
    names = [f"kafka.server:type=ReplicaManager,name={which}MinIsrPartitionCount:Value" for which in ("At", "Under")]
    assert out.splitlines()[0] == ",".join(f'"{name}"' for name in ("time", *names))


def test_missing_objects_are_reported(jmx: RunJmx) -> None:
    message = "No matched attributes for the queried objects [kafka.server:type=Nothing].\n"
    assert jmx("--object-name", "kafka.server:type=Nothing", "--one-time") == ("", message, 1)
    assert jmx("--object-name", LEADERS, "--attributes", "Nothing", "--one-time") == ("", "", 0)


def test_an_invalid_object_name_is_an_error(jmx: RunJmx) -> None:
    _, err, code = jmx("--object-name", "not a name", "--one-time")
    assert (err.splitlines()[0], code) == ("Key properties cannot be empty", 1)


def test_jmx_url_without_http_explains_that_only_java_can_read_it(tmp_path: Path) -> None:
    with Broker(tmp_path) as broker:
        done = kcli("jmx", "--jmx-url", f"service:jmx:rmi:///jndi/rmi://{broker.bootstrap}/jmxrmi", "--one-time")
    assert done.returncode == 1
    assert b"only Java programs can read" in done.stderr


def test_wait_prints_the_objects_once_all_of_them_exist(jmx: RunJmx) -> None:
    out = f'"time","{STATE}:Value","{LEADERS}:Value"\nT,3,0\n'
    assert jmx("--object-name", LEADERS, "--object-name", STATE, "--one-time", "--wait") == (out, "", 0)
