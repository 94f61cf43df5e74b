"""kcli doctor: its JSON output follows the schema, and it sends no more requests than the checks need."""

import json
from pathlib import Path

import jsonschema
import pytest

from kcli.doctor.plan import CHECKS
from tests.support.world import Script, World, run

ROOT = Path(__file__).parents[5]
SCHEMA = json.loads((ROOT / "schemas/output/doctor.schema.json").read_text())


@pytest.fixture
def world(tmp_path: Path) -> World:
    script = Script(tmp_path)
    script("broker 1 2\ntopic t 2:12:12\ntopic s 1:1:1\nroom 1 100 1\nmute 2\ngroup app Classic consumer Empty")
    return script.world


@pytest.mark.parametrize("line", ["", "--list", "leaders", "disks --skip disks"])
def test_data_keep_to_their_schema(line: str, world: World, tmp_path: Path) -> None:
    out, _, _ = run(["doctor", *line.split(), "--output", "json"], world, tmp_path)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


def test_no_more_is_asked_than_the_checks_need(world: World, tmp_path: Path) -> None:
    run(["doctor", "leaders"], world, tmp_path)
    assert {*world.asked} == {
        "describe_cluster", "api_versions", "describe_topics", "describe_configs", "list_partition_reassignments"
    }  # fmt: skip


def test_the_page_names_every_check_once() -> None:
    table = (ROOT / "docs/reference/doctor-checks.md").read_text().partition("| check |")[2].partition("\n\n")[0]
    assert [line.split("`")[1] for line in table.splitlines()[2:]] == [*CHECKS]


def test_the_lines_name_the_context_if_it_was_typed_and_always_in_json(tmp_path: Path) -> None:
    """A line from JSON may run in a shell with another current context."""
    script = Script(tmp_path)
    script("broker 1\ntopic orders -:1:1")
    run(["context", "set", "my prod", "--bootstrap-server", "a:1"], None, tmp_path)

    def last_words(*options: str) -> set[str]:
        out, _, _ = run(["doctor", *options], script.world, tmp_path)
        return {line.rpartition(" --")[2] for line in out.splitlines() if line.strip(' "').startswith("kcli ")}

    assert last_words("--context", "my prod") == {"context 'my prod'"}
    assert {words.rstrip('",') for words in last_words("--json")} == {"context 'my prod'"}
    assert last_words()
    assert "context 'my prod'" not in last_words()
