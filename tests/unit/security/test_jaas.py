"""JAAS entries, in a config and in the file specified in KAFKA_OPTS."""

from itertools import product
from pathlib import Path

import pytest

from kcli.client.connection import librdkafka, sasl
from kcli.errors import ConfigurationError
from kcli_security import jaas
from kcli_security.security_error import SecurityError
from tests.support.server_parts.sasl_logins import authenticate, start_command

FILE = """\
// of the brokers; "not a quote
clients.KafkaServer {
  org.apache.kafka.common.security.scram.ScramLoginModule required;
  org.apache.kafka.common.security.plain.PlainLoginModule required
    username="node" password="a;b}c" user_ann='x // y' /* hers */;
};
KafkaClient { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/k" principal="a@B"; };
"""


@pytest.fixture
def opts(tmp_path: Path) -> dict[str, str]:
    path = tmp_path / "jaas file.conf"
    path.write_text(FILE)
    return {"KAFKA_OPTS": f'-Xmx1g -Djava.security.auth.login.config="{path}" -Dx=y'}


def test_jaas_file_entry_is_selected_by_section_and_sasl_mechanism(opts: dict[str, str]) -> None:
    entry = jaas.entry_in_file(opts, "PLAIN", "clients.KafkaServer", "KafkaServer")
    assert jaas.options(entry or "") == {"username": "node", "password": "a;b}c", "user_ann": "x // y"}
    assert jaas.entry_in_file(opts, "SCRAM-SHA-256", "clients.KafkaServer") is not None
    assert jaas.entry_in_file(opts, "GSSAPI", "clients.KafkaServer") is None
    assert jaas.options(jaas.entry_in_file(opts, "GSSAPI", "KafkaClient") or "")["principal"] == "a@B"


@pytest.mark.parametrize(
    ("kafka_opts", "path"),
    [
        ("OPTION=/none/a%20b -Dx=y", "/none/a%20b"),
        ("OPTION=='/none/a b'", "/none/a b"),
        ("OPTION=file:/none/a%20b", "/none/a b"),
        ("OPTION=file:///none", "/none"),
        ("OPTION=file://localhost/none", "/none"),
        ("OPTION=file:none", "none"),
        ("OPTION=file:///C:/none", "C:/none"),
        ('OPTION="file:/none/a b"', "/none/a b"),
        ("OPTION=file://host/none", "file://host/none"),
        ("OPTION=file:/%00", "file:/%00"),
        (r'"OPTION=C:\none"', r"C:\none"),
        (r'"OPTION=C:\a - b\none" -Dx=y', r"C:\a - b\none"),
        ('"OPTION=none -Dx=y"', "none"),
        ('"OPTION=none "', "none"),
        ('"-Dx=y OPTION=none"', "none"),
        ('"OPTION=="/none/a b""', "/none/a b"),
    ],
)
def test_jaas_file_may_be_a_url_or_stand_in_the_quotes_of_cmd(kafka_opts: str, path: str) -> None:
    environment = {"KAFKA_OPTS": kafka_opts.replace("OPTION", "-Djava.security.auth.login.config")}
    with pytest.raises(SecurityError) as error:
        jaas.entry_in_file(environment, "PLAIN", "KafkaClient")
    assert f"KAFKA_OPTS: {path}: No such file" in str(error.value)


def test_jaas_file_is_optional_but_must_exist_if_kafka_opts_specifies_it() -> None:
    assert jaas.entry_in_file({}, "PLAIN", "KafkaClient") is None
    with pytest.raises(SecurityError, match="/none: No such file"):
        jaas.entry_in_file({"KAFKA_OPTS": "-Djava.security.auth.login.config=/none"}, "PLAIN", "KafkaClient")


@pytest.mark.parametrize(
    ("written", "password"),
    [
        (r'"a\nb\t"', "a\nb\t"), (r'"\101\1019\477"', "AA9'7"), (r"'\\d\'\x41'", r"\d'x41"), ("a==", "a=="), ('""', ""),
        ("1234", "1234"), ('"a;b = c"', "a;b = c"),
    ],
)  # fmt: skip
def test_passwords_are_parsed_as_in_java(written: str, password: str) -> None:
    """As Java's StreamTokenizer does, except that kcli accepts some unquoted values that Java rejects."""
    assert jaas.options(f"x.PlainLoginModule required username=ann password={written};") == {
        "username": "ann",
        "password": password,
    }


@pytest.mark.parametrize(
    ("template", "warns"),
    [
        ("ANN /* ADMIN */;", False),
        ("/** it's\n ADMIN; **/ ANN/**//*/ ADMIN */;", False),
        ("ANN; /* ADMIN", False),
        ("ANN; // ADMIN", False),
        ("ANN;# ADMIN", False),
        ("ANN; /* old: */ // ADMIN\n// ADMIN\n", False),
        ("ANN // ADMIN;\r\n;", False),
        ("\n// see /*\nANN\n# ADMIN */\n;", False),
        ('username /* who */ = /* "admin" */ "ann" password=pencil;', False),
        ("ANN debug=true// ADMIN\n;", False),
        ("username=ann password=pencil/* ADMIN */;", False),
        ("ANN // a note;", False),
        # A properties file has joined the lines of these entries.
        ("ANN // ADMIN;", True),
        ("ANN /* ADMIN;", True),
        ("// ADMIN ANN;\n", True),
        ("# a note ANN /* ADMIN */; // ADMIN", True),
    ],
)
def test_credentials_in_a_comment_do_not_reach_the_broker(template: str, warns: bool, monkeypatch, capsys) -> None:
    start_command(monkeypatch)
    text = template.replace("ANN", 'username="ann" password="pencil"').replace("ADMIN", 'username="admin" password="x"')
    request = authenticate({"sasl.mechanism": "PLAIN", "sasl.jaas.config": f"x.PlainLoginModule required {text}"})
    assert request.endswith(b"\0ann\0pencil")
    assert ("A comment in the JAAS entry has no end" in capsys.readouterr().err) == warns


@pytest.mark.parametrize("start", ["#", "/", "//"])
@pytest.mark.parametrize("template", [' START name="admin"\n;', '\r\n  START it\'s old: name="admin";\r\n  ;'])
def test_a_comment_in_a_file_ends_with_its_line(start: str, template: str) -> None:
    text = f"KafkaClient {{\n x.IAMLoginModule required path= /a{template.replace('START', start)}\n}};"
    assert jaas.options(jaas.entry(text, "AWS_MSK_IAM", "KafkaClient")) == {"path": "/a"}


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ('password= /** rotated */ "x";', {"password": "x"}),
        ('password /* a */ /* b*c */ = // "old"\n / older\r x;', {"password": "x"}),
        ("password=/* new */x// a note\n;", {"password": "x"}),
        ("""password=x/** a note */ 'user_ann@example.com'="a";""", {"password": "x", "user_ann@example.com": "a"}),
        ('username="ann\n password="x";', {"username": "ann", "password": "x"}),
        ('user_€=pä€ oauth.client.id="";/* a note', {"user_€": "pä€", "oauth.client.id": ""}),
        ("password=ab\u00a0cd;", {"password": "ab\u00a0cd"}),
        (";", {}),
    ],
)
def test_an_entry_that_java_accepts_has_the_same_options(written: str, expected: dict[str, str]) -> None:
    """The expected options are those of JaasContext.loadClientContext in Kafka 4.4."""
    entry = f"x.PlainLoginModule Required {written}"
    assert (jaas.options(entry), jaas.is_well_formed(entry)) == (expected, True)


@pytest.mark.parametrize(
    ("written", "password"),
    [
        ('required username=ann password="ab"cd";', "ab"),
        ("required username=ann password=ab;cd;", "ab"),
        ('required username=ann password="x"', "x"),
        ('required username=ann password="x";"', "x"),
        ('required username="ann", password="x";', "x"),
        ('required username="ann"\u00a0password="x";', "x"),
        ("required username=ann password=1234;", "1234"),
        ('username=ann password="x";', "x"),
        # Java accepts these, but reads another password or name.
        ("required username=ann password=abc/**/;", "abc/**/"),
        ("required username=ann password=Zm9v/YmFy\n;", "Zm9v/YmFy"),
        ("required username=ann password=x\u00a0;", "x"),
        ("required username=ann password=\u00a0x;", "x"),
        ("required username=ann password\u00a0=x;", "x"),
        ("required username=ann \u200bpassword=x;", "x"),
    ],
)
def test_a_malformed_entry_is_used_quietly_and_has_advice_for_a_rejection(
    written, password, monkeypatch, capsys
) -> None:
    start_command(monkeypatch)
    configs = {"sasl.mechanism": "PLAIN", "sasl.jaas.config": f"x.PlainLoginModule {written}"}
    exchange = sasl.start_authentication(configs, "localhost")
    assert (next(exchange.talk), exchange.advice) == (f"\0ann\0{password}".encode(), sasl.MALFORMED_ENTRY)
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("entry", ["", 'x.PlainLoginModule required username=ann password="a//b";'])
def test_a_missing_or_valid_entry_has_no_advice(entry: str) -> None:
    assert sasl.syntax_advice(entry) is None


@pytest.mark.parametrize("password", ["/abc", "a//b", "/*a*/b", "a/"])
def test_an_unquoted_password_may_look_like_a_comment(password: str) -> None:
    entry = f"x.PlainLoginModule required\n  password={password}\n  username=ann\n;"
    assert jaas.options(entry) == {"password": password, "username": "ann"}


def test_the_entry_for_librdkafkas_credentials_is_well_formed() -> None:
    password = 'a"\\\r\n;//'
    entry = librdkafka.to_kafka_configs({"sasl.username": "ann", "sasl.password": password})["sasl.jaas.config"]
    assert (jaas.options(entry)["password"], jaas.is_well_formed(entry)) == (password, True)


def test_a_listeners_user_in_a_comment_does_not_exist() -> None:
    entry = 'x.PlainLoginModule required user_ann="a" /* user_eve="e" */ user_bob="b"; // user_joe="j"'
    assert jaas.options(entry) == {"user_ann": "a", "user_bob": "b"}


@pytest.mark.parametrize(("quote", "characters"), [('"', "/*#; a='"), ("'", '/*#; a="'), ("", "/*#a=")])
def test_comment_characters_in_a_password_are_kept(quote: str, characters: str) -> None:
    for length in range(1, 5):
        for password in map("".join, product(characters, repeat=length)):
            entry = f"x.PlainLoginModule required password={quote}{password}{quote} username='ann' /* hers */;"
            assert jaas.options(entry) == {"password": password, "username": "ann"}


@pytest.mark.parametrize(
    ("configs", "message"),
    [
        ({}, r"The JAAS file .*client\.conf in KAFKA_OPTS has no valid entry"),
        ({"sasl.jaas.config": "PlainLoginModule required;"}, "sasl.jaas.config has no username"),
    ],
)
def test_missing_credentials_are_blamed_on_their_source(tmp_path: Path, monkeypatch, configs, message) -> None:
    path = tmp_path / "client.conf"
    path.write_text('KafkaClient { PlainLoginModule required username="ann" password="secret"; }')
    monkeypatch.setenv("KAFKA_OPTS", f"-Djava.security.auth.login.config={path}")
    with pytest.raises((ConfigurationError, SecurityError), match=message):
        sasl.start_authentication({"sasl.mechanism": "PLAIN", **configs}, "localhost")


def test_an_endless_file_is_not_a_jaas_file() -> None:
    with pytest.raises(SecurityError, match="is not a JAAS file"):
        jaas.entry_in_file({"KAFKA_OPTS": "-Djava.security.auth.login.config=/dev/zero"}, "PLAIN", "KafkaClient")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_jaas_file_is_read_as_windows_saves_it(tmp_path: Path, encoding: str) -> None:
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    text = f'KafkaClient {{\r\n// ours\r\n{module} required username="ann" password="x";\r\n}};\r\n'
    (tmp_path / "jaas.conf").write_bytes(text.encode(encoding))
    opts = {"KAFKA_OPTS": f"-Djava.security.auth.login.config={tmp_path / 'jaas.conf'}"}
    assert jaas.options(jaas.entry_in_file(opts, "PLAIN", "KafkaClient") or "")["username"] == "ann"
