"""Clients authenticate with GSSAPI, using tickets of a Kerberos realm that the tests start.

With `--kafka` the broker is Apache Kafka's: the same tests pass there.
"""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli_security.kerberos import Server, client, default_realm
from kcli_security.scram import AuthenticationFailed
from kcli_security.security_error import SecurityError
from tests.support.apache_kafka import kafka
from tests.support.servers import kerberos
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import free_port
from tests.support.workloads.clients import create_topic

pytest.importorskip("gssapi", reason="the package gssapi is not installed", exc_type=ImportError)
SERVICE = f"other/localhost@{kerberos.REALM}"
KEY = 'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="{}" principal="{}";'


@pytest.fixture(scope="module")
def realm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[kerberos.Realm]:
    try:
        with kerberos.realm(tmp_path_factory.mktemp("realm")) as running, pytest.MonkeyPatch.context() as patch:
            for name, value in running.environment.items():
                patch.setenv(name, value)
            patch.setenv("JDK_JAVA_OPTIONS", f"-Djava.security.krb5.conf={running.conf}")
            yield running
    except kerberos.Missing as missing:
        pytest.skip(str(missing))


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node], realm: kerberos.Realm) -> Iterator[str]:
    """The address of a GSSAPI listener, on a broker that has the topic `known`."""
    node, port = broker_kind(tmp_path_factory.mktemp("kerberos"), {"offsets.topic.num.partitions": "1"}), free_port()
    principal = f"kafka/localhost@{kerberos.REALM}"
    properties = node.properties
    properties["listeners"] += f",TICKETS://{HOST}:{port}"
    properties["advertised.listeners"] += f",TICKETS://localhost:{port}"
    properties["listener.security.protocol.map"] += ",TICKETS:SASL_PLAINTEXT"
    properties["sasl.kerberos.service.name"] = "kafka"
    properties["listener.name.tickets.gssapi.sasl.jaas.config"] = KEY.format(realm.key_of(principal), principal)
    properties["listener.name.tickets.sasl.kerberos.principal.to.local.rules"] = (
        "RULE:[2:$1](cleaner)s/clean/wash/,DEFAULT"
    )
    with node as running:
        create_topic(running.bootstrap, "known")
        yield f"localhost:{port}"


def client_config(realm: kerberos.Realm, directory: Path, principal: str) -> Path:
    path, name = directory / "client.properties", f"{principal}@{kerberos.REALM}"
    path.write_text(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n"
        f"sasl.jaas.config={KEY.format(realm.key_of(name), name)}\n"
    )
    return path


@pytest.mark.parametrize("principal", ["ann", "cleaner/host"])
def test_kcli_authenticates_with_a_kerberos_keytab(
    address: str, realm: kerberos.Realm, tmp_path: Path, principal: str
) -> None:
    words = ["--bootstrap-server", address, "--command-config", str(client_config(realm, tmp_path, principal))]
    listed = kcli("topics", "--list", *words)
    assert "known" in listed.stdout.decode().split(), listed.stderr


def test_kerberos_principal_without_a_matching_name_rule_is_rejected(
    address: str, realm: kerberos.Realm, tmp_path: Path
) -> None:
    words = ["--bootstrap-server", address, "--command-config", str(client_config(realm, tmp_path, "bad/host/more"))]
    rejected = kcli("topics", "--list", *words)
    assert rejected.returncode == 1
    assert b"Traceback" not in rejected.stderr


def test_kcli_authenticates_with_a_ticket_cache_from_kinit(address: str, realm: kerberos.Realm, tmp_path: Path) -> None:
    cache, name = tmp_path / "cache", f"bob@{kerberos.REALM}"
    realm.run("kinit", "-k", "-t", str(realm.key_of(name)), "-c", str(cache), name)
    words = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=GSSAPI", "sasl.kerberos.service.name=kafka"]
    words.append(f'sasl.jaas.config=Krb5LoginModule required useTicketCache=true ticketCache="{cache}";')
    typed = [word for line in words for word in ("--command-property", line)]
    listed = kcli("topics", "--list", "--bootstrap-server", address, *typed)
    assert "known" in listed.stdout.decode().split(), listed.stderr


def test_missing_kerberos_ticket_gives_a_short_error(address: str, tmp_path: Path) -> None:
    words = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=GSSAPI", "sasl.kerberos.service.name=kafka"]
    words.append(f'sasl.jaas.config=Krb5LoginModule required useTicketCache=true ticketCache="{tmp_path / "none"}";')
    typed = [word for line in words for word in ("--command-property", line)]
    rejected = kcli("topics", "--list", "--bootstrap-server", address, *typed)
    assert rejected.returncode == 1
    assert b"Kerberos: " in rejected.stderr
    assert len(rejected.stderr.splitlines()) == 2


@pytest.mark.long
def test_kafkas_topic_command_authenticates_with_kerberos(address: str, realm: kerberos.Realm, tmp_path: Path) -> None:
    try:
        libs = kafka.libs()
    except kafka.Unavailable as error:
        pytest.skip(str(error))
    tool = ["java", "-Xmx256m", "-cp", f"{libs}/*", "org.apache.kafka.tools.TopicCommand", "--list"]
    result = subprocess.run(
        [*tool, "--bootstrap-server", address, "--command-config", str(client_config(realm, tmp_path, "eve"))],
        capture_output=True, text=True, timeout=90, check=False, env=os.environ,
    )  # fmt: skip
    assert "known" in result.stdout.split(), result.stderr + result.stdout


@pytest.fixture(scope="module")
def service_keytab(realm: kerberos.Realm) -> str:
    return str(realm.key_of(SERVICE))


def seen_by_server(service_keytab: str, options: dict[str, str]) -> str:
    """Authenticate within this process, and return the principal that the server sees."""
    server = Server(service_keytab, SERVICE)
    conversation = client("other", "localhost", options)
    response, principal = server.respond(next(conversation))
    while principal is None:
        response, principal = server.respond(conversation.send(response))
    return principal.removesuffix(f"@{kerberos.REALM}")


@pytest.mark.parametrize("has_principal", [False, True])
def test_two_keytabs_in_one_process_keep_their_identities(realm, service_keytab, has_principal) -> None:
    """`kcli copy` has one for each cluster."""
    users = [f"reader-{has_principal}", f"writer-{has_principal}"]
    entries = [
        {"useKeyTab": "true", "keyTab": str(realm.key_of(user)), "principal": user if has_principal else ""}
        for user in users
    ]
    assert [seen_by_server(service_keytab, options) for options in entries * 2] == users * 2


def test_the_default_ticket_is_used_only_for_its_own_principal(realm, service_keytab, tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("KRB5CCNAME", f"FILE:{tmp_path / 'cache'}")
    realm.run("kinit", "-k", "-t", str(realm.key_of("carol")), "carol")
    assert [seen_by_server(service_keytab, options) for options in ({}, {"principal": "carol"})] == ["carol"] * 2
    with pytest.raises(SecurityError, match=r"Kerberos: .*dave"):
        seen_by_server(service_keytab, {"principal": "dave"})


def test_a_server_needs_the_key_of_its_principal(service_keytab) -> None:
    with pytest.raises(SecurityError, match=r"Kerberos: .*missing/localhost"):
        Server(service_keytab, "missing/localhost")


def test_a_ticket_for_another_service_is_rejected(realm, service_keytab) -> None:
    realm.key_of("web/localhost")
    ticket = next(client("web", "localhost", {"useKeyTab": "true", "keyTab": str(realm.key_of("fred"))}))
    server = Server(service_keytab, SERVICE)
    server.respond(ticket)  # the library first tells the client, and raises its error at the next step
    with pytest.raises(AuthenticationFailed, match="Kerberos: "):
        server.respond(b"")


def test_the_default_realm_is_optional(realm, tmp_path, monkeypatch) -> None:
    assert default_realm() == kerberos.REALM
    (tmp_path / "krb5.conf").write_text("[libdefaults]\ndns_lookup_realm = false\n")
    monkeypatch.setenv("KRB5_CONFIG", str(tmp_path / "krb5.conf"))
    assert default_realm() is None
