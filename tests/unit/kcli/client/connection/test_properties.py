"""Java's .properties, addresses, and the default cluster."""

import os
from pathlib import Path

import pytest

from kcli.client.connection import Connection, properties
from kcli.errors import ConfigurationError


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
    ],
)
def test_bootstrap_servers_are_parsed_into_hosts_and_ports(text: str, expected: list[tuple[str, int]]) -> None:
    assert list(properties.parse_addresses(text)) == expected


@pytest.mark.parametrize("text", ["a", "a:", ":1", "a:b", "::1:9092", "a:1:2", "a b:1"])
def test_an_invalid_address_is_reported(text: str) -> None:
    with pytest.raises(ConfigurationError, match=r"Invalid url in bootstrap\.servers: "):
        properties.parse_addresses(text)


@pytest.mark.parametrize("text", ["", " , "])
def test_empty_bootstrap_servers_is_reported(text: str) -> None:
    with pytest.raises(ConfigurationError, match="No resolvable bootstrap urls"):
        properties.parse_addresses(text)


@pytest.mark.parametrize("port", [0, 65536])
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
