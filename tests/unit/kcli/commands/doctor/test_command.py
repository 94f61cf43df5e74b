"""kcli doctor: its JSON output follows the schema, and it sends no more requests than the checks need."""

import json
from pathlib import Path

import jsonschema
import pytest

from kcli.doctor.plan import CHECKS
from tests.support.fake_admin.world import Script, World, run

ROOT = Path(__file__).parents[5]
SCHEMA = json.loads((ROOT / "schemas/output/doctor.schema.json").read_text())


@pytest.fixture
def world(tmp_path: Path) -> World:
    script = Script(tmp_path)
    script("broker 1 2\ntopic t 2:12:12\ntopic s 1:1:1\nroom 1 100 1\nmute 2\ngroup app Classic consumer Empty")
    return script.world


@pytest.mark.parametrize("line", ["", "--list", "leaders", "disks --skip disks"])
def test_doctor_json_output_matches_its_schema(line: str, world: World, tmp_path: Path) -> None:
    out, _, _ = run(["doctor", *line.split(), "--output", "json"], world, tmp_path)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


def test_doctor_sends_only_the_requests_that_the_selected_check_needs(world: World, tmp_path: Path) -> None:
    run(["doctor", "leaders"], world, tmp_path)
    assert {*world.requests} == {
        "describe_cluster", "api_versions", "describe_topics", "describe_configs", "list_partition_reassignments"
    }  # fmt: skip


def test_doctor_checks_reference_lists_every_check_once() -> None:
    table = (ROOT / "docs/reference/doctor-checks.md").read_text().partition("| check |")[2].partition("\n\n")[0]
    assert [line.split("`")[1] for line in table.splitlines()[2:]] == [*CHECKS]


def test_suggested_commands_include_the_context_if_given_and_always_in_json(tmp_path: Path) -> None:
    """A command from the JSON output may be run in a shell with a different current context."""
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
