"""kcli share-groups: its JSON output follows the schema."""

import json
from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.project.schemas import validate

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/share-groups.schema.json").read_text())
WORLD = """broker 1
topic pays 1:1:1
log pays 0 0 7
share work Stable
reader work m-1 pays:0
begin work pays 0 -
share held Empty
begin held pays 0 2 5"""


@pytest.mark.parametrize(
    "line",
    [
        "--list",
        "--describe --all-groups",
        "--describe --all-groups --members",
        "--describe --group held --group absent",
        "--reset-offsets --group held --all-topics --to-latest --dry-run",
        "--reset-offsets --group held --all-topics --to-latest --execute ; undo ; history",
        "--delete-offsets --group held --topic pays --topic absent",
        "--delete --group held --group work",
    ],
)
def test_json_matches_its_schema(line: str, tmp_path: Path) -> None:
    script = Script(tmp_path)
    script(WORLD)
    for call in line.split(" ; "):
        out, err, _ = run(["share-groups", *call.split(), "--output", "json"], script.world, tmp_path)
        assert out, err
        validate(json.loads(out), SCHEMA)


def test_undo_of_a_share_group_reset_restores_only_start_offsets_that_existed(tmp_path: Path) -> None:
    """A partition that was not read has no start offset to restore."""
    script = Script(tmp_path)
    script(WORLD + "\ntopic new 1:1:1\nlog new 0 0 3")
    for call in ("--reset-offsets --group held --topic pays --topic new --to-latest --execute", "undo"):
        assert run(["share-groups", *call.split()], script.world, tmp_path)[2] == 0
    begins = {partition: start and start.offset for partition, start in script.world.begins["held"].items()}
    assert begins == {("pays", 0): 2, ("new", 0): 3}
