"""kcli configs, for cases that golden tests cannot cover."""

import json
from pathlib import Path

import pytest

from kcli.commands.configs import plan
from kcli.commands.configs.entities import ConfigEntities
from kcli.errors import ConfigurationError
from tests.support.fake_admin.world import Script, run
from tests.support.project.schemas import validate

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/configs.schema.json").read_text())


@pytest.fixture
def script(tmp_path: Path) -> Script:
    script = Script(tmp_path)
    script("broker 0\ntopic orders 0:0:0\ntopic pays 0:0:0")
    return script


def test_json_matches_its_schema(script: Script, tmp_path: Path) -> None:
    lines = (
        "--alter --topic orders --add-config retention.ms=1",
        "--alter --user ann --add-config SCRAM-SHA-256=[password=secret]",
        "--alter --user ann --add-config producer_byte_rate=1",
        "--describe --topic orders --all",
        "--describe --entity-type users",
        "diff --topic orders --topic pays",
        "undo --dry-run",
        "history",
    )
    for line in lines:
        out, err, code = run(["configs", *line.split(), "--output", "json"], script.world, tmp_path)
        assert (err, code) == ("", 0), line
        validate(json.loads(out), SCHEMA)
        assert "secret" not in out


def test_no_password_is_printed_or_recorded(script: Script, tmp_path: Path) -> None:
    script.world.rejections["describe_configs"] = 7
    line = ["configs", "--alter", "--user", "ann", "--delete-config", "SCRAM-SHA-256", "--add-config"]
    _, err, code = run([*line, "SCRAM-SHA-512=[password=secret]"], script.world, tmp_path)
    assert code == 1
    assert "SCRAM-SHA-512=[password=***]" in err
    assert not [path for path in tmp_path.rglob("*.json") if "secret" in path.read_text()]


@pytest.mark.parametrize("more", [[], ["--dry-run"], ["--output", "json"]])
def test_secret_config_value_is_not_printed_or_journaled(script: Script, tmp_path: Path, more: list[str]) -> None:
    """Not even if a broker reports the secret's previous value."""
    name = "listener.name.x.ssl.key.password"
    for secret in ("first", "second"):
        line = ["configs", "--alter", "--broker", "0", "--add-config", f"{name}={secret}", *more]
        out, err, code = run(line, script.world, tmp_path)
        assert (err, code) == ("", 0)
        assert "first" not in out
        assert "second" not in out
    assert not [path for path in tmp_path.rglob("*.json") if "first" in path.read_text()]


def test_a_password_may_be_in_a_file(script: Script, tmp_path: Path) -> None:
    """A command line is visible to every user on the machine."""
    (tmp_path / "password").write_text("secret\n")
    line = ["configs", "--alter", "--user", "ann", "--add-config"]
    _, err, code = run([*line, f"SCRAM-SHA-512=[password=@{tmp_path}/none]"], script.world, tmp_path)
    assert (f"Cannot read {tmp_path}/none" in err, code) == (True, 1)
    assert run([*line, f"SCRAM-SHA-512=[password=@{tmp_path}/password]"], script.world, tmp_path)[2] == 0


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a=b,c=,d=e,f=", {"a": "b", "c": "", "d": "e", "f": ""}),
        ("a=[b,c],d=e", {"a": "b,c", "d": "e"}),
        ("a = b , c = [d, e]", {"a": "b", "c": "d, e"}),
        ("SCRAM-SHA-512=[password=1234=abc]", {"SCRAM-SHA-512": "password=1234=abc"}),
        ("a=b,", {"a": "b"}),
        (",", {}),
    ],
)
def test_add_config_values_are_parsed_as_by_kafkas_tool(text: str, expected: dict[str, str]) -> None:
    assert plan.parse_configs(text) == expected


@pytest.mark.parametrize("text", ["a", "a,=b", "a==", "a=[b,c,d=e", "k=[[1, 2], [3, 4]]"])
def test_malformed_add_config_value_is_an_error(text: str) -> None:
    with pytest.raises(ConfigurationError, match="Invalid entity config"):
        plan.parse_configs(text)


def test_entity_names_and_types_are_paired_in_order() -> None:
    typed = [("entity-type", "users"), ("entity-default", ""), ("entity-type", "clients"), ("entity-name", "c1")]
    assert plan.parse_entities(typed) == ConfigEntities(("users", "clients"), ("", "c1"))
    assert plan.parse_entities([("client", "c1"), ("user", "ann")]) == ConfigEntities(
        ("clients", "users"), ("c1", "ann")
    )
