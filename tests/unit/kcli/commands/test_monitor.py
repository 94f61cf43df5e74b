"""kcli monitor: a single poll, and rejected command lines."""

import json
import socket
from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script, World, run
from tests.support.project.schemas import validate

SCHEMA = json.loads((Path(__file__).parents[4] / "schemas/output/monitor.schema.json").read_text())
TROUBLE = """
broker 1 2
mute 2
topic orders 1:12:1 2:21:21 -:3:3
log orders 0 0 100 1700000000000 60000
group g Classic consumer Stable
member g m-1 orders:0
commit g orders 0 13
"""


def test_monitor_once_json_matches_its_schema_despite_a_silent_broker(tmp_path: Path) -> None:
    script = Script(tmp_path)
    script(TROUBLE.strip())
    timeouts = [
        "broker 2: The broker at host2:9092 did not answer DescribeLogDirs within 30 s",
        "Unknown: groups, log directories, broker settings. broker 2: no answer",
    ]
    for interval in ("0", "0.01"):
        out, err, code = run(["monitor", "--once", "--interval", interval, "--output", "json"], script.world, tmp_path)
        assert (err.splitlines(), code) == (timeouts, 0)
        validate(json.loads(out), SCHEMA)


def test_suggested_commands_keep_the_connection_options_but_hide_secrets(tmp_path: Path) -> None:
    script = Script(tmp_path)
    script("broker 1\ntopic orders -:1:1")
    (tmp_path / "my client.properties").write_text("")
    where = ["--bootstrap-server", "a:1", "--command-config", "my client.properties"]
    secret = ["--command-property", "sasl.jaas.config=secret"]
    out, _, _ = run(["monitor", "--once", "--interval", "0", *where, *secret], script.world, tmp_path)
    named = "--bootstrap-server a:1 --command-config 'my client.properties' --command-property"
    assert f"kcli log-dirs {named} sasl.jaas.config=@/PATH/TO/SECRET\n" in out
    assert "secret" not in out


def test_control_characters_in_group_names_are_escaped(tmp_path: Path) -> None:
    script = Script(tmp_path)
    script("broker 1\ntopic orders 1:1:1\nlog orders 0 0 9 1 1\ngroup evil\x1b]0;x\x07 Classic consumer Stable")
    script("commit evil\x1b]0;x\x07 orders 0 1")
    out, _, _ = run(["monitor", "--once", "--interval", "0.01"], script.world, tmp_path)
    assert "evil\\x1b]0;x\\x07" in out
    assert out.replace("\n", "").isprintable()


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("--host 0.0.0.0", "Other machines can connect to 0.0.0.0: that requires a password and TLS"),
        ("--host 0.0.0.0 --password-file hash", "Other machines can connect to 0.0.0.0: "),
        ("--password-file nowhere", "The password file cannot be read: "),
        ("--password-file notes", "The password file has no valid password hash"),
        ("--tls-certificate notes --tls-key notes", "The certificate cannot be used: "),
        ("--allow-changes --password-file viewers", "--allow-changes: the password file has no password for editors"),
        ("--role editor", "--role requires --hash-password"),
        ("--tls-key notes", "--tls-certificate and --tls-key must be used together"),
        ("--output json", "--output requires --once"),
        ("--once --open", 'Option "[once]" can\'t be used with option "[open]"'),
        ("--interval nan", "Cannot parse argument 'nan' of option interval"),
    ],
)
def test_monitor_rejects_insecure_web_server_options(tmp_path: Path, line: str, message: str) -> None:
    (tmp_path / "notes").write_text("sesame")
    (tmp_path / "viewers").write_text("viewer:scrypt-15-8-1:00:00\r\n", encoding="utf-16")
    out, err, code = run(["monitor", *line.split()], World(), tmp_path)
    assert err.startswith(message)
    assert (out, code) == ("", 1)


def test_monitor_reports_a_port_that_is_already_in_use(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        _, err, code = run(["monitor", "--port", str(port)], World(), tmp_path)
    assert err.startswith(f"The monitor cannot listen on 127.0.0.1:{port}: Address already in use\n")
    assert code == 1
