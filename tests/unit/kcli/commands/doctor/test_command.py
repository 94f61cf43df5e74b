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


def test_the_lines_name_the_cluster_that_the_current_context_names(tmp_path: Path) -> None:
    """The command may be pasted in a terminal with another current context."""
    script = Script(tmp_path)
    script("broker 1\ntopic orders -:1:1")
    run(["context", "set", "my prod", "--bootstrap-server", "a:1"], None, tmp_path)
    out, _, _ = run(["doctor"], script.world, tmp_path)
    lines = [line for line in out.splitlines() if line.strip().startswith("kcli ")]
    assert lines
    assert all(line.endswith(" --context 'my prod'") for line in lines)
