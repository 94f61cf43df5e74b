"""kcli get-offsets, delete-records and groups follow their JSON output schemas, and send no useless requests."""

import json
from pathlib import Path

import jsonschema
import pytest

from tests.support.fake_admin.world import Script, World, run
from tests.support.running.terminal import TerminalText

SCHEMAS = Path(__file__).parents[4] / "schemas/output"
FILE = '{"partitions": [{"topic": "t", "partition": 0, "offset": 2}, {"topic": "t", "partition": 1, "offset": 2}]}'


@pytest.fixture
def world(tmp_path: Path) -> World:
    script = Script(tmp_path)
    script("broker 1\ntopic t 1:1:1 -:1:\nlog t 0 1 9 1000 5\ngroup g Classic consumer Empty")
    (tmp_path / "records.json").write_text(FILE)
    return script.world


@pytest.mark.parametrize(
    ("line", "requests"),
    [
        ("get-offsets --time 1001", ["describe_topics", "list_offsets"]),
        ("get-offsets", ["describe_topics", "list_offsets"]),
        ("delete-records --offset-json-file records.json", ["describe_topics", "describe_topics", "delete_records"]),
        (
            "delete-records --offset-json-file records.json --dry-run",
            ["list_offsets", "list_offsets", "describe_configs"],
        ),
        ("groups --list", ["list_groups"]),
    ],
)
def test_json_matches_its_schema(line: str, requests: list[str], world: World, tmp_path: Path) -> None:
    out, _, _ = run([*line.split(), "--output", "json"], world, tmp_path)
    schema = json.loads((SCHEMAS / f"{line.split()[0]}.schema.json").read_text())
    jsonschema.Draft202012Validator(schema).validate(json.loads(out))
    assert world.requests == requests


@pytest.mark.parametrize(
    "line",
    [
        "get-offsets --topic absent --partitions x",
        "get-offsets --time noon",
        "get-offsets --topic-partitions t:x",
        "delete-records --offset-json-file absent.json",
        "groups --list --group-type bogus",
    ],
)
def test_mistakes_are_reported_before_connecting(line: str, world: World, tmp_path: Path) -> None:
    _, _, code = run(line.split(), world, tmp_path)
    assert (code, world.requests) == (1, [])


@pytest.mark.parametrize(("answer", "code", "start"), [("y\n", 0, 2), ("n\n", 1, 1)])
def test_delete_records_on_a_terminal_shows_a_preview_and_prompts(
    answer: str, code: int, start: int, world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "one.json").write_text('{"partitions": [{"topic": "t", "partition": 0, "offset": 2}]}')
    monkeypatch.setattr("sys.stdin", TerminalText(answer))
    _, err, ended = run(["delete-records", "--offset-json-file", "one.json"], world, tmp_path)
    assert "1 record(s) of 1 partition(s) would be deleted\nTo skip this prompt, add --yes.\n" in err
    assert "add --yes.\nDelete these records at localhost:9092? [y/N]: " in err
    assert (ended, world.logs["t", 0].start) == (code, start)
    assert "no records to delete" not in err


@pytest.mark.parametrize(("offset", "code"), [(1, 0), (1_000_000, 1)])
def test_delete_records_on_a_terminal_says_that_there_was_nothing_to_delete_unless_it_fails(
    offset: int, code: int, world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.stdin", TerminalText(""))
    (tmp_path / "one.json").write_text(f'{{"partitions": [{{"topic": "t", "partition": 0, "offset": {offset}}}]}}')
    _, err, ended = run(["delete-records", "--offset-json-file", "one.json"], world, tmp_path)
    assert (ended, world.logs["t", 0].start) == (code, 1)
    assert ("There were no records to delete." in err) == (code == 0)
