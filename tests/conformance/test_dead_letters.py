"""kcli dead-letters with a real broker: what a replay sends, what it leaves, and what a second run does."""

import json
from pathlib import Path

import jsonschema
import pytest

from tests.support.clients import consume, create_topic, produce

SCHEMA = json.loads((Path(__file__).parents[2] / "schemas/output/dead-letters.schema.json").read_text())


@pytest.fixture
def kcli(calls, broker, tmp_path):
    def call(line: str, exit_code: int = 0) -> dict:
        result = calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap, "--output", "json"], b"", tmp_path)
        assert result.returncode == exit_code, result.stderr
        data = json.loads(result.stdout)
        if line.startswith("dead-letters"):
            jsonschema.validate(data, SCHEMA)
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


def test_after_a_refusal_the_next_run_sends_only_what_has_not_arrived(broker, kcli) -> None:
    origin, letters = create_topic(broker.bootstrap, max_message_bytes="1000"), create_topic(broker.bootstrap)
    sent = [b"a", b"b", bytes(2000), b"d"]
    produce(broker.bootstrap, letters, sent, headers=failed_in(origin))
    refused = kcli(f"dead-letters replay {letters}", exit_code=1)
    assert (refused["replayed"], refused["unconfirmed"]) == ([], 4)
    kcli(f"configs --alter --topic {origin} --add-config max.message.bytes=9000")
    assert kcli(f"dead-letters replay {letters}")["replayedBefore"] == 2
    assert values(broker, origin) == sent


def test_single_letters_are_chosen_by_their_place_key_or_text(broker, kcli) -> None:
    origin, letters = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, letters, [b"a", b"b", b"c", b"needle"], headers=failed_in(origin))
    produce(broker.bootstrap, letters, [b"e"], key=b"ann", headers=failed_in(origin))
    kcli(f"dead-letters replay {letters} --letter 0/2 --letter 0/0")
    kcli(f"dead-letters {letters} replay --key ann")
    kcli(f"dead-letters replay {letters} --grep needle")
    assert values(broker, origin) == [b"a", b"c", b"e", b"needle"]
