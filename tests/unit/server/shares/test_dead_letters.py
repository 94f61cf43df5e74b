"""The contents of dead-letter records, and which topics may receive them."""

import pytest

from kcli_protocol.records import batch, body
from kcli_protocol.records.batch import Record
from kcli_server.shares.dead_letters import DeadLetterTopic, Source, batches_of, dead_letters_of
from kcli_server.shares.in_flight_batches import DeadRecords

SOURCE = Source("workers", "orders", 3)
DEAD = DeadRecords(10, 12, delivery_count=2, rejected=True)


def dead_letter_records(originals=(), dead=DEAD):
    return dead_letters_of(SOURCE, dead, range(dead.first_offset, dead.last_offset + 1), dict(originals), now_ms=5000)


def test_dead_letter_headers_identify_the_source_record_and_the_reason():
    record = dead_letter_records()[1]
    assert (record.timestamp, record.key, record.value) == (5000, None, None)
    assert record.headers == (
        ("__dlq.errors.topic", b"orders"),
        ("__dlq.errors.partition", b"3"),
        ("__dlq.errors.offset", b"11"),
        ("__dlq.errors.group", b"workers"),
        ("__dlq.errors.delivery.count", b"2"),
        ("__dlq.errors.message", b"Offset rejected by client."),
    )


def test_dead_letter_for_exceeded_delivery_count_has_its_own_message():
    record = dead_letter_records(dead=DeadRecords(10, 10, delivery_count=5, rejected=False))[0]
    assert record.headers[-1] == ("__dlq.errors.message", b"Offset delivery count exceeded the threshold.")


def test_dead_letter_copies_the_original_key_and_value_but_not_headers():
    original = Record(11, 17, b"key", b"value", (("trace", b"1"),))
    assert [(record.key, record.value) for record in dead_letter_records({11: original})] == [
        (None, None),
        (b"key", b"value"),
        (None, None),
    ]
    assert "trace" not in dict(dead_letter_records({11: original})[1].headers)


def test_dead_letter_records_are_split_into_batches_within_max_bytes():
    originals = {offset: Record(offset, 0, None, b"x" * 400) for offset in (10, 11)}
    originals[12] = Record(12, 0, None, b"x" * 5000)
    batches = batches_of(dead_letter_records(originals), max_bytes=1000)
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
def test_dead_letter_topic_must_exist_be_enabled_and_have_the_prefix(topic, words):
    rejection = topic.rejection("workers")
    assert rejection is None if words is None else words in rejection
