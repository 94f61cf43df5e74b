"""kcli leader-election: its JSON output follows the schema, and it sends no useless requests."""

import json
from pathlib import Path

import jsonschema
import pytest

from tests.support.fake_admin.world import Script, World, run
from tests.support.running.terminal import TerminalText

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/leader-election.schema.json").read_text())
ALL = "--election-type preferred --all-topic-partitions"


@pytest.fixture
def world(tmp_path: Path) -> World:
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic orders 2:123:123 2:231:231 3:123:23")
    return script.world


@pytest.mark.parametrize("line", [ALL, f"{ALL} --dry-run", f"{ALL} --batch-size 5"])
def test_json_matches_its_schema(line: str, world: World, tmp_path: Path) -> None:
    out, _, _ = run(["leader-election", *line.split(), "--output", "json"], world, tmp_path)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


@pytest.mark.parametrize(
    ("line", "requests"),
    [
        (ALL, ["elect_leaders"]),
        (f"{ALL} --dry-run", ["describe_topics", "describe_cluster"]),
        (f"{ALL} --batch-size 1", ["describe_topics", "describe_cluster", "elect_leaders"]),
        ("--election-type preferred --path-to-json-file empty.json", []),
        ("--election-type preferred --topic orders", []),
    ],
)
def test_no_unneeded_requests_are_sent(line: str, requests: list[str], world: World, tmp_path: Path) -> None:
    (tmp_path / "empty.json").write_text('{"partitions": []}')
    run(["leader-election", *line.split()], world, tmp_path)
    assert world.requests == requests


def test_leaders_are_elected_in_batches(tmp_path: Path) -> None:
    script = Script(tmp_path)
    script("broker 1 2\ntopic orders 2:12:12 2:12:12 2:12:12")
    line = f"{ALL} --batch-size 2 --batch-pause-ms 0"
    out, err, code = run(["leader-election", *line.split()], script.world, tmp_path)
    assert (err, code, script.world.requests.count("elect_leaders")) == ("", 0, 2)
    assert out == ("Successfully completed leader election (PREFERRED) for partitions orders-0, orders-1, orders-2\n")


@pytest.mark.parametrize(("typed", "leader", "code"), [("y\n", 2, 0), ("n\n", None, 1)])
def test_unclean_election_prompts_for_confirmation_on_a_terminal(
    typed: str, leader: int | None, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    script = Script(tmp_path)
    script("broker 2\ntopic orders -:12:1")
    monkeypatch.setattr("sys.stdin", TerminalText(typed))
    line = "--election-type unclean --all-topic-partitions"
    _, err, ended = run(["leader-election", *line.split()], script.world, tmp_path)
    assert "orders-0: leader none -> 2" in err
    assert (script.world.topics["orders"].partitions[0].leader, ended) == (leader, code)


def test_a_mistyped_topic_is_reported(world: World, tmp_path: Path) -> None:
    line = "--election-type preferred --topic ordrs --partition 0"
    assert run(["leader-election", *line.split()], world, tmp_path)[1].endswith("Did you mean orders?\n")
