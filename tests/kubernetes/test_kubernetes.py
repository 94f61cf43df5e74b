"""`make smoke` runs the test of the guide, and `make kubernetes` all."""

import json
import os
import shlex
import signal
import subprocess
import sys
import urllib.parse
import urllib.request
from contextlib import closing, contextmanager
from itertools import count
from pathlib import Path

import pytest

from kcli.client.connection.kubectl import LOGIN_TIME_FILE
from kcli.monitor.sql_query import TIME_LIMIT_S
from tests.kubernetes.control_plane import PLUGIN_CONTEXT, resource
from tests.kubernetes.programs import BIN
from tests.kubernetes.strimzi import BOOTSTRAP, HEADLESS, guide_blocks
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal
from tests.support.servers import broker as brokers
from tests.support.waiting import SLOW_STEP_S, free_port, until

pytestmark = pytest.mark.timeout(900)  # the first test installs and starts everything

WAIT_S = 240
PROXY = "--proxy kubernetes://dev/kafka"
PLUGIN = f"--proxy kubernetes://{PLUGIN_CONTEXT}/kafka"
KEYED = "--reader-property parse.key=true"
NUMBERS = count()


@pytest.fixture(autouse=True)
def user(kafka, tmp_path, monkeypatch):
    """A new user, with the guide's client properties."""
    monkeypatch.chdir(tmp_path)
    for name in ("HOME", "XDG_CONFIG_HOME", "XDG_STATE_HOME"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.setenv("KUBECONFIG", str(kafka.kubernetes.kubeconfig))
    monkeypatch.setenv("PATH", f"{BIN}{os.pathsep}{os.environ['PATH']}")
    for name, text in zip(("prod", "mtls"), guide_blocks("properties"), strict=True):
        Path(f"{name}.properties").write_text(text)


@pytest.fixture
def topic(request):
    """A new topic in the current context, which uses SCRAM."""
    name = f"{request.node.originalname}_{next(NUMBERS)}"
    kcli(f"context set prod -b {BOOTSTRAP}:9093 {PROXY} --command-config prod.properties")
    kcli(f"topics create {name} --partitions 6")
    return name


def kcli(line, code=0, stdin=b"", **variables):
    """Return the standard output of a success, or all output of a failure."""
    result = brokers.kcli(*shlex.split(line), stdin=stdin, seconds=WAIT_S, **variables)
    output = (result.stdout + result.stderr).decode()
    assert result.returncode == code, output
    return output if code else result.stdout.decode()


def records(numbers):
    return "".join(f"{number}\t{number}\n" for number in numbers).encode()


def assert_round_trip(topic, options=""):
    kcli(f"produce {topic} {KEYED} {options}", stdin=records(range(60)))
    consumed = kcli(f"consume {topic} --from-beginning --max-messages 60 {options}")
    assert sorted(map(int, consumed.split())) == [*range(60)]


@contextmanager
def started(line, launcher=(), **streams):
    with subprocess.Popen([*launcher, sys.executable, "-m", "kcli", *shlex.split(line)], **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def children(pid):
    return [int(child) for path in Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split()]


def is_running(pid):
    try:
        return " Z " not in Path(f"/proc/{pid}/stat").read_text()
    except FileNotFoundError, ProcessLookupError:
        return False


@contextmanager
def streaming(topic):
    """Yield a running producer, a running consumer, and a function that passes 100 further records through both."""
    sent = []
    with (
        started(f"produce {topic} {KEYED}", stdin=subprocess.PIPE, bufsize=0) as producer,
        brokers.RunningKcli("consume", topic, "--from-beginning", "--group", topic) as consumer,
    ):

        def pass_records():
            sent.extend(range(len(sent), len(sent) + 100))
            producer.stdin.write(records(sent[-100:]))
            until(lambda: len({*consumer.stdout.split()}) == len(sent), WAIT_S, f"{len(sent)} records")

        pass_records()
        yield producer, consumer.process, pass_records
        producer.stdin.close()
        assert producer.wait(WAIT_S) == 0
    stored = kcli(f"consume {topic} --from-beginning --until now")
    assert sorted(map(int, stored.split())) == sent


def test_the_guide_leads_to_a_plain_listener_to_scram_and_to_mtls(kafka, tmp_path):
    plain, scram = (
        block.splitlines()[0].removeprefix("kcli ").replace("CONTEXT", "dev").replace("NAMESPACE", "kafka")
        for block in guide_blocks("shell")[:2]
    )
    mtls = scram.replace("9093", "9094").replace("prod.properties", "mtls.properties")
    for number, command in enumerate((plain, scram, mtls)):
        kcli(command)
        kcli(f"topics create guide-{number} --partitions 3")
        assert_round_trip(f"guide-{number}")
    stored = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert kafka.password.encode() not in stored
    assert b"PRIVATE KEY" not in stored


def test_each_broker_may_have_a_service(topic):
    assert_round_trip(topic, f"-b broker-0.kafka:9095 {PROXY}")


@pytest.mark.parametrize(
    ("options", "cause", "advice"),
    [
        (f"-b {HEADLESS}:9093 {PROXY} --command-config prod.properties", "hostname mismatch", "other host names"),
        (f"-b missing:9092 {PROXY}", 'services "missing" not found', "Check the name and the namespace"),
        (f"-b {BOOTSTRAP}:9092 --proxy kubernetes://admin/other", "not found", "Check the name and the namespace"),
        (f"-b {BOOTSTRAP}:9092 --proxy kubernetes://prod/kafka", "no context 'prod'", "admin"),
        (f"-b {BOOTSTRAP}:9092 --proxy kubernetes://{PLUGIN_CONTEXT}", "no namespace", "shop/NAMESPACE"),
        (f"-b {BOOTSTRAP}:9092 --proxy kubernetes://viewer/kafka", "forbidden", "on pods/portforward"),
        (
            f"-b {BOOTSTRAP}:9093 --proxy kubernetes://viewer/kafka --command-config prod.properties",
            "forbidden",
            "'get' on secrets",
        ),
    ],
)
def test_a_failure_has_its_cause_and_advice(options, cause, advice):
    first, second = kcli(f"topics list {options}", code=1).splitlines()
    assert cause in first
    assert advice in second


def test_clients_survive_the_replacement_of_every_pod(kafka, topic):
    with streaming(topic) as (_, _, pass_records):
        for node in kafka.nodes:
            kafka.replace_pod(node)
            pass_records()


def test_a_reassignment_survives_the_replacement_of_every_pod(kafka):
    kcli(f"context set prod -b {BOOTSTRAP}:9092 {PROXY}")
    kcli("topics create moved --replica-assignment 0:1,1:0")
    kcli("perf produce moved --num-records 20000 --record-size 1000")
    kcli("reassign generate moved --brokers 1,2 --plan-file plan.json")
    with brokers.RunningKcli("reassign", "apply", "plan.json", "--throttle", "100KB", "--yes") as run:
        until(lambda: "moved-" in kcli("reassign --list"), WAIT_S, "the reassignment", SLOW_STEP_S)
        for node in kafka.nodes:
            kafka.replace_pod(node)
        assert run.process.poll() is None, run.stderr
        kcli("reassign throttle 100MB --yes")
        assert run.wait(WAIT_S).returncode == 0, run.stderr
    kcli("reassign verify plan.json")


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_a_kubectl_that_exits_or_hangs_is_replaced(fault):
    kcli(f"context set prod -b {BOOTSTRAP}:9092 {PROXY}")
    kcli(f"topics create {fault.name} --partitions 6")
    with streaming(fault.name) as (producer, consumer, pass_records):
        for pid in (*children(producer.pid), *children(consumer.pid)):
            os.kill(pid, fault)
        pass_records()


@pytest.mark.parametrize("login", ["", "test -e failed || { touch failed; echo No /dev/tty >&2; exit 1; }"])
def test_no_kubectl_survives_sigkill(topic, login, monkeypatch):
    kcli(f"produce {topic}", stdin=b"first\n")
    monkeypatch.setenv("KUBE_LOGIN", login)
    with started(f"consume {topic} --from-beginning -b broker-0:9095 {PLUGIN}", stdout=subprocess.PIPE) as consumer:
        assert consumer.stdout.readline() == b"first\n"
        forwards = children(consumer.pid)
    assert forwards
    until(lambda: not any(map(is_running, forwards)), WAIT_S, "the end of kubectl")


def test_a_slow_login_runs_once_for_all_secrets_and_once_for_each_address_and_expires_no_timeout(kafka, topic):
    kcli(f"produce {topic}", stdin=b"first\n")
    kafka.kubernetes.plugin_calls.write_text("")
    report = brokers.kcli("doctor", "--json", *PLUGIN.split(), seconds=WAIT_S, KUBE_LOGIN="sleep 6")
    assert json.loads(report.stdout)["unknown"] == []
    assert kafka.kubernetes.plugin_calls.read_text().count("\n") == 1 + 1 + len(kafka.nodes)
    assert kcli(f"consume {topic} --from-beginning -n 1 --timeout-ms 5000 {PLUGIN}", KUBE_LOGIN="sleep 6") == "first\n"


def test_a_slow_login_does_not_count_against_max_block_ms(topic):
    configs = "--command-property max.block.ms=10000 --transactional-id slow"
    kcli(f"perf produce {topic} --num-records 1 {configs} {PLUGIN}", KUBE_LOGIN="sleep 11")


@pytest.mark.parametrize(
    "prompt", ["printf 'Your code: ' >&2; read code", "printf 'Your code: ' >/dev/tty && read code </dev/tty"]
)
def test_a_login_plugin_can_ask_on_the_terminal(topic, prompt, monkeypatch):
    monkeypatch.setenv("KUBE_LOGIN", f"test -e cached || {{ {prompt} || exit 1; echo $code > cached; }}")
    with closing(Terminal()) as terminal, open(terminal.theirs, "wb") as screen:
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), screen)
        with started(f"topics list {PLUGIN}", IN_TERMINAL_SESSION, **streams) as process:
            terminal.shows(b"Your code: ")
            terminal.type(b"1234\n")
            assert process.wait(WAIT_S) == 0
        terminal.shows(topic.encode())
    assert Path("cached").read_text() == "1234\n"


def test_the_monitor_runs_sql_after_a_login_that_is_longer_than_its_time_limit(topic, monkeypatch):
    login = f'test -z "${LOGIN_TIME_FILE}" || test -e cached || {{ sleep {TIME_LIMIT_S + 1:g}; touch cached; }}'
    monkeypatch.setenv("KUBE_LOGIN", login)
    kcli(f"produce {topic}", stdin=b"first\n")
    with started(f"monitor --port 0 {PLUGIN}", stdout=subprocess.PIPE, text=True) as monitor:
        home, _, key = monitor.stdout.readline().strip().partition("#key=")
        query = urllib.parse.urlencode({"query": f"SELECT value FROM {topic}"})
        request = urllib.request.Request(f"{home}api/sql?{query}", headers={"x-kcli-key": key})
        with urllib.request.urlopen(request) as response:
            assert b'[["first"]]' in response.read()


def test_each_process_of_a_benchmark_reaches_the_brokers(topic):
    assert json.loads(kcli(f"perf produce {topic} --num-records 2000 --producers 2 --json"))["records"] == 2000


def test_a_schema_registry_is_reached_inside_and_outside_the_namespace(kafka, tmp_path):
    port = free_port()
    service = resource("Service", "registry", spec={"selector": {"app": "registry"}, "ports": [{"port": 8081}]})
    kafka.kubernetes.create("kafka", service)
    kafka.kubernetes.start_pod("kafka", "registry-0", {"app": "registry"}, {8081: port})
    node = brokers.Broker(tmp_path / "registry", {"schema.registry.listener": f"127.0.0.1:{port}"})
    # Without authentication, a registry responds only under the names that its broker advertises.
    node.properties["listeners"] += f",POD://127.0.0.1:{free_port()}"
    node.properties["advertised.listeners"] += ",POD://registry:9092"
    node.properties["listener.security.protocol.map"] += ",POD:PLAINTEXT"
    with node:
        for url in ("http://registry:8081", f"http://localhost:{port}"):
            kcli(f"context set prod -b {BOOTSTRAP}:9092 {PROXY} --schema-registry {url}")
            kcli("schemas list")


def test_a_context_does_not_reach_a_cluster_with_the_same_names(kafka, namesake, topic):
    kcli("context set prod --schema-registry http://registry:8081")
    elsewhere = {"KUBECONFIG": str(namesake.kubernetes.kubeconfig)}
    for line in ("topics create astray", "produce astray", "doctor", "monitor --once", "schemas list"):
        assert f"its id is {namesake.cluster_id}" in kcli(line, code=1, stdin=b"first\n", **elsewhere)
    assert "astray" not in kcli(f"topics list -b {BOOTSTRAP}:9092 {PROXY}", **elsewhere)


def test_records_are_copied_between_clusters_with_the_same_address(kafka, namesake, topic, monkeypatch):
    renamed = namesake.kubernetes.directory / "renamed"
    text = namesake.kubernetes.kubeconfig.read_text()
    renamed.write_text(text.replace('"dev"', '"staging"').replace('"local"', '"staging"'))
    monkeypatch.setenv("KUBECONFIG", f"{kafka.kubernetes.kubeconfig}{os.pathsep}{renamed}")
    kcli(f"context set staging -b {BOOTSTRAP}:9093 --proxy kubernetes://staging/kafka --command-config prod.properties")
    kcli(f"topics create {topic} --partitions 6 --context staging")
    kcli(f"produce {topic} {KEYED}", stdin=records(range(60)))
    kcli(f"copy {topic} --to-context staging --yes")
    assert len(kcli(f"consume {topic} --context staging --from-beginning --max-messages 60").split()) == 60
