"""kcli lag: its JSON output follows the schema, it sends few requests, and slow brokers do not delay others."""

import json
import struct
from pathlib import Path

import jsonschema
import pytest

from kcli.client.model import ANY_TOPIC, TopicPartition
from kcli.client.pipeline.encoding import OpenBatch
from kcli.errors import BrokerError
from kcli.groups import unread_records
from kcli.groups.plan.unread_records import KnownLog as Known
from kcli.groups.plan.unread_records import UnreadRecords, count_unread
from kcli.groups.render.group_list import HIDDEN_OFFSETS
from tests.support.fake_admin.world import Script, World, run
from tests.support.fake_admin.world_groups import Log

SCHEMA = json.loads((Path(__file__).parents[4] / "schemas/output/lag.schema.json").read_text())
ONE = TopicPartition("t", 0)


@pytest.fixture
def world(tmp_path: Path) -> World:
    script = Script(tmp_path)
    script("broker 1\ntopic t 1:1:1\nlog t 0 0 9 1000 5\ngroup app Classic consumer Empty\ncommit app t 0 5")
    return script.world


@pytest.mark.parametrize(
    "line", ["--interval 0.01", "--interval 0", "--interval 0.01 --max-lag 0", "--interval 0.01 --topic none.*"]
)
def test_json_matches_its_schema(line: str, world: World, tmp_path: Path) -> None:
    out, _, _ = run(["lag", *line.split(), "--output", "json"], world, tmp_path)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


@pytest.mark.parametrize(
    ("topic", "error"),
    [
        ("none", "Topic 'none' does not exist"),
        ("t,none", "Topic 'none' does not exist"),
        ("t, no.such", "Topic 'no.such' does not exist"),
        (",", "Topic ',' does not exist"),
        ("", "--topic is empty"),
        (" ", "--topic is empty"),
    ],
)
def test_a_mistyped_topic_does_not_pass_a_limit(topic: str, error: str, world: World, tmp_path: Path) -> None:
    out, err, code = run(["lag", "--interval", "0", "--topic", topic, "--max-lag", "9"], world, tmp_path)
    assert (out, err.splitlines()[0], code) == ("", error, 1)


def test_a_pattern_may_have_an_alternative_that_matches_no_topic(world: World, tmp_path: Path) -> None:
    out, _, code = run(["lag", "--interval", "0", "--topic", "t|none", "--max-lag", "0"], world, tmp_path)
    assert (out.splitlines()[1].split()[:4], code) == (["app", "Empty", "0", "4"], 2)


def test_a_group_without_offsets_passes_a_limit_if_no_topic_is_hidden(tmp_path: Path) -> None:
    script = Script(tmp_path)
    script("broker 1\ngroup new Classic consumer Empty")
    assert run(["lag", "new", "--interval", "0", "--max-lag", "0"], script.world, tmp_path)[1:] == ("", 0)


def deny_other_topics(topics: list[str], denied: set[str]) -> tuple[()]:
    denied.add(ANY_TOPIC)
    return ()


@pytest.mark.parametrize(("state", "member", "is_noted"), [("Empty", "", True), ("Stable", "member app m t:0", False)])
def test_only_a_stopped_group_may_have_offsets_in_hidden_topics(state, member, is_noted, tmp_path, monkeypatch) -> None:
    script = Script(tmp_path)
    script("broker 1\ntopic t 1:1:1\nlog t 0 0 9 1000 5")
    script(f"group app Classic consumer {state}\ncommit app t 0 5\n{member}")
    monkeypatch.setattr(script.world, "list_partitions", deny_other_topics)
    assert (HIDDEN_OFFSETS in run(["lag", "--interval", "0"], script.world, tmp_path)[1]) == is_noted


def test_a_user_who_sees_no_topic_gets_the_table_of_groups(tmp_path: Path, monkeypatch) -> None:
    script = Script(tmp_path)
    script("broker 1\ngroup new Classic consumer Empty")
    monkeypatch.setattr(script.world, "list_partitions", deny_other_topics)
    assert run(["lag", "--columns", "group"], script.world, tmp_path) == ("new\n", f"{HIDDEN_OFFSETS}\n", 0)


def test_on_a_terminal_a_glob_may_match_the_visible_topics(world: World, tmp_path: Path, monkeypatch) -> None:
    world.groups.clear()
    monkeypatch.setattr(world, "list_partitions", deny_other_topics)
    assert run(["lag", "-t", "*t"], world, tmp_path, columns=80)[2] == 0
    _, err, code = run(["lag", "-t", "u*"], world, tmp_path, columns=80)
    assert (code, "Correct the pattern" in err) == (1, True)


def test_lag_sends_only_the_necessary_requests(world: World, tmp_path: Path) -> None:
    run(["lag", "--interval", "0"], world, tmp_path)
    poll = ["list_groups", "describe_groups", "list_group_offsets", "list_partitions", "list_offsets"]
    assert world.requests == [*poll, "list_offsets", "read_records"]


def test_lag_command_fetches_no_records_if_no_group_has_lag(world: World, tmp_path: Path) -> None:
    run(["lag", "--interval", "0", "--topic", "none.*"], world, tmp_path)
    assert world.requests == ["list_groups", "describe_groups", "list_group_offsets", "list_partitions"]


def test_rates_are_computed_from_two_samples(world: World, tmp_path: Path) -> None:
    out, _, _ = run(["lag", "--interval", "0.01", "--output", "json"], world, tmp_path)
    (group,) = json.loads(out)["groups"]
    assert (group["recordsInPerSecond"], group["recordsOutPerSecond"], group["catchUpSeconds"]) == (0.0, 0.0, None)


def test_lag_of_1000_groups_at_adjacent_offsets_needs_only_a_few_fetches(tmp_path: Path) -> None:
    """A thousand groups at different offsets must not cause a thousand requests."""
    script = Script(tmp_path)
    groups = "\n".join(f"group g{at} Classic consumer Empty\ncommit g{at} t 0 {at}" for at in range(1000))
    script(f"broker 1\ntopic t 1:1:1\nlog t 0 0 1000 1700000001000 5\nnow 1700000100000\n{groups}")
    out, _, _ = run(["lag", "--interval", "0", "--output", "json"], script.world, tmp_path)
    assert script.world.requests.count("read_records") <= 10
    assert {group["group"]: group["lagSeconds"] for group in json.loads(out)["groups"]} == {
        f"g{at}": (99_000 - 5 * at) / 1000 for at in range(1000)
    }


@pytest.mark.slow
def test_lag_of_1000_groups_at_distant_offsets_needs_only_a_few_fetches(tmp_path: Path) -> None:
    script = Script(tmp_path)
    groups = "\n".join(f"group g{at} Classic consumer Empty\ncommit g{at} t 0 {1000 * at + 7}" for at in range(1000))
    script(f"broker 1\ntopic t 1:1:1\nlog t 0 0 1000000 1700000001000 5\nnow 1700006000000\n{groups}")
    out, _, _ = run(["lag", "--interval", "0", "--output", "json"], script.world, tmp_path)
    assert script.world.requests.count("read_records") <= 6
    assert {group["group"]: group["lagSeconds"] for group in json.loads(out)["groups"]} == {
        f"g{at}": (5_998_965 - 5000 * at) / 1000 for at in range(1000)
    }


def pieces(world: World, *offsets: int) -> tuple[Known, dict[object, BrokerError]]:
    failed: dict[object, BrokerError] = {}
    pieces = unread_records.read_pieces(world, {ONE: offsets}, failed)  # type: ignore[arg-type]
    return Known(0, 9, pieces.get(ONE, ())), failed


@pytest.mark.parametrize(("offset", "left"), [(0, 9), (5, 4), (8, 1)])
def test_timestamp_of_the_first_unread_record_is_exact_within_a_batch(world: World, offset: int, left: int) -> None:
    known, _ = pieces(world, offset)
    assert count_unread(known, offset) == UnreadRecords(left, True, 1000 + 5 * offset)


def test_truncated_batch_uses_its_base_timestamp_for_the_lag(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    data = Log(0, 9, 1000, 5).batch(0)
    monkeypatch.setattr(world, "read_records", lambda places, whole: {(ONE, 5): data[:70]})
    known, _ = pieces(world, 5)
    assert count_unread(known, 5) == UnreadRecords(4, True, 1000)


def test_messages_of_old_formats_are_supported(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    """Old messages stay on disk until retention deletes them. Source: KIP-32 (version 1 has timestamps)."""

    def message(offset: int, magic: int, ms: int) -> bytes:
        body = (
            struct.pack(">Ibb", 0, magic, 0)
            + (struct.pack(">q", ms) if magic else b"")
            + struct.pack(">i4si", 4, b"key!", -1)
        )
        return struct.pack(">qi", offset, len(body)) + body

    new = OpenBatch(9000)
    new.add(None, b"x", (), 9000)
    header, body = new.close(0).pieces()
    data = message(5, 0, 0) + message(6, 1, 7000) + message(7, 1, 8000) + struct.pack(">q", 8) + header[8:] + body
    monkeypatch.setattr(world, "read_records", lambda places, whole: {(ONE, 5): data})
    known, failed = pieces(world, 5, 6, 8)
    assert [count_unread(known, offset) for offset in (5, 6, 8)] == [
        UnreadRecords(4, True, None),
        UnreadRecords(3, True, 7000),
        UnreadRecords(1, True, 9000),
    ]
    assert not failed


@pytest.mark.parametrize(("limit", "message"), [("", ""), (" --max-lag-seconds 9", "app at t-0: the age of its oldes")])
def test_without_read_access_the_lag_is_in_offsets_only(
    limit: str, message: str, world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(world, "read_records", lambda places, whole: dict.fromkeys(places, BrokerError(29)))
    out, err, code = run(f"lag --interval 0 --output json{limit}".split(), world, tmp_path)
    (partition,) = json.loads(out)["groups"][0]["partitions"]
    assert (partition["lag"], partition["lagIsExact"], partition["lagSeconds"]) == (4, False, None)
    assert (err[: len(message)], code) == (message, int(bool(message)))


def test_an_unreadable_partition_is_reported_and_the_others_are_shown(
    world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        world, "read_records", lambda places, whole: dict.fromkeys(places, bytes(16) + b"\2" + bytes(80))
    )
    out, err, code = run(["lag", "--interval", "0", "--output", "json"], world, tmp_path)
    (group,) = json.loads(out)["groups"]
    assert (group["lag"], group["lagSeconds"], code) == (4, None, 1)
    assert err == "t-0: A record batch has an impossible length\n"


def test_watching_on_a_terminal_shows_the_rates(world: World, tmp_path: Path) -> None:
    out, _, _ = run(["lag", "--watch", "--times", "1"], world, tmp_path, columns=100)
    assert "CATCH-UP" in out


def test_groups_are_selected_by_their_state(world: World, tmp_path: Path) -> None:
    assert run(["groups", "list", "--where", "state=Dead", "--columns", "group"], world, tmp_path)[1:] == ("", 0)


def test_the_second_update_on_a_terminal_has_the_rate_since_the_first(world: World, tmp_path: Path) -> None:
    out, _, _ = run(
        ["lag", "--watch", "--interval", "0.01", "--times", "2", "--columns", "group,in/s"],
        world,
        tmp_path,
        columns=100,
    )
    assert [line.split() for line in out.splitlines() if line.startswith("app")] == [["app", "?"], ["app", "0.0"]]
