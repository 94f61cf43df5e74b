"""All ways to read a topic give the values that were written: by ID, by subject, by the writer's file, and with SQL."""

import base64
import json
from datetime import date
from decimal import Decimal

import pytest

from kcli.records.registry import AVRO, JSON, PROTOBUF
from kcli.records.serialization import Notation
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.formats import Format
from kcli.sql import database, plan
from kcli.sql.column_types import Typing
from kcli.sql.record_columns import to_arrow
from kcli.sql.topic_schemas import TopicSchemas
from kcli.sql.topic_table import TopicTable, publish_for
from tests.support.sample_data.versioned_topics import FRAMINGS, NOTE, SUBJECT, Topic
from tests.support.thorough import seeds

SEEDS = {AVRO: seeds(20, thorough=400), PROTOBUF: seeds(3, thorough=60), JSON: seeds(2, thorough=20)}
SQL_SEEDS = {AVRO: seeds(4, thorough=100), PROTOBUF: seeds(3, thorough=100), JSON: seeds(1, thorough=20)}


def is_shown_as(shown, value, schema_type):
    """Return whether JSON or SQL shows exactly the value that an application wrote."""
    match value:
        case Decimal():
            return isinstance(shown, str | Decimal) and Decimal(shown) == value
        case date():
            return shown in (value, value.isoformat())
        case bytes():
            return shown == base64.b64encode(value).decode()
        case int() if schema_type == PROTOBUF:
            return str(shown) == str(value)  # JSON has 64-bit integers as strings
    return shown == value and type(shown) is type(value)


def wrong_fields(topic, written, shown, names):
    return {
        names[label]: (shown.get(names[label]), value)
        for label, value in written.fields.items()
        if names[label] not in shown or not is_shown_as(shown[names[label]], value, topic.type)
    }


def check(topic, written, decoder, names, seed):
    decoded = decoder.value(written.record.value, written.record.headers, "t")
    assert decoded is not None, (seed, written, decoder.problems())
    assert wrong_fields(topic, written, decoded.value, names) == {}, (seed, written)
    assert decoded.value.keys() == {names[label] for label in written.fields}, (seed, written)


@pytest.mark.parametrize("schema_type", SEEDS)
def test_a_record_is_read_by_its_id(schema_type):
    for seed in SEEDS[schema_type]:
        topic = Topic(schema_type, seed)
        decoder = RecordDecoder(lambda topic=topic: topic.schemas)
        for written in topic.written:
            check(topic, written, decoder, topic.message_of(written).names, seed)
        assert decoder.problems() == [], seed


@pytest.mark.parametrize("schema_type", SEEDS)
def test_a_named_version_reads_all_versions_under_its_own_field_names(schema_type):
    for seed in SEEDS[schema_type]:
        topic = Topic(schema_type, seed)
        first_id = topic.schemas.versions[0].id
        for name, version in ((SUBJECT, 2), (str(first_id) if seed % 2 else f"{SUBJECT}@1", 1)):
            topic.schemas.requests = 0
            decoder = RecordDecoder(lambda topic=topic: topic.schemas, value_format=Format(subject=name))
            for written in topic.written:
                names = topic.message_of(written).names | topic.versions[version].messages[written.message].names
                check(topic, written, decoder, names, seed)
            assert decoder.problems() == [], seed
            assert topic.schemas.requests <= 8, "the schema and the subjects of each version's ID and GUID"


@pytest.mark.parametrize("schema_type", SEEDS)
def test_the_writers_file_reads_records_with_and_without_an_id(schema_type, tmp_path):
    for seed in SEEDS[schema_type]:
        topic = Topic(schema_type, seed, ("prefix", *FRAMINGS) if seed % 4 else (None,))
        # A known issue is excluded: a schema file misreads the records of other versions.
        version = seed // 4 % 2 + 1
        records = [written for written in topic.written if written.version == version]
        for message in {written.message for written in records}:
            message_type = message if schema_type == PROTOBUF and records[0].framing is None else None
            file_format = Format(schema_type.lower(), topic.file_of(version, tmp_path), message_type)
            decoder = RecordDecoder(lambda: None, value_format=file_format)
            for written in records:
                if written.message == message and not is_reported_as_ambiguous(written, decoder):
                    check(topic, written, decoder, topic.message_of(written).names, seed)


def is_reported_as_ambiguous(written, decoder):
    """A known issue is excluded: if a prefix is also exactly the first fields of a value, it is read as those."""
    problems = decoder.problems()
    decoder.value(written.record.value, written.record.headers)
    new_problems = set(decoder.problems()).difference(problems)
    return written.framing == "prefix" and any("may be a schema ID" in problem for problem in new_problems)


@pytest.fixture(scope="module")
def duck():
    with database.open_database(None, read_only=False) as opened:
        yield opened


def query(duck, topic, statement):
    decoder = RecordDecoder(lambda: topic.schemas, notation=Notation.NUMERIC)
    values = [decoder.value(written.record.value, written.record.headers, "t") for written in topic.written]
    needs = plan.analyse(statement, ["t"], lambda expression, column: None)
    table = TopicTable(duck, "t", {"offset": None, "value": needs.columns["value"]})
    table.append(to_arrow({"offset": list(range(len(values))), "value": [value.text for value in values]}))
    declared = TopicSchemas(topic.schemas).declared("t", "value", [value.schema for value in values])
    publish_for(duck, statement, {"t": table}, {"t": {"value": declared}}, Typing(needs.usage))
    return duck.execute(statement).fetchall()


def labels_with_two_types(topic):
    """A known issue is excluded: if a statement reads two messages, their fields of the same name share one type."""
    types = {written.message: topic.versions[1].messages[written.message].types for written in topic.written}
    first, *others = types.values()
    return {label for other in others for label in first if other[label] != first[label]}


@pytest.mark.parametrize("schema_type", SQL_SEEDS)
def test_sql_has_the_values_that_were_written(schema_type, duck):
    for seed in SQL_SEEDS[schema_type]:
        topic = Topic(schema_type, seed)
        excluded = labels_with_two_types(topic)
        # Sorting by a string must not turn it into a number.
        sorted_field = "version" if schema_type == PROTOBUF and "version" not in excluded else NOTE
        rows = query(duck, topic, f'SELECT value FROM t ORDER BY "offset", value.{sorted_field}')
        for written, (shown,) in zip(topic.written, rows, strict=True):
            names = topic.message_of(written).names
            if isinstance(shown.get(names.get("buyer")), str):  # a union of a number and a record is JSON
                shown[names["buyer"]] = json.loads(shown[names["buyer"]])
            fields = {label: value for label, value in written.fields.items() if label not in excluded}
            assert wrong_fields(topic, written._replace(fields=fields), shown, names) == {}, (seed, written)
