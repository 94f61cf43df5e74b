"""--proxy and --connect-to, with a broker that advertises a name that only the proxy knows."""

import shlex
from urllib.parse import quote

import pytest

from kcli.cluster import certificate_authority
from tests.support.servers import broker as brokers
from tests.support.servers.socks_proxy import HOST, PASSWORD, socks_proxy
from tests.support.waiting import free_port


@pytest.fixture(scope="module")
def places(tmp_path_factory):
    """The values of the placeholders in the tests' command lines."""
    directory = tmp_path_factory.mktemp("routes")
    node = brokers.Broker(directory)
    plain, tls, registry, metrics = (free_port() for _ in range(4))
    authority = certificate_authority.create("tests")
    (directory / "ca.pem").write_text(authority.certificate)
    (directory / "node.pem").write_text(certificate_authority.issue(authority, "node", [HOST]))
    (directory / "tls").write_text(
        f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={directory}/ca.pem"
    )
    (directory / "registry").write_text(
        f"schema.registry.url=https://{HOST}:{registry}\n"
        f"schema.registry.ssl.truststore.type=PEM\nschema.registry.ssl.truststore.location={directory}/ca.pem"
    )
    node.properties["listeners"] += f",FAR://127.0.0.1:{plain},SSL://127.0.0.1:{tls}"
    node.properties["advertised.listeners"] += f",FAR://{HOST}:{plain},SSL://{HOST}:{tls}"
    node.properties["listener.security.protocol.map"] += ",FAR:PLAINTEXT,SSL:SSL"
    node.properties |= {
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": f"{directory}/node.pem",
        "schema.registry.listener": f"127.0.0.1:{registry}",
        "metrics.listener": f"127.0.0.1:{metrics}",
    }
    with node, socks_proxy() as proxy:
        assert (
            brokers.kcli("console-producer", "--topic", "orders", "-b", node.bootstrap, stdin=b"first\n").returncode
            == 0
        )
        yield {
            "direct": node.bootstrap,
            "far": f"{HOST}:{plain}",
            "near": f"127.0.0.1:{plain}",
            "far_tls": f"{HOST}:{tls}",
            "near_tls": f"127.0.0.1:{tls}",
            "tls": f"--command-config {directory}/tls",
            "registry": registry,
            "with_registry": f"--command-config {directory}/registry",
            "metrics": metrics,
            "proxy": proxy,
            "closed": f"127.0.0.1:{free_port()}",
        }


@pytest.fixture
def kcli(places, tmp_path):
    def run(line, code=0, **variables):
        homes = dict.fromkeys(("XDG_CONFIG_HOME", "XDG_STATE_HOME"), str(tmp_path))
        result = brokers.kcli(*shlex.split(line.format(**places)), cwd=tmp_path, **homes, **variables)
        output = (result.stdout + result.stderr).decode()
        assert result.returncode == code, output
        return output

    return run


@pytest.mark.parametrize(
    "route",
    [
        "-b {far} --proxy socks5://{proxy}",
        "-b {near} --connect-to other:1=other:2 --connect-to {far}={near}",
        "-b {far_tls} --proxy socks5://{proxy} {tls}",
        "-b {near_tls} --connect-to {far_tls}={near_tls} {tls}",
    ],
)
def test_admin_client_and_consumer_follow_the_route(kcli, route):
    assert kcli(f"get-offsets --topic orders {route}") == "orders:0:1\n"
    assert kcli(f"consume orders --last 1 {route}").startswith("first\n")


def test_tls_verifies_the_advertised_name(kcli):
    assert "not valid for 'other.test'" in kcli(
        "topics list -b other.test:1 --connect-to other.test:1={near_tls} {tls}", 1
    )


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("schemas list --json", '"subjects"'),
        ("jmx --jmx-url service:jmx:rmi:///jndi/rmi://kafka.test:{metrics}/jmxrmi --one-time true", "kafka.server"),
        ("doctor listeners --json", '"findings"'),
        pytest.param("perf produce load --num-records 10 --producers 2", "10 records sent", marks=pytest.mark.long),
    ],
)
def test_a_context_keeps_the_route(kcli, line, expected):
    kcli("context set prod -b {far} --proxy socks5://{proxy} {with_registry}")
    assert expected in kcli(line)


def test_the_registry_follows_connect_to(kcli):
    kcli("context set prod {with_registry} --connect-to kafka.test:{registry}=127.0.0.1:{registry}")
    assert '"subjects"' in kcli("schemas list --json")


def test_each_side_of_a_copy_has_its_route(kcli):
    target = "--to-bootstrap-server {near} --to-connect-to {far}={near}"
    kcli("copy orders --to-topic copied --create -b {far} --proxy socks5://{proxy} " + target)
    assert kcli("get-offsets --topic copied -b {direct}") == "copied:0:1\n"


@pytest.mark.long
def test_a_clone_remembers_its_route(kcli):
    try:
        kcli("clone {far} --from-proxy socks5://{proxy} --topic orders --dir clone --port 0")
        assert "orders" in kcli("cluster pull --dir clone --json")
    finally:
        kcli("cluster down --dir clone")


def test_undo_and_suggestions_keep_the_route_but_not_its_password(kcli, places, tmp_path):
    route = f"-b {{far}} --proxy socks5://ann:{quote(PASSWORD)}@{{proxy}}"
    output = kcli(f"configs --alter --topic orders --add-config retention.ms=-1 {route}")
    output += kcli(f"undo --yes {route}") + kcli(f"lag nobody {route}", 1) + kcli(f"context set prod {route}", 1)
    output += kcli(f"topics lst --bogus {route}", 1)
    assert f"--proxy socks5://ann:...@{places['proxy']}" in output
    assert "hunter" not in output + "".join(path.read_text() for path in tmp_path.rglob("*") if path.is_file())


@pytest.mark.parametrize("command", ["topics list", "produce orders"])
@pytest.mark.parametrize(
    ("route", "message"),
    [
        ("-b {direct},{near} --proxy socks5://{closed}", "The proxy at {closed} cannot be reached: Connection refused"),
        ("-b {direct} --proxy socks5://{proxy}", "The proxy at {proxy} did not connect to {direct}"),
        ("-b {far} --proxy socks5://ann:wrong@{proxy}", "authentication failure"),
        ("-b {direct} --proxy ''", "The proxy is not a valid SOCKS5 URL"),
        ("-b {direct} --connect-to {direct}={closed}", "No broker answers at {direct} (via {closed})"),
    ],
)
def test_a_failed_route_is_reported_and_never_bypassed(kcli, places, command, route, message):
    assert message.format(**places) in kcli(f"{command} {route}", 1)


def test_completion_follows_the_route(kcli, places):
    line = "kcli topics describe -b {far} --proxy socks5://{proxy} --topic ord".format(**places)
    assert "orders" in kcli("", _KCLI_COMPLETE="bash_complete", COMP_WORDS=line, COMP_CWORD="8")


def test_all_proxy_has_no_effect(kcli, places):
    assert "orders" in kcli("topics list -b {direct}", ALL_PROXY=f"socks5://{places['closed']}")


def test_the_error_for_the_only_broker_has_the_rule(kcli, places):
    output = kcli("log-dirs -b {near} --connect-to {far}={closed}", 1)
    assert output.endswith("Or add: --connect-to {far}={near}\n".format(**places))


def test_kafka_python_rejects_a_route_by_name(kcli):
    line = "perf produce orders --num-records 1 --client kafka-python -b {far} --proxy socks5://{proxy}"
    assert "does not support --proxy" in kcli(line, 1)
