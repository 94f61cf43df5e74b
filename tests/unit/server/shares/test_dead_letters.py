"""What dead letters say, and which topics are right for them."""

import pytest

from kcli_protocol.records import batch, body
from kcli_protocol.records.batch import Record
from kcli_server.shares.dead_letters import DeadLetterTopic, Source, batches_of, letters_of
from kcli_server.shares.in_flight_batches import DeadRecords

SOURCE = Source("workers", "orders", 3)
DEAD = DeadRecords(10, 12, delivery_count=2, rejected=True)


def letters(originals=(), dead=DEAD):
    return letters_of(SOURCE, dead, range(dead.first_offset, dead.last_offset + 1), dict(originals), now_ms=5000)


def test_a_letter_names_the_record_and_the_reason():
    letter = letters()[1]
    assert (letter.timestamp, letter.key, letter.value) == (5000, None, None)
    assert letter.headers == (
        ("__dlq.errors.topic", b"orders"),
        ("__dlq.errors.partition", b"3"),
        ("__dlq.errors.offset", b"11"),
        ("__dlq.errors.group", b"workers"),
        ("__dlq.errors.delivery.count", b"2"),
        ("__dlq.errors.message", b"Offset rejected by client."),
    )


def test_a_record_that_was_delivered_too_often_has_its_own_reason():
    letter = letters(dead=DeadRecords(10, 10, delivery_count=5, rejected=False))[0]
    assert letter.headers[-1] == ("__dlq.errors.message", b"Offset delivery count exceeded the threshold.")


def test_a_copy_has_the_key_and_the_value_but_not_the_headers():
    original = Record(11, 17, b"key", b"value", (("trace", b"1"),))
    assert [(letter.key, letter.value) for letter in letters({11: original})] == [
        (None, None),
        (b"key", b"value"),
        (None, None),
    ]
    assert "trace" not in dict(letters({11: original})[1].headers)


def test_letters_are_in_as_many_batches_as_the_topic_needs():
    originals = {offset: Record(offset, 0, None, b"x" * 400) for offset in (10, 11)}
    originals[12] = Record(12, 0, None, b"x" * 5000)
    batches = batches_of(letters(originals), max_bytes=1000)
    assert [batch.header(data).count for data in batches] == [1, 1, 1]
    sizes = [len(record.value or b"") for data in batches for record in body.of_batch(data)]
    assert sizes == [400, 400, 0], "a copy that is too large is left out"


RIGHT = DeadLetterTopic("dlq.orders", exists=True, enabled=True, prefix="dlq.", can_create=False)


@pytest.mark.parametrize(
    ("topic", "words"),
    [
        (RIGHT, None),
        (RIGHT._replace(name="orders", prefix=""), None),
        (RIGHT._replace(exists=False, enabled=False, can_create=True), None),
        (RIGHT._replace(name=""), "is empty"),
        (RIGHT._replace(name="__dead"), "cannot start with __"),
        (RIGHT._replace(enabled=False), "DLQ is not enabled"),
        (RIGHT._replace(exists=False), "does not exist and auto create is disabled"),
        (RIGHT._replace(name="orders"), "does not comply with the DLQ topic prefix"),
    ],
)
def test_a_topic_has_to_exist_be_enabled_and_have_the_prefix(topic, words):
    refusal = topic.refusal("workers")
    assert refusal is None if words is None else words in refusal
