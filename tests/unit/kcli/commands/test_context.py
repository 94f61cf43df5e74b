"""kcli context: its JSON output follows the schema, and commands connect to the chosen context."""

import json
import re
from pathlib import Path

import jsonschema
import pytest

from kcli import server_files
from kcli.client.pipeline import known_configs
from kcli.command_line import options
from kcli.commands.context import aligned
from kcli_protocol.properties import parse_to_dict
from tests.support.fake_admin.world import run

DOCS = Path(__file__).parents[4] / "docs"
PAGES = (DOCS / "guides/connecting.md").read_text() + (DOCS / "reference/connections.md").read_text()
SCHEMA = json.loads((Path(__file__).parents[4] / "schemas/output/context.schema.json").read_text())


@pytest.mark.parametrize("line", ["list", "set a --bootstrap-server x:1", "use here", "delete here", "repair"])
def test_json_matches_its_schema(line: str, tmp_path: Path) -> None:
    run(["context", "set", "here", "--bootstrap-server", "h:1"], None, tmp_path)
    out, err, code = run(["context", *line.split(), "--output", "json"], None, tmp_path)
    assert (err, code) == ("", 0)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


def test_commands_connect_to_the_current_context(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    run(["context", "set", "here", "--bootstrap-server", "h:1"], None, tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.delenv("KCLI_BOOTSTRAP_SERVER", raising=False)
    assert options.connect_to(None, None).bootstrap == (("h", 1),)


def test_suggested_context_repair_command_fixes_a_corrupt_config_file(tmp_path: Path) -> None:
    (tmp_path / "kcli-kafka").mkdir()
    (tmp_path / "kcli-kafka/config.toml").write_text('[contexts.a]\nbootstrap-server = "a:1"\n[contexts.a]\n')
    for line in ("context set b --bootstrap-server b:1", "topics --list"):
        _, err, code = run(line.split(), None, tmp_path)
        assert (err.endswith(": kcli context repair\n"), code) == (True, 1)
    assert run(["context", "repair"], None, tmp_path)[0].startswith("Kept: a. ")
    assert run(["context", "set", "b", "--bootstrap-server", "b:1"], None, tmp_path)[2] == 0


def test_properties_examples_in_the_docs_use_only_known_configs() -> None:
    files = re.findall(r"```properties\n(.*?)```", PAGES, re.DOTALL)
    assert len(files) > 3
    assert not [
        unknown
        for file in files
        if (unknown := known_configs.unknown_configs(parse_to_dict(file), server_files.broker_configs))
    ]


def test_the_list_is_aligned_for_a_terminal() -> None:
    lines = ["* a\ta:1\t/a.properties\n", "  production-europe\tbroker:1\n"]
    assert aligned(lines) == ["* a                  a:1       /a.properties\n", "  production-europe  broker:1\n"]
