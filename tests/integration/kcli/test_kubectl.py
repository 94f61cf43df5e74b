"""--proxy kubernetes:// with a script in place of kubectl. `make kubernetes` uses the real one."""

import base64
import json
import os
import shlex
import threading
from pathlib import Path

import pytest

from kcli import list_view
from kcli.client.admin import connect
from kcli.client.connection import Connection, contexts, kubectl
from kcli.client.connection.routes import DIRECT, Namespace
from kcli.client.transport import port_forwards, sockets
from tests.support.servers import broker as brokers

# Each port forward "listens" at the broker itself, which advertises the IP of the pod kafka-0.
KUBECTL = """#!/bin/sh
echo "$*" >> calls
case "$*" in config*) printf 'dev\\narn:aws:eks:cluster/shop\\n'; exit ;; esac
eval "$FIRST"
case "$*" in
*secret/*) cat secrets.json ;;
*"get pods"*) echo "kafka-0   127.0.0.1" ;;
*) echo "Forwarding from 127.0.0.1:$BROKER_PORT -> 9092"; exec sleep 600 ;;
esac
"""
PROVIDER = "config.providers=s\nconfig.providers.s.class=io.strimzi.kafka.KubernetesSecretConfigProvider\n"
CLUSTER = "-b bootstrap:9092 --proxy kubernetes://dev/kafka"
CHECK = "kubectl --context dev --namespace kafka get pods,services"


@pytest.fixture(autouse=True)
def user(broker, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("kubectl").write_text(KUBECTL)
    Path("kubectl").chmod(0o700)
    values = {
        "user": {"name": b"ann", "token": b"hunter2", "store.p12": b"\xff"},
        "settings": {"protocol": b"PLAINTEXT"},
    }
    secrets = [
        {"metadata": {"name": name}, "data": {key: base64.b64encode(value).decode() for key, value in data.items()}}
        for name, data in values.items()
    ]
    Path("secrets.json").write_text(json.dumps({"items": secrets}))
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("BROKER_PORT", str(broker.port))


def kcli(line, code=0, **variables):
    """Return the lines of standard error."""
    result = brokers.kcli(*shlex.split(line), **variables)
    assert result.returncode == code, result.stderr.decode()
    return result.stderr.decode().splitlines()


def failing_with(message):
    return f"echo {shlex.quote(message)} >&2; exit 1"


def store_cluster_id(cluster_id, **configs):
    configs |= {"bootstrap-server": "bootstrap:9092", "proxy": "kubernetes://dev/kafka", "cluster-id": cluster_id}
    contexts.save(contexts.Contexts("prod", {"prod": configs}))


@pytest.mark.parametrize(
    ("error", "advice"),
    [
        ('Error from server (NotFound): services "bootstrap" not found', f"Check the name and the namespace: {CHECK}"),
        ("Unable to connect to the server: EOF", f"Check that this works: {CHECK}"),
        (
            'Error from server (Forbidden): User "ann" cannot create resource "pods/portforward" in API group ""',
            "Check the namespace. If it is right, ask for a Role with the verb 'create' on pods/portforward: "
            "see docs/guides/kubernetes.md.",
        ),
    ],
)
def test_an_error_of_kubectl_gets_its_own_advice(error, advice):
    lines = kcli(f"topics list {CLUSTER}", 1, FIRST=failing_with(error))
    assert lines == [f"kubectl cannot reach bootstrap:9092 in kubernetes://dev/kafka: {error}", advice]


@pytest.mark.parametrize(
    ("proxy", "cause", "advice"),
    [
        ("kubernetes://prod/kafka", "kubectl has no context 'prod'", "Use one of its contexts: dev, arn:"),
        ("kubernetes://arn:aws:eks:cluster/shop", "has a context, but no namespace", "cluster/shop/NAMESPACE"),
        ("kubernetes://dev", "needs a context of kubectl and a namespace", "kubernetes://CONTEXT/NAMESPACE"),
        ("k8s://dev/kafka", "no proxy of the kind k8s://", "kubernetes://CONTEXT/NAMESPACE"),
    ],
)
def test_a_wrong_proxy_is_explained(proxy, cause, advice):
    error = failing_with('error: context "x" does not exist')
    first, second = kcli(f"topics list -b bootstrap:9092 --proxy {proxy}", 1, FIRST=error)
    assert cause in first
    assert advice in second


def test_a_missing_kubectl_is_explained():
    assert kcli(f"topics list {CLUSTER}", 1, PATH="") == [
        "kcli needs kubectl for --proxy kubernetes://, and cannot find it",
        "Install kubectl, or add its directory to PATH.",
    ]


@pytest.mark.parametrize(
    ("reference", "cause"),
    [
        ("kafka/nobody:name", "There is no Secret 'nobody' in kubernetes://dev/kafka"),
        ("user:password", "The Secret 'user' in kubernetes://dev/kafka has no key 'password'"),
        ("user:store.p12", "The key 'store.p12' of the Secret 'user' is not text"),
    ],
)
def test_an_unusable_secret_is_explained(reference, cause):
    Path("client").write_text(f"{PROVIDER}client.id=${{s:{reference}}}")
    first, _advice = kcli(f"topics list {CLUSTER} --command-config client", 1)
    assert first == cause


def test_one_kubectl_reads_all_secrets_through_the_proxy_of_the_context(broker):
    store_cluster_id(broker.cluster_id)
    Path("client").write_text(f"{PROVIDER}client.id=${{s:kafka/user:na*}}\nsecurity.protocol=${{s:settings:protocol}}")
    kcli("topics list --command-config client")
    assert Path("calls").read_text().splitlines() == [
        "--context=dev --namespace=kafka get --ignore-not-found --output=json secret/settings secret/user",
        "--context=dev --namespace=kafka port-forward --address=127.0.0.1 --pod-running-timeout=2s "
        "service/bootstrap :9092",
    ]


def test_the_providers_of_a_context_serve_the_command_line(broker):
    Path("client").write_text(PROVIDER)
    store_cluster_id(broker.cluster_id, **{"command-config": os.path.abspath("client")})
    assert kcli("topics list --command-property security.protocol=${s:settings:protocol}") == []


def test_the_result_of_a_benchmark_has_no_value_of_a_secret():
    Path("client").write_text(f"{PROVIDER}client.id=app-${{s:user:token}}")
    line = f"perf produce measured --num-records 1 --json {CLUSTER} --command-config client"
    configs = json.loads(brokers.kcli(*line.split()).stdout)["client"]
    assert configs["client.id"] == "app-${s:user:token}"


def test_a_list_leaves_the_time_of_a_login_out_of_its_patience(monkeypatch):
    monkeypatch.setattr(list_view, "PATIENCE_S", 0.1)
    os.mkfifo("login")
    monkeypatch.setenv("FIRST", "echo > login; cat login")
    login = threading.Thread(target=kubectl.request, args=(Namespace("dev", "kafka"), "log in", "get", "pods"))
    login.start()
    Path("login").read_text()  # the login has begun, and lasts until the test ends it

    def slow_read(admin):
        login.join(3 * list_view.PATIENCE_S)
        return 42

    try:
        with connect(Connection((("bootstrap", 9092),), {"kcli.proxy": "kubernetes://dev/kafka"})) as admin:
            assert list_view.Reads(admin).start(slow_read)() == 42
        assert sockets.login_time_s(DIRECT) == 0
    finally:
        Path("login").write_text("")
        login.join()


@pytest.mark.parametrize(
    ("error", "hung_s", "starts"), [(TimeoutError, 0, 2), (TimeoutError, 3600, 1), (ConnectionResetError, 0, 1)]
)
def test_only_a_long_silence_replaces_a_kubectl(error, hung_s, starts, monkeypatch):
    monkeypatch.setattr(port_forwards, "HUNG_S", hung_s)
    forward = port_forwards.forward_to(Namespace("dev", "kafka"), (f"{error.__name__}-{hung_s}", 9092))
    for _ in range(2):  # the first failure precedes any kubectl
        with pytest.raises(error), forward.replacing_if_silent():
            raise error
        forward.port()
    assert Path("calls").read_text().count("port-forward") == starts
    monkeypatch.setattr(port_forwards, "HUNG_S", 0)
    with pytest.raises(TimeoutError), forward.replacing_if_silent():  # ends the last kubectl
        raise TimeoutError


def test_no_tunnel_leads_into_another_namespace():
    first, _advice = kcli("topics list -b db-0.db.billing.svc:9092 --proxy kubernetes://dev/kafka", 1)
    assert first == "db-0.db.billing.svc is not the name of a pod or a service in kubernetes://dev/kafka"
    assert not Path("calls").exists()


def test_the_prompt_of_a_login_plugin_is_shown():
    assert kcli(f"topics list {CLUSTER}", FIRST="printf 'Open this page' >&2; sleep 0.2") == ["Open this page"]


def test_a_login_plugin_that_needs_the_terminal_runs_again():
    login = "test -e failed || { touch failed; echo 'cannot open /dev/tty' >&2; exit 1; }"
    assert kcli(f"topics list {CLUSTER}", FIRST=login) == []
    assert Path("calls").read_text().count("service/bootstrap") == 2


def test_a_context_keeps_its_cluster_until_another_is_confirmed(broker):
    store_cluster_id("old", protection="read-only")
    kcli("context set prod --writable")
    first, advice = kcli("topics create astray", 1)
    assert f"its id is {broker.cluster_id}, and was old" in first
    assert "Check KUBECONFIG." in advice
    assert advice.endswith("kcli context set prod --proxy kubernetes://dev/kafka")
    assert "Check --proxy." in kcli("topics create astray --proxy kubernetes://staging/kafka", 1)[1]
    assert "add --yes" in kcli("context set prod -b other:9092", 1)[-1]
    assert contexts.load().named["prod"]["bootstrap-server"] == "bootstrap:9092"
    kcli("context set prod --proxy kubernetes://dev/kafka --yes")
    assert contexts.load().named["prod"]["cluster-id"] == broker.cluster_id


def test_protection_follows_the_cluster_id_out_of_kubernetes(broker):
    kcli(f"context set prod {CLUSTER} --read-only")
    assert "is read-only" in kcli(f"topics create astray -b {broker.bootstrap}", 1)[0]


@pytest.mark.parametrize(
    ("line", "completions"),
    [
        ("topics list --proxy kubernetes://a", b"plain,kubernetes://arn:aws:eks:cluster/shop/\n"),
        (f"consume {CLUSTER} orders", b"\n"),
    ],
)
def test_completion_offers_contexts_and_does_not_wait_for_a_login(line, completions):
    words = {"COMP_WORDS": f"kcli {line}", "COMP_CWORD": str(len(line.split()))}
    result = brokers.kcli(_KCLI_COMPLETE="bash_complete", FIRST="echo Log in >&2; sleep 600", **words)
    assert (result.stdout, result.stderr) == (completions, b"")
