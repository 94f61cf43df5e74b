"""kcli streams-groups: its JSON output follows the schema."""

import json
from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.project.schemas import validate

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/streams-groups.schema.json").read_text())
WORLD = """broker 1
topic words 1:1:1
topic count-changelog 1:1:1
log words 0 0 7
streams live Stable
part live 0 words - -
thread live m-1 0:0
streams count Empty
part count 0 words - count-changelog,count-gone-changelog
commit count words 0 5"""


@pytest.mark.parametrize(
    "line",
    [
        "--list",
        "--describe --all-groups",
        "--describe --all-groups --members",
        "--reset-offsets --group count --all-input-topics --to-latest --dry-run",
        "--reset-offsets --group count --all-input-topics --to-latest --execute --delete-all-internal-topics",
        "--delete-offsets --group count --input-topic words --input-topic absent",
        "--delete --group count --group live --delete-all-internal-topics",
    ],
)
def test_json_matches_its_schema(line: str, tmp_path: Path) -> None:
    script = Script(tmp_path)
    script(WORLD)
    out, err, _ = run(["streams-groups", *line.split(), "--output", "json"], script.world, tmp_path)
    assert out, err
    validate(json.loads(out), SCHEMA)


def test_internal_topics_are_kept_if_offsets_could_not_be_deleted(tmp_path: Path) -> None:
    """Otherwise the application would resume at its old offsets, without its state."""
    script = Script(tmp_path)
    script(WORLD + "\nrefuse 30 alter_group_offsets")
    line = "--reset-offsets --group count --all-input-topics --to-earliest --execute --delete-all-internal-topics"
    assert run(["streams-groups", *line.split()], script.world, tmp_path)[2] == 1
    assert "count-changelog" in script.world.topics
