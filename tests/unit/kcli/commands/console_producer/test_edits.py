"""A record that is consumed as JSON, edited in one field and produced again changes only in that field.

Its application still finds its schema. Where that is impossible, the line is invalid.
"""

import json
import random
import shlex

import msgpack
import pytest

from kcli.errors import Failure
from kcli.records.registry import AVRO, JSON, PROTOBUF
from kcli.records.serialization.formats import Format
from kcli_protocol.records.batch import Record
from tests.support.running.record_lines import consumed_lines, produced_records, saved_registry
from tests.support.sample_data.versioned_topics import FRAMINGS, ID_HEADER, NOTE, OLD_NOTE, SUBJECT, Topic
from tests.support.thorough import seeds

NEW_NOTE = "new"
SEVEN = "00000000-0000-0000-0000-000000000007"
SEEDS = {AVRO: seeds(2, thorough=60), PROTOBUF: seeds(1, thorough=10), JSON: seeds(1, thorough=20)}


def edited(line, edit):
    fields = json.loads(line)
    return json.dumps(fields | {"value_decoded": edit(fields["value_decoded"])}).encode()


def without(line, *names):
    return json.dumps({name: content for name, content in json.loads(line).items() if name not in names}).encode()


def with_new_note(value):
    if isinstance(value, str):  # hex
        start, _, end = value.rpartition(OLD_NOTE.encode().hex())
        return start + NEW_NOTE.encode().hex() + end
    return value | {NOTE: NEW_NOTE}


def options_of(way, topic, version, message, directory):
    """Return the consumer's format, and the producer's options."""
    if way in ("id", "subject"):
        name = f"{SUBJECT}@{version}"
        return Format(subject=name if way == "subject" else None), f"--schema {name}"
    if way == "file":
        path = topic.file_of(version, directory)
        message_type = message if topic.type == PROTOBUF else None
        options = f"--value-schema {shlex.quote(path)}" + (f" --value-type {message}" if message_type else "")
        return Format(topic.type.lower(), path, message_type), options
    return Format(way), f"--value-format {way}"


def read_by_application(topic, written, record):
    """Return the fields of a produced record, and whether it identifies the schema of the original."""
    message = topic.message_of(written)
    by_id, by_guid = (start + message.indexes for start in topic.schema_ids(written.version))
    if header := dict(record.headers).get(ID_HEADER):
        return message.read(record.value), header in (by_id, by_guid)
    if record.value == message.write(written.fields | {NOTE: NEW_NOTE}):  # its first fields may look like the ID
        return message.read(record.value), False
    return message.read(record.value.removeprefix(by_id)), record.value.startswith(by_id)


@pytest.mark.parametrize("framing", [*FRAMINGS, None])
@pytest.mark.parametrize("schema_type", SEEDS)
def test_an_edit_of_a_record_with_a_schema_changes_one_field(schema_type, framing, tmp_path):
    ways = ["file", "hex", *["json"] * (schema_type == JSON), *["id", "subject"] * (framing is not None)]
    for seed in SEEDS[schema_type]:
        topic = Topic(schema_type, seed, [framing])
        registry_url = saved_registry(topic.schemas, tmp_path / str(seed))
        _, version, message, _, _ = topic.written[seed % 2]
        originals = [written for written in topic.written if (written.version, written.message) == (version, message)]
        for way in ways:
            value_format, options = options_of(way, topic, version, message, tmp_path)
            lines = consumed_lines([written.record for written in originals], topic.schemas, value_format=value_format)
            edits = [edited(line, with_new_note) for line in lines]
            loses_id = framing is not None and way in ("file", "json")
            if loses_id:
                with pytest.raises(Failure, match=f"Line {len(lines) + 1}: the value would lose its schema ID"):
                    produced_records([*lines, edits[seed % len(edits)]], options)
                restored = [(record.value, record.headers) for record in produced_records(lines, options)[0]]
                assert restored == [(written.record.value, tuple(written.record.headers)) for written in originals]
                edits = [without(line, "value", "value_base64", "headers") for line in edits]
                options += " --large-numbers as-written"  # without their bytes, the numbers cannot be compared
            records, warnings = produced_records(edits, options, registry_url)
            for written, record in zip(originals, records, strict=True):
                fields, has_id = read_by_application(topic, written, record)
                assert fields == written.fields | {NOTE: NEW_NOTE}, (seed, way, written)
                assert list(map(type, fields.values())) == list(map(type, written.fields.values())), (seed, way)
                assert has_id == (framing is not None and not loses_id), (seed, way, written)
            assert warnings == [], (seed, way)


def random_item(rng, depth):
    if depth and rng.random() < 0.4:
        keys = rng.sample(("a", "b", 7, b"\1\2", True), rng.randint(0, 3))
        items = [random_item(rng, depth - 1) for _ in keys]
        return items if rng.random() < 0.5 else dict(zip(keys, items, strict=True))
    binaries = (b"", b"\1\2", msgpack.Timestamp(1_700_000_000, 5), msgpack.ExtType(5, b"a"))
    return rng.choice((None, True, -1, 1 << 63, 1.0, 0.1, float("inf"), "", "AQI=", *binaries))


def test_an_edit_of_message_pack_changes_one_field():
    def document(seed, note):
        rng = random.Random(seed)
        inner = {7: random_item(rng, 2), NOTE: note, "rest": random_item(rng, 2)}
        content = {"first": random_item(rng, 2), "items": [random_item(rng, 1), inner]}
        return msgpack.packb(content, use_single_float=rng.random() < 0.3)

    def edit(value):
        value["items"][1][NOTE] = NEW_NOTE
        return value

    numbers = seeds(100, thorough=3000)
    originals = [Record(seed, 0, None, document(seed, OLD_NOTE), ()) for seed in numbers]
    lines = [edited(line, edit) for line in consumed_lines(originals, value_format=Format("msgpack"))]
    records, warnings = produced_records(lines, "--value-format msgpack")
    assert [record.value for record in records] == [document(seed, NEW_NOTE) for seed in numbers]
    assert warnings == []


@pytest.mark.parametrize(
    ("name", "data", "new_value", "new_data"),
    [
        ("int", (7).to_bytes(4), 8, (8).to_bytes(4)),
        ("long", (1_790_000_000_000).to_bytes(8), 8, (8).to_bytes(8)),
        ("double", bytes(8), 2.0, b"\x40" + bytes(7)),
        ("base64", b"\0\0\0\0\1a", "AAAAAAFi", b"\0\0\0\0\1b"),
        ("text", b"old", "new", b"new"),
        ("uuid", b"6630AAD4-CE76-484F-9ADD-9A4B7D0EEE01", SEVEN, SEVEN.encode()),
        ("uuid", b"\xff" * 16, SEVEN, SEVEN.encode()),
        ("json", b'{"b": 1.0, "a": 1}', {"b": 1.0, "a": True}, b'{"b":1.0,"a":true}'),
        ("msgpack", b"\x91\1", [2], b"\x91\2"),
        ("hex", b"\0\0\0\0\1a", "61", b"a"),
    ],
)
def test_an_edit_of_a_plain_value_is_sent_or_rejected(name, data, new_value, new_data):
    (line,) = consumed_lines([Record(0, 0, None, data, ())], value_format=Format(name))
    edit = edited(line, lambda value: new_value)
    with pytest.raises(Failure, match="Line 2: the bytes of value would be sent, but value_decoded may differ"):
        produced_records([line, edit], "")
    assert produced_records([without(edit, "value_decoded")], "")[0][0].value == data
    if name in ("text", "uuid"):
        with pytest.raises(Failure, match="Line 1: value and value_decoded differ"):
            produced_records([edit], f"--value-format {name}")
        edit = without(edit, "value", "value_base64")
    records, warnings = produced_records([line, edit], f"--value-format {name}")
    assert ([record.value for record in records], warnings) == ([data, new_data], [])


def test_the_advice_for_an_edited_binary_uuid_keeps_it_in_16_bytes():
    (line,) = consumed_lines([Record(0, 0, None, b"\xff" * 16, ())], value_format=Format("uuid"))
    edit = edited(line, lambda value: "00000000-0000-0000-0000-000000000000")
    with pytest.raises(Failure) as raised:
        produced_records([edit], "--value-format uuid")
    assert 'set "value_base64": "AAAAAAAAAAAAAAAAAAAAAA=="' in raised.value.advice
    advised = edit.replace(b"/////////////////////w==", b"AAAAAAAAAAAAAAAAAAAAAA==")
    assert produced_records([advised], "--value-format uuid")[0][0].value == bytes(16)


def test_an_edit_of_the_raw_text_is_sent_once_the_decoded_field_is_removed():
    (line,) = consumed_lines([Record(0, 0, None, b"old", ())], value_format=Format("text"))
    edit = line.replace(b'"value":"old"', b'"value":"new"')
    with pytest.raises(Failure, match="value and value_decoded differ"):
        produced_records([edit], "--value-format text")
    records, warnings = produced_records([without(edit, "value_decoded")], "--value-format text")
    assert ([record.value for record in records], warnings) == ([b"new"], [])
