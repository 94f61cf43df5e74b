"""Java's .properties, addresses, and the default cluster."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest

from kcli import server_files
from kcli.client.connection import Connection, properties, registry_configs
from kcli.command_line.suggestions import printable_options
from kcli.errors import ConfigurationError
from kcli.perf import json_results


def test_last_value_of_a_repeated_property_wins(tmp_path: Path) -> None:
    path = tmp_path / "x"
    path.write_text("a=1\na=2\n")
    assert properties.load(str(path)) == {"a": "2"}


def test_a_file_that_cannot_be_read_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match=r"Cannot read .*absent: No such file or directory"):
        properties.load(str(tmp_path / "absent"))
    with pytest.raises(ConfigurationError, match="Cannot read the properties file: its name is empty"):
        properties.load("")


def test_malformed_unicode_escape_in_a_properties_file_is_reported_with_its_line(tmp_path: Path) -> None:
    path = tmp_path / "x"
    path.write_text("a=1\nssl.truststore.location=C:\\users\\me.pem\n")
    with pytest.raises(ConfigurationError, match=r"x:2: Malformed \\uxxxx encoding") as caught:
        properties.load(str(path))
    assert caught.value.advice == properties.BACKSLASHES


def test_endless_properties_file_is_rejected_at_the_size_limit() -> None:
    with pytest.raises(ConfigurationError, match="/dev/zero is larger than 4 MB"):
        properties.load("/dev/zero")


def test_properties_from_a_pipe_can_be_loaded_repeatedly() -> None:
    read, write = os.pipe()
    os.write(write, b"security.protocol=SSL\n")
    os.close(write)
    try:
        loaded = [properties.load(f"/dev/fd/{read}") for _ in range(2)]
    finally:
        os.close(read)
    assert loaded == [{"security.protocol": "SSL"}] * 2


def test_an_encoding_that_was_guessed_is_reported_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "x"
    path.write_text("password=größe\n", encoding="utf-8")
    assert [properties.load(str(path)) for _ in range(2)] == [{"password": "größe"}] * 2
    assert capsys.readouterr().err.startswith(f"{path}:1: password is read as UTF-8")


def test_key_value_arguments_are_split_at_the_first_equals_sign() -> None:
    """The cases are from Kafka's CommandLineUtilsTest."""
    texts = ["first.property==first", "second.property=second=", "third.property=thi=rd", "my.empty.property"]
    assert properties.parse_pairs(texts) == {
        "first.property": "=first",
        "second.property": "second=",
        "third.property": "thi=rd",
        "my.empty.property": "",
    }


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a:1", [("a", 1)]),
        (" a:1 , b.c-d_e:65535,", [("a", 1), ("b.c-d_e", 65535)]),
        ("[::1]:9092", [("::1", 9092)]),
        ("PLAINTEXT://a:1", [("a", 1)]),
        ("127.0.0.1:9", [("127.0.0.1", 9)]),
        (":9092,PLAINTEXT://:0000009093", [("localhost", 9092), ("localhost", 9093)]),
        ("::1:9092,::ffff:127.0.0.1:1,:::2", [("::1", 9092), ("::ffff:127.0.0.1", 1), ("::", 2)]),
        ("[fe80::1%eth0]:1,fe80::1%br-lan.2:2", [("fe80::1%eth0", 1), ("fe80::1%br-lan.2", 2)]),
        ("[localhost]:1", [("localhost", 1)]),
        ("IN-HOUSE://a:1,1.eu://::1:2", [("a", 1), ("::1", 2)]),
        ("${UNSET}:1,b:2", [("${UNSET}", 1), ("b", 2)]),  # the second address works
    ],
)
def test_bootstrap_servers_are_parsed_into_hosts_and_ports(text: str, expected: list[tuple[str, int]]) -> None:
    assert list(properties.parse_addresses(text)) == expected


@pytest.mark.parametrize(
    "text",
    ["a", "a:", ":", "a:b", "a:1:2", "a b:1", "a:1;b:1", "PLAINTEXT:a:1", "::1", "2001:db8::1", "[::1:1", "[]:1"],
)
def test_an_invalid_address_is_reported(text: str) -> None:
    with pytest.raises(ConfigurationError, match=r"Invalid url in bootstrap\.servers: "):
        properties.parse_addresses(text)


@pytest.mark.parametrize("text", ["", " , "])
def test_empty_bootstrap_servers_is_reported(text: str) -> None:
    with pytest.raises(ConfigurationError, match="No resolvable bootstrap urls"):
        properties.parse_addresses(text)


@pytest.mark.parametrize("port", [0, 65536, 100000])
def test_an_invalid_port_is_reported(port: int) -> None:
    with pytest.raises(ConfigurationError, match=rf"Invalid port in bootstrap\.servers: a:{port}"):
        properties.parse_addresses(f"a:{port}")


def test_port_with_thousands_of_digits_is_rejected_with_a_short_message() -> None:
    with pytest.raises(ConfigurationError, match=r"Invalid port in bootstrap\.servers: a:999") as rejected:
        properties.parse_addresses("a:" + 5_000 * "9")
    assert len(rejected.value.message) < 300
    assert properties.parse_addresses("a:" + 5_000 * "0" + "9092") == (("a", 9092),)


def test_connection_is_displayed_in_bootstrap_servers_syntax() -> None:
    assert Connection((("a", 1), ("::1", 2)), {}).named == "a:1,[::1]:2"


def test_secret_property_with_an_at_prefix_is_read_from_a_file(tmp_path: Path) -> None:
    path = tmp_path / "key"
    path.write_text("se=cret\n")
    pairs = properties.parse_pairs([f"ssl.key.password=@{path}", f"client.id=@{path}", "ssl.keystore.password=@home"])
    assert pairs == {"ssl.key.password": "se=cret", "client.id": f"@{path}", "ssl.keystore.password": "@home"}
    with pytest.raises(ConfigurationError, match="none"):
        properties.parse_pairs([f"ssl.key.password=@{tmp_path}/none"])


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_with_a_secret_may_be_in_any_unicode_encoding(encoding: str, tmp_path: Path) -> None:
    path = tmp_path / "key"
    path.write_text("gehe\u00efm\r\n", encoding=encoding, newline="")
    assert properties.read_secret(f"@{path}") == "gehe\u00efm"


@pytest.mark.parametrize(
    ("typed", "shown"),
    [
        ("retention.ms=1", "retention.ms=1"),
        ("SCRAM-SHA-512=[iterations=8192,password=a,b]c]", "SCRAM-SHA-512=[iterations=8192,password=***]"),
        ("SCRAM-SHA-512=[pasword=a]", "SCRAM-SHA-512=[***]"),
        ("scram-sha-256=a", "scram-sha-256=***"),
        ("--add-config=retention.ms=1,ssl.keystore.key=a", "--add-config=retention.ms=1,ssl.keystore.key=***"),
        ('sasl.jaas.config=X required clientSecret="a";', "sasl.jaas.config=***"),
        ("ssl.keystore.password", "ssl.keystore.password"),
    ],
)
def test_hide_secrets_masks_the_values_of_secret_properties(typed: str, shown: str) -> None:
    assert properties.hide_secrets(typed) == shown


@pytest.mark.parametrize(
    "name",
    [
        "ssl.key.password",
        "ssl.key.pem",
        "sasl.oauthbearer.config",
        "oauth.refresh.token",
        "oauth.client.assertion",
        "confluent.license",
        "confluent.telemetry.api.key",
        "plugin.apiKey",
        "AWS_SESSION_TOKEN",
    ],
)
def test_messages_advice_results_and_journals_agree_on_a_secret(name: str) -> None:
    assert properties.hide_secrets(f"{name}=hunter2") == f"{name}=***"
    assert "hunter2" not in " ".join(printable_options(("--command-property", f"{name}=hunter2")))
    assert json_results.configs({name: "hunter2"}) == {name: "(hidden)"}
    assert not server_files.is_plain_config(name)


@pytest.mark.parametrize(
    "word",
    [
        "parse.key=true",
        "print.key=true",
        "key.separator=:",
        "--key=ann",
        "key=value",
        "partitioner.ignore.keys=true",
        "ssl.key.location=key.pem",
        "basic.auth.credentials.source=URL",
        "sasl.oauthbearer.token.endpoint.url=https://login:8443/a@b/token",
        "schema.registry.url=http://[::1]:8081/a@b",
        "schema.registry.url=http://a:8081,http://b:8081/a@b",
        "controller.quorum.voters=1@a:9093,2@b:9093",
        "super.users=User:ann@EXAMPLE.COM;User:kafka/a@EXAMPLE.COM",
    ],
)
def test_ordinary_configs_are_shown(word: str) -> None:
    name, _, value = word.partition("=")
    assert properties.hide_secrets(word) == word
    assert json_results.configs({name: value}) == {name: value}


def test_only_a_password_is_read_from_a_file() -> None:
    assert properties.parse_pairs(["plugin.token=@a/b"]) == {"plugin.token": "@a/b"}


@pytest.mark.parametrize("password", ["xyz", "xy/z", "/xyz", "xy@z/z", "xy:z/z=", "xy,z", "123"])
@pytest.mark.parametrize("address", ["http://ann:{}@a", "http://a:1,http://ann:{}@b:1/c", "a:1,ann:{}@[::1]:9092"])
def test_the_password_of_an_address_is_hidden(address: str, password: str) -> None:
    assert properties.hide_url_passwords(address.format(password)) == address.format("...")


@pytest.mark.parametrize("parse", [properties.parse_addresses, registry_configs.parse_urls])
@pytest.mark.parametrize(
    "address", ["ann:xyz@host:9092", "ann:12:34@host:9092", "ann:xy,z@host", "http://ann:xy/z@host", "ann:12/xy@host"]
)
def test_an_invalid_address_is_reported_without_credentials(parse: Callable[[str], object], address: str) -> None:
    with pytest.raises(ConfigurationError, match=r"^Invalid url in [a-z.]+: (http://)?(\.\.\.@)?host(:9092)?$"):
        parse(address)


PEM_LINES = ["-----BEGIN PRIVATE KEY-----", "Ab+/" * 16, "Cd01" * 16, "Ef==", "-----END PRIVATE KEY-----"]


@pytest.mark.parametrize(
    "pasted",
    [
        "ssl.keystore.key=" + "\n".join(PEM_LINES),
        "ssl.keystore.key=\n" + "\n".join(PEM_LINES),
        "ssl.keystore.key=" + "\\n\n".join(PEM_LINES),
        "ssl.keystore.key=" + "\n".join(PEM_LINES[:-1]),
        "#ssl.keystore.key=" + " \\\n".join(PEM_LINES),
    ],
    ids=["plain", "on the next line", "with escaped line feeds", "truncated", "first line commented out"],
)
def test_the_lines_of_a_pasted_key_do_not_become_config_names(
    pasted: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "client.properties"
    path.write_text(f"{pasted}\nacks=all\nlingre.ms=\n")
    assert properties.load(str(path)).keys() - {"ssl.keystore.key"} == {"acks", "lingre.ms"}
    assert capsys.readouterr().err == (
        f"Warning: {path}:2: ignoring the rest of a PEM value. End each of its lines but the last with a backslash.\n"
    )


def test_a_key_with_backslashes_is_read_whole(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "client.properties"
    path.write_text("ssl.keystore.key=" + " \\\n".join(PEM_LINES))
    assert properties.load(str(path)) == {"ssl.keystore.key": " ".join(PEM_LINES)}
    assert capsys.readouterr().err == ""


def test_a_private_key_is_secret_under_any_name() -> None:
    """One PEM file often has both the certificate and its key."""
    name = "ssl.keystore.certificate.chain"
    key = "\n".join(PEM_LINES)
    assert json_results.configs({name: key}) == {name: "(hidden)"}
    assert properties.hide_secrets(f"{name}={key}") == f"{name}=-----BEGIN PRIVATE KEY-----***"


@pytest.mark.parametrize(
    ("text", "advice"),
    [('"kafka:9092"', "Write values without quotes."), ("kafka:9092 # prod", "A comment needs a line of its own.")],
)
def test_quotes_or_a_comment_in_an_address_get_advice(text: str, advice: str) -> None:
    with pytest.raises(ConfigurationError) as error:
        properties.parse_addresses(text)
    assert error.value.advice == f"Write it as HOST:PORT, e.g. localhost:9092. {advice}"


def test_a_truncated_pem_value_does_not_hide_the_next_config(tmp_path: Path, capsys) -> None:
    path = tmp_path / "client.properties"
    path.write_text("ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nacks=1\n")
    assert properties.load(str(path)) == {"ssl.keystore.key": "-----BEGIN PRIVATE KEY-----", "acks": "1"}
    assert capsys.readouterr().err == ""
