"""kcli dead-letters with a real broker: what a replay sends, what it leaves, and what a second run does."""

import json
import random
from pathlib import Path

import pytest

from kcli.client.connection import Connection
from kcli.records.ranges.source import RangeSource
from tests.support.clients import consume, create_topic, produce
from tests.support.nodes import HOST, OPEN_WITH_ACLS
from tests.support.schemas import validate

SCHEMA = json.loads((Path(__file__).parents[2] / "schemas/output/dead-letters.schema.json").read_text())
NOISE = random.Random(0).randbytes(2000)


@pytest.fixture
def kcli(calls, broker, tmp_path):
    def call(line: str, exit_code: int = 0) -> dict:
        result = calls.kcli(
            [*line.split(), "--bootstrap-server", broker.bootstrap, "--output", "json"],
            b"",
            tmp_path,
            environment={"XDG_STATE_HOME": str(tmp_path)},
        )
        assert result.returncode == exit_code, result.stderr
        data = json.loads(result.stdout)
        if line.startswith("dead-letters"):
            validate(data, SCHEMA)
        return data

    return call


def failed_in(origin: str, exception: str = "Timeout", **more: str) -> list[tuple[str, str]]:
    facts = {"topic": origin, "partition": "0", "exception.class.name": exception, **more}
    return [(f"__connect.errors.{name}", value) for name, value in facts.items()]


def values(broker, topic: str) -> list[bytes | None]:
    return [record.value for record in consume(broker.bootstrap, topic)]


def test_each_letter_is_replayed_once_whatever_the_options_of_later_runs(broker, kcli) -> None:
    origin, letters = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, letters, [b"a"], headers=failed_in(origin, "Invalid"))
    produce(broker.bootstrap, letters, [b"b", b"c"], headers=failed_in(origin))
    assert kcli(f"dead-letters replay {letters} --dry-run")["replayed"] == [{"origin": origin, "count": 3}]
    assert kcli(f"dead-letters replay {letters} --reason timeout --max 1")["more"]
    assert [(row["count"], row["replayed"]) for row in kcli(f"dead-letters {letters}")["groups"]] == [(2, 1), (1, 0)]
    assert kcli(f"dead-letters replay {letters}")["replayedBefore"] == 1
    kcli(f"dead-letters replay {letters} --reason invalid --again")
    assert values(broker, origin) == [b"b", b"a", b"c", b"a"]


def test_letters_that_cannot_be_replayed_are_listed_and_the_others_are_sent(broker, kcli) -> None:
    origin, letters = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, origin, [b"original"], key=b"k")
    for value, headers in (
        (None, failed_in(origin, offset="0")),
        (None, failed_in(origin, offset="99")),
        (b"a", []),
        (b"b", failed_in(f"{origin}-missing")),
        (b"c", failed_in(letters)),
        (b"d", [*failed_in(origin), ("kcli.replay.attempts", "3")]),
    ):
        produce(broker.bootstrap, letters, [value], headers=headers)
    left = kcli(f"dead-letters replay {letters}", exit_code=1)["left"]
    reasons = ["no-original", "no-origin", "bad-origin", "bad-origin", "max-attempts"]
    assert [(row["letters"][0]["offset"], row["reason"]) for row in left] == list(enumerate(reasons, start=1))
    assert values(broker, origin) == [b"original", b"original"]


def reasons(data: dict) -> dict[int, str]:
    return {letter["offset"]: row["reason"] for row in data["left"] for letter in row["letters"]}


def test_a_letter_that_is_too_large_is_left_until_its_origin_takes_it(broker, kcli) -> None:
    origin, letters = create_topic(broker.bootstrap, max_message_bytes="1000"), create_topic(broker.bootstrap)
    produce(broker.bootstrap, letters, [b"a", NOISE, bytes(50_000), b"d"], headers=failed_in(origin))
    for dry_run in ("--dry-run", ""):
        assert reasons(kcli(f"dead-letters replay {letters} {dry_run}", exit_code=1)) == {1: "refused"}
    kcli(f"configs --alter --topic {origin} --add-config max.message.bytes=9000")
    assert kcli(f"dead-letters replay {letters}")["replayedBefore"] == 3
    assert values(broker, origin) == [b"a", bytes(50_000), b"d", NOISE]


def test_after_a_kill_the_next_run_sends_only_what_has_not_arrived(broker, kcli, tmp_path) -> None:
    origin, letters = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, letters, [b"a", b"b", b"c"], headers=failed_in(origin))
    kcli(f"dead-letters replay {letters} --max 2")
    with RangeSource(Connection(((HOST, broker.port),), {}), committed=False) as source:
        (batch,) = source.read(source.resolve(source.partitions([origin])))
    # This is the journal of a run that was killed when two of its three records had arrived.
    start = [batch.head.producer_id, batch.head.producer_epoch, 0, 0]
    pending = [{"topic": origin, "partition": 0, "start": start, "letters": [[0, 0], [0, 1], [0, 2]]}]
    (journal,) = tmp_path.rglob("dead-letters/*.json")
    journal.write_text(json.dumps(json.loads(journal.read_text()) | {"replayed": [], "pending": pending}))
    assert kcli(f"dead-letters replay {letters}")["replayedBefore"] == 2
    assert values(broker, origin) == [b"a", b"b", b"c"]


def test_a_compacted_origin_keeps_its_newer_values_unless_the_user_asks(broker, kcli) -> None:
    origin, letters = create_topic(broker.bootstrap, cleanup_policy="compact"), create_topic(broker.bootstrap)
    for offset, key in enumerate((b"changed", b"deleted", b"same")):
        produce(broker.bootstrap, origin, [b"old"], key=key)
        produce(broker.bootstrap, letters, [b"old"], key=key, headers=failed_in(origin, offset=str(offset)))
    produce(broker.bootstrap, letters, [b"no key"], headers=failed_in(origin))
    produce(broker.bootstrap, origin, [b"new"], key=b"changed")
    produce(broker.bootstrap, origin, [None], key=b"deleted")
    left = reasons(kcli(f"dead-letters replay {letters}", exit_code=1))
    assert left == {0: "superseded", 1: "superseded", 3: "refused"}
    kcli(f"dead-letters replay {letters} --letter 0/1 --overwrite")
    assert [record.key for record in consume(broker.bootstrap, origin)[5:]] == [b"same", b"deleted"]


def test_a_user_who_may_only_write_learns_of_refusals_from_the_broker(calls, broker_kind, tmp_path) -> None:
    settings = OPEN_WITH_ACLS | {"super.users": "User:other", "allow.everyone.if.no.acl.found": "true"}
    with broker_kind(tmp_path / "broker", settings) as broker:

        def call(line: str):
            return calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap], b"", tmp_path)

        create_topic(broker.bootstrap, "orders", max_message_bytes="1000", cleanup_policy="compact")
        for topic in ("closed", "letters"):
            create_topic(broker.bootstrap, topic)
        produce(broker.bootstrap, "letters", [b"a"], key=b"k", headers=failed_in("closed"))
        produce(broker.bootstrap, "letters", [b"b", NOISE, bytes(50_000)], key=b"k", headers=failed_in("orders"))
        produce(broker.bootstrap, "letters", [b"no key"], headers=failed_in("orders"))
        produce(broker.bootstrap, "letters", [b"c"], key=b"k", headers=failed_in("orders"))
        grant = "acls --add --allow-principal User:ANONYMOUS --operation"
        call(f"{grant} Describe --topic closed")
        call(f"{grant} Write --topic orders")
        result = call("dead-letters replay letters --output json")
        assert (result.returncode, reasons(json.loads(result.stdout))) == (1, dict.fromkeys((0, 2, 4), "refused"))
        assert b"If orders is compacted, a replay may overwrite newer values." in result.stderr
        call(f"{grant} Read --topic orders")
        assert values(broker, "orders") == [b"b", bytes(50_000), b"c"]


def test_single_letters_are_chosen_by_their_place_key_or_text(broker, kcli) -> None:
    origin, letters = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, letters, [b"a", b"b", b"c", b"needle"], headers=failed_in(origin))
    produce(broker.bootstrap, letters, [b"e"], key=b"ann", headers=failed_in(origin))
    kcli(f"dead-letters replay {letters} --letter 0/2 --letter 0/0")
    kcli(f"dead-letters {letters} replay --key ann")
    kcli(f"dead-letters replay {letters} --grep needle")
    assert values(broker, origin) == [b"a", b"c", b"e", b"needle"]
