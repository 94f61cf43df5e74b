"""Every noun takes every list option, at three widths and in a pipe."""

import time

import pytest

from kcli import cli
from kcli.command_line.completion import completions
from kcli.list_view import CLEAR
from tests.support.fake_admin.world import Script, run
from tests.support.running.record_lines import saved_registry
from tests.support.sample_data.memory_schemas import MemorySchemas

TOPIC = "payments.authorized.europe-west.orders-of-business-customers.v2"
GROUP = "billing-invoice-generator-of-business-customers"
WORLD = f"""broker 1 2
now 1700000100000
default cleanup.policy=delete retention.ms=604800000
topic audit 1:12:12
set audit retention.ms=-1
topic {TOPIC} 1:12:12 2:21:2
set {TOPIC} cleanup.policy=compact min.insync.replicas=2 segment.bytes=1073741824
log {TOPIC} 0 0 30 1700000000000 1000
group archive Classic consumer Empty
commit archive audit 0 0
group {GROUP} Classic consumer Stable range
member {GROUP} m-1 {TOPIC}:0,1
commit {GROUP} {TOPIC} 0 10
commit {GROUP} {TOPIC} 1 0
acl TOPIC audit User:ann READ
acl TOPIC {TOPIC} User:zoe WRITE
txn export CompleteCommit 6 - audit-0
txn ledger-writer-of-business-customers-0 Ongoing 7 1700000000000 {TOPIC}-0"""
# Each list, with the column of its names, and the first and the last of these.
LISTS = {
    "topics list": ("topic", "audit", TOPIC),
    "groups list": ("group", "archive", GROUP),
    "lag": ("group", "archive", GROUP),
    "lag --partitions": ("group", "archive", GROUP),
    "brokers": ("address", "host1:9092", "host2:9092"),
    "acls list": ("principal", "User:ann", "User:zoe"),
    "configs describe": ("name", "audit", TOPIC),
    "transactions": ("transactional-id", "export", "ledger-writer-of-business-customers-0"),
    "features": ("feature", "metadata.version", "x.version"),
    "schemas list --schema-registry REGISTRY": ("subject", "audit-value", f"{TOPIC}-value"),
}


@pytest.fixture
def kcli(tmp_path, monkeypatch):
    script = Script(tmp_path)
    script(WORLD)
    schemas = MemorySchemas()
    for topic in ("audit", TOPIC):
        schemas.add(f"{topic}-value", {"type": "record", "name": "Note", "fields": []})
    registry = saved_registry(schemas, tmp_path / "registry")
    monkeypatch.setattr(time, "sleep", lambda seconds: None)

    def output(line, *options, columns=None, exit_code=0):
        out, err, code = run(
            [*line.replace("REGISTRY", registry).split(), *options], script.world, tmp_path, columns=columns
        )
        assert code == exit_code, err
        return out if code != 1 else err

    return output


def interrupt(seconds):
    raise KeyboardInterrupt


@pytest.mark.parametrize("width", [60, 80, 100])
@pytest.mark.parametrize("line", LISTS)
def test_each_option_works_and_names_stay_whole(kcli, line, width, monkeypatch):
    column, first, last = LISTS[line]

    def words(*options, exit_code=0):
        lines = kcli(line, *options, columns=width, exit_code=exit_code).removeprefix(CLEAR).splitlines()
        assert [text for text in lines if len(text) > width and " " in text] == []
        return " ".join(lines).replace(",", " ").split()

    assert {first, last} <= {*words()}
    reversed_names = words("--sort", f"-{column}", "--columns", column)
    assert reversed_names.index(last) < reversed_names.index(first)
    assert {first, last} & {*words("--where", f"{column}={last[:-1]}?")} == {last}
    known = kcli(line, "--columns", "nonsense", exit_code=1).partition("The columns are ")[2]
    names = known.partition(".\n")[0].removesuffix(", and each config").split(", ")
    assert {first, last} <= {*words("--columns", ",".join(names))}
    offered = completions(cli.cli, [*line.split(), "--columns"], "+")
    assert {f"+{name}" for name in names} <= {item.value for item in offered}
    monkeypatch.setattr(time, "sleep", interrupt)
    assert {first, last} <= {*words("--watch", exit_code=130)}


@pytest.mark.parametrize("line", LISTS)
def test_a_pipe_and_json_select_the_same_rows(kcli, line):
    column, _, last = LISTS[line]
    where = ("--where", f"{column}={last}")
    assert {*kcli(line, *where, "--columns", column).splitlines()} == {last}
    assert len(kcli(line, *where, "--json")) < len(kcli(line, "--where", f"{column}=*", "--json"))
    assert last in kcli(line, *where)


def test_a_slow_registry_delays_only_the_columns_that_were_asked_for(kcli, monkeypatch):
    monkeypatch.setattr("kcli.commands.schemas.subject_list.PATIENCE_S", -1)
    line = "schemas list audit-value --schema-registry REGISTRY"
    assert kcli(line, columns=100).splitlines()[1].split() == ["audit-value", "?", "?", "?", "?"]
    assert "?" not in kcli(line, "--columns", "+version", columns=100) + kcli(line)
