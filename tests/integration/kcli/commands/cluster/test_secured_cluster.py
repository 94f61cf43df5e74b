"""kcli cluster up --secure: authentication, ACLs and users."""

import json
import re
import stat
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli import cli
from kcli.groups.render.group_list import HIDDEN_OFFSETS
from tests.support.servers.broker import kcli

ACL = ["--allow-principal", "User:user", "--operation", "All", "--topic", "*", "--group", "*"]


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    directory = tmp_path_factory.mktemp("secured") / "cluster"
    result = kcli("cluster", "up", "--secure", "--port", "0", "--dir", str(directory), "--schema-registry")
    assert result.returncode == 0, result.stderr
    yield directory
    moved = directory if directory.exists() else directory.with_name("moved")
    kcli("cluster", "down", "--dir", str(moved))


def run(directory: Path, user: str, tool: str, *words: str, stdin: bytes = b"") -> tuple[int, bytes, bytes]:
    configs = (directory / "node-0" / "server.properties").read_text()
    port = configs.partition("SASL_SSL\\://localhost\\:")[2] or configs.partition("SASL_SSL://localhost:")[2]
    bootstrap = f"localhost:{port.partition(',')[0].split()[0]}"
    credentials = ["--command-config", str(directory / f"{user}.properties")] if user else []
    result = kcli(tool, "--bootstrap-server", bootstrap, *credentials, *words, stdin=stdin)
    return result.returncode, result.stdout, result.stderr


def test_secured_cluster_requires_authentication_and_acls(directory: Path) -> None:
    assert run(directory, "admin", "topics", "--create", "--topic", "t")[0] == 0
    assert run(directory, "", "topics", "--list")[0] == 1
    code, _, err = run(directory, "user", "console-producer", "--topic", "t", stdin=b"a\n")
    assert (code, b"Not authorized to access topics: [t]" in err) == (1, True)
    assert run(directory, "admin", "acls", "--add", *ACL)[0] == 0
    assert run(directory, "user", "console-producer", "--topic", "t", stdin=b"a\n")[0] == 0
    assert (
        b"a\n" in run(directory, "user", "console-consumer", "--topic", "t", "--from-beginning", "--max-messages=1")[1]
    )


def test_a_member_that_may_not_create_its_topic_waits_for_it(directory: Path) -> None:
    assert kcli("cluster", "user", "reader", "--dir", str(directory)).returncode == 0
    acl = ["--allow-principal", "User:reader", "--consumer", "--topic", "later", "--group", "g"]
    assert run(directory, "admin", "acls", "--add", *acl)[0] == 0
    member = ["console-consumer", "--group", "g", "--from-beginning", "--timeout-ms", "2000"]
    code, _, err = run(directory, "reader", *member, "--topic", "later")
    assert (code, err.splitlines()[0]) == (0, b"Topic later does not exist; waiting for it")
    code, _, err = run(directory, "reader", *member, "--topic", "hidden")
    assert (code, err.splitlines()[0]) == (1, b"Not authorized to access topics: [hidden]")


def test_new_users_get_a_password(directory: Path) -> None:
    result = kcli("cluster", "user", "ann", "--dir", str(directory))
    assert (
        result.stdout.decode().splitlines()[0] == f"User ann logs in with: --command-config {directory}/ann.properties"
    )
    assert run(directory, "ann", "topics", "--list")[0] == 0
    before = (directory / "ann.properties").read_text()
    result = kcli("cluster", "user", "ann", "--dir", str(directory))
    assert (result.returncode, result.stderr.decode().splitlines()[0]) == (1, "User ann already exists.")
    assert kcli("cluster", "user", "ann", "--renew", "--dir", str(directory)).returncode == 0
    assert (directory / "ann.properties").read_text() != before
    assert run(directory, "ann", "topics", "--list")[0] == 0
    assert kcli("cluster", "user", "admin", "--dir", str(directory)).returncode == 1


def test_several_topics_of_which_a_user_may_use_only_one(directory: Path, capsys) -> None:
    def as_user(user: str, line: str) -> tuple[int, str]:
        code, out, err = run(directory, user, *line.split())
        return code, (out + err).decode()

    assert cli.run(["cluster", "user", "eve", "--dir", str(directory)]) == 0
    assert as_user("admin", "topics create own seen hidden")[0] == 0
    assert as_user("admin", "acls --add --allow-principal User:eve --operation All --topic own")[0] == 0
    assert as_user("admin", "acls --add --allow-principal User:eve --operation Describe --topic seen")[0] == 0
    code, output = as_user("eve", "topics --describe own hidden --if-exists")
    assert (code, output.split()[:2]) == (0, ["Topic:", "own"])
    code, output = as_user("eve", "topics --alter own seen --partitions 2")
    assert (code, output.splitlines()[-1]) == (1, "It failed only for seen.")
    code, output = as_user("eve", "configs --alter own seen segment.ms=1d")
    assert (code, output.splitlines()[-1]) == (1, "It was rejected for topic seen, so no topic was changed.")


def test_where_selects_no_group_by_a_lag_that_may_omit_hidden_topics(directory: Path, capsys) -> None:
    assert cli.run(["cluster", "status", "--json", "--dir", str(directory)]) == 0
    bootstrap = json.loads(capsys.readouterr().out)["bootstrapServers"]

    def as_user(user: str, line: str) -> tuple[int, str, str]:
        capsys.readouterr()
        code = cli.run([*line.split(), "-b", bootstrap, "--command-config", str(directory / f"{user}.properties")])
        return code, *capsys.readouterr()

    assert cli.run(["cluster", "user", "ida", "--dir", str(directory)]) == 0
    for line in (
        "topics create public",
        "acls --add --allow-principal User:ida --operation Describe --topic public --group export",
        "consumer-groups --reset-offsets --group export --topic public --to-latest --execute",
    ):
        assert as_user("admin", line)[0] == 0
    for line in ("groups list export --where lag=0 --columns group", "lag export --where lag=0 --columns group"):
        assert as_user("admin", line) == (0, "export\n", "")
        code, out, err = as_user("ida", line)
        assert (code, "export" in out, HIDDEN_OFFSETS in err) == (1, False, True)
    assert as_user("ida", "lag -t public --where lag=0 --columns group") == (0, "export\n", "")
    for noun in ("groups list", "lag"):
        assert as_user("admin", f"{noun} export --where topics!=pay* --columns group") == (0, "export\n", "")
        code, out, err = as_user("ida", f"{noun} export --where topics!=pay* --columns group")
        assert (code, out, "whose TOPICS is unknown, or only a bound: export" in err) == (1, "", True)
        assert as_user("ida", f"{noun} export --where topics=pub* --columns group")[:2] == (0, "export\n")
    assert as_user("ida", "groups list --where topics!=public --columns group") == (0, "", "")
    for line, reason in (
        ("groups list -t payments --json", "may not describe all topics"),
        ("lag -t payments --max-lag 5", "not authorized to describe topic 'payments'"),
        ("lag -t public,payments --max-lag 5", "not authorized to describe topic 'payments'"),
        ("lag -t pub.ic --max-lag 5", "not authorized to describe topic 'pub.ic'"),
        ("lag -t pay* --max-lag 5", "write .* instead of *"),
        ("lag -t pay.* --max-lag 5", "may not describe all topics"),
    ):
        code, _, err = as_user("ida", line)
        assert code == 1
        assert reason in err
    for line, topics in (
        ("lag -t payments --interval 0", ["payments"]),
        ("lag -t pay.* --interval 0", ["'*'"]),
        ("lag export --interval 0", []),
        ("topics --describe --topic __consumer_offsets", ["__consumer_offsets"]),
    ):
        advice = as_user("ida", f"{line} --explain")[2]
        assert re.findall(r"acls add .* --topic (\S+)", advice) == topics
    assert as_user("admin", "topics create unread")[0] == 0
    assert as_user("admin", "acls --add --allow-principal User:ida --operation Describe --topic unread")[0] == 0
    assert as_user("ida", "lag -t unr.* --max-lag 5 --columns group") == (0, "", f"{HIDDEN_OFFSETS}\n")
    assert as_user("ida", "lag -t unread --max-lag 5 --columns group") == (0, "", "")
    assert as_user("ida", "lag -t public,unread --where lag=0 --columns group") == (0, "export\n", "")
    for line in (
        "topics create private",
        "acls --add --allow-principal User:ida --operation Describe --group import",
        "consumer-groups --reset-offsets --group import --topic private --to-latest --execute",
    ):
        assert as_user("admin", line)[0] == 0
    code, _, err = as_user("ida", "lag import --max-lag 5 --interval 0")
    assert (code, "no offset is visible to this user" in err) == (1, True)
    assert as_user("ida", "lag --max-lag 5 --interval 0")[0] == 0
    assert "lag at least 0" in as_user("ida", "groups describe export")[1]
    assert as_user("ida", "lag export --max-lag 5 --interval 0")[0] == 0


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_consumer_that_may_not_read_its_topic_leaves_its_group(protocol: str, directory: Path, capfd) -> None:
    assert cli.run(["cluster", "status", "--json", "--dir", str(directory)]) == 0
    bootstrap = json.loads(capfd.readouterr().out)["bootstrapServers"]
    name = f"denied-{protocol}"

    def as_user(user: str, line: str) -> int:
        return cli.run([*line.split(), "-b", bootstrap, "--command-config", str(directory / f"{user}.properties")])

    assert cli.run(["cluster", "user", name, "--dir", str(directory)]) == 0
    for line in (
        f"topics create {name}",
        f"acls --add --allow-principal User:{name} --operation Describe --topic {name}",
        f"acls --add --allow-principal User:{name} --operation Read --group {name}",
    ):
        assert as_user("admin", line) == 0
    assert as_user(name, f"consume {name} --group {name} --from-beginning -X group.protocol={protocol}") == 1
    assert "Not authorized to access topics" in capfd.readouterr().err
    assert as_user("admin", f"groups list {name} --where members=0 --columns group") == 0
    assert capfd.readouterr().out == f"{name}\n"


def test_schema_registry_uses_the_clusters_passwords_and_acls(directory: Path, capsys) -> None:
    def as_user(user: str, *words: str) -> tuple[int, str]:
        code = cli.run([*words, "--command-config", str(directory / f"{user}.properties")])
        return code, "".join(capsys.readouterr())

    assert cli.run(["cluster", "user", "bob", "--dir", str(directory)]) == 0
    assert "User:bob lacks the permission Read on the topic _schemas" in as_user("bob", "schemas", "list")[1]
    read_right = ("--allow-principal", "User:bob", "--operation", "Read", "--topic", "_schemas")
    assert run(directory, "admin", "acls", "--add", *read_right)[0] == 0
    assert as_user("bob", "schemas", "compatibility") == (0, "BACKWARD\n")
    change = ("schemas", "compatibility", "--set", "FULL")
    assert "lacks the permission Write" in as_user("bob", *change)[1]
    assert as_user("admin", *change)[0] == 0
    code, output = as_user("bob", "schemas", "list", "--command-property", "basic.auth.user.info=bob:guess")
    assert (code, "denied access: Unauthorized" in output) == (1, True)


def test_only_the_owner_can_read_passwords_and_records(directory: Path) -> None:
    for path in ("admin.properties", "user.properties", "node-0/server.properties", "node-0", "node-0/data"):
        assert not stat.S_IMODE((directory / path).stat().st_mode) & 0o077, path
    assert (directory / "ca.pem").read_text().startswith("-----BEGIN CERTIFICATE-----")


def test_up_corrects_the_permissions_of_clusters_from_earlier_versions(directory: Path) -> None:
    for path in ("node-0", "node-0/data"):
        (directory / path).chmod(0o755)
    (directory / "ca.pem").unlink()
    assert kcli("cluster", "up", "--dir", str(directory)).returncode == 0
    test_only_the_owner_can_read_passwords_and_records(directory)


def test_a_cluster_can_be_moved_and_wiped(directory: Path) -> None:
    assert run(directory, "admin", "topics", "--create", "--if-not-exists", "--topic", "t")[0] == 0
    assert kcli("cluster", "status", "--dir", str(directory)).returncode == 0
    assert kcli("cluster", "down", "--dir", str(directory)).returncode == 0
    moved = directory.rename(directory.with_name("moved"))
    assert kcli("cluster", "up", "--dir", str(moved)).returncode == 0
    assert b"t\n" in run(moved, "admin", "topics", "--list")[1]
    assert kcli("cluster", "down", "--dir", str(moved)).returncode == 0
    assert kcli("cluster", "wipe", "--yes", "--dir", str(moved)).returncode == 0
    assert not moved.exists()
