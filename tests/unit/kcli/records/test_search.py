"""What a filter does about records that it cannot decode."""

import pytest

from kcli.client.pipeline.decoding import FetchedBatch
from kcli.records.plan.record_filter import record_filter
from kcli.records.registry import Reference, RegistryError, RegistryUnreachable
from kcli.records.search import SAMPLED_RECORDS, Search
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.formats import Format
from kcli_protocol.records.batch import Record, header
from kcli_protocol.records.build import build
from tests.support.sample_data.memory_schemas import MemorySchemas

AVRO_42 = b"\0\0\0\0\1\x54"
UUID_LIKE_A_FRAME = bytes.fromhex("0071c3e2a9d84f0b9c1d5e6f708192a3")
KEY_WITH_ID_200000 = b"\0" + (200_000).to_bytes(4) + b"\x54"
BINARY_KEY = b"\xff" * len(AVRO_42)
TIMESTAMP_KEY = (1_790_000_000_000).to_bytes(8)
DENIED = RegistryError(403, 403, "Forbidden")
DOWN = RegistryUnreachable("It is down")


@pytest.fixture
def schemas():
    schemas = MemorySchemas()
    schemas.add("t-value", '"int"')
    return schemas


def search_for_42(schemas, *, is_strict=True, **options):
    return Search(record_filter(texts=["42"]), RecordDecoder(lambda: schemas), is_strict=is_strict, **options)


def run(search, *values, key=None, topic="t"):
    """Search a batch. Return the offsets of the matches, the offset at which the search ended, and why."""
    data = build([Record(0, 0, key, value) for value in values])
    batch = FetchedBatch(topic, 0, header(data), memoryview(data), 0)
    matching, undecided = search.filter.search(batch)
    return [record.offset for record in matching], batch.end, undecided


@pytest.mark.parametrize(("status", "can_wait"), [(None, True), (500, True), (401, False), (403, False)])
def test_a_strict_search_ends_before_the_first_record_that_needs_the_registry(schemas, status, can_wait):
    schemas.failure = RegistryError(status, status, "No") if status else DOWN
    offsets, end, undecided = run(search_for_42(schemas), b"42", b"7", AVRO_42 + b"42", AVRO_42, b"42")
    assert (offsets, end, undecided.retry is not None) == ([0, 2], 3, can_wait)


def test_a_reference_that_the_registry_denies_ends_a_strict_search():
    class DeniedReferences(MemorySchemas):
        def version(self, *version, deleted):
            raise RegistryError(403, 403, "Access denied")

    schemas = DeniedReferences()
    schemas.add("t-value", '["Other"]', references=[Reference("Other", "other", 1)])
    assert run(search_for_42(schemas), AVRO_42)[2].message.endswith("Access denied.")


def test_a_match_in_the_decoded_key_needs_no_schema_for_the_value(schemas):
    search = search_for_42(schemas)
    run(search, None, key=AVRO_42)
    schemas.failure = DOWN
    assert run(search, b"\0\0\0\0\2\0", key=AVRO_42) == ([0], 1, None)


def test_false_ids_and_corrupt_values_end_no_search(schemas):
    false_ids = [TIMESTAMP_KEY, TIMESTAMP_KEY * 2, KEY_WITH_ID_200000, bytes(6)]
    assert run(search_for_42(schemas), *false_ids, AVRO_42[:-1], AVRO_42) == ([5], 6, None)


@pytest.mark.parametrize("schema_id", [2, 100_001, 1 << 17])
def test_an_unknown_common_id_may_be_hidden_and_ends_a_strict_search(schemas, schema_id):
    offsets, end, undecided = run(search_for_42(schemas), AVRO_42, b"\0" + schema_id.to_bytes(4) + b"\x54", AVRO_42)
    assert (offsets, end, undecided.retry) == ([0], 1, None)
    assert undecided.message.endswith(f"the schema registry has no schema {schema_id}.")


def test_an_unknown_common_id_fails_a_search_that_only_reads(schemas):
    warnings = []
    search = search_for_42(schemas, is_strict=False, warn=warnings.append)
    assert run(search, b"\0\0\0\0\x63\x54", AVRO_42) == ([1], 2, None)
    assert warnings == [search.failure.message]


@pytest.mark.parametrize(
    ("failure", "key", "lacks_schemas"),
    [
        (None, TIMESTAMP_KEY, False),
        (None, b"\0\0\0\0\x63\x54", True),
        (DENIED, UUID_LIKE_A_FRAME, False),
        (DENIED, KEY_WITH_ID_200000, True),
        (DOWN, UUID_LIKE_A_FRAME, True),
    ],
)
def test_a_decoder_knows_whether_it_has_lacked_a_schema(schemas, failure, key, lacks_schemas):
    schemas.failure = failure
    decoder = RecordDecoder(lambda: schemas)
    assert (decoder.key(key), decoder.lacks_schemas) == (None, lacks_schemas)


@pytest.mark.parametrize(("unknown_id_status", "is_strict"), [(403, False), (404, True)])
def test_a_binary_key_that_begins_like_a_schema_id_ends_no_search(schemas, unknown_id_status, is_strict):
    decoder = RecordDecoder(lambda: schemas)
    search = Search(record_filter(texts=["42"]), decoder, is_strict=is_strict)
    run(search, AVRO_42)
    schemas.failure = RegistryError(unknown_id_status, unknown_id_status, "No")
    assert (run(search, b"7", AVRO_42, key=UUID_LIKE_A_FRAME), search.failure) == (([1], 2, None), None)
    (problem,) = decoder.problems()
    assert "key" in problem


@pytest.mark.parametrize("conditions", [{"texts": ["42"]}, {"key": "42"}])
@pytest.mark.parametrize("key", [KEY_WITH_ID_200000, UUID_LIKE_A_FRAME])
def test_a_denied_key_schema_ends_a_strict_search_until_it_has_the_key_format(schemas, conditions, key):
    schemas.failure = DENIED
    search = Search(record_filter(**conditions), RecordDecoder(lambda: schemas), is_strict=True)
    run(search, b"7", b"8", key=b"\xff" * len(key))
    assert "--key-format bytes" in run(search, b"7", key=key)[2].advice
    search = Search(record_filter(**conditions), RecordDecoder(lambda: schemas, Format("bytes")), is_strict=True)
    assert run(search, b"7", key=key) == ([], 1, None)


@pytest.mark.parametrize(
    ("conditions", "has_list", "is_strict", "ends"),
    [
        ({"key": "42"}, False, True, True),
        ({"key": "42"}, True, True, False),
        ({"key": "42"}, False, False, False),
        ({"headers": ["a=b"]}, False, True, False),
    ],
)
def test_many_false_ids_end_only_a_strict_search_of_keys_without_the_list(
    schemas, conditions, has_list, is_strict, ends
):
    schemas.has_list = has_list
    search = Search(record_filter(**conditions), RecordDecoder(lambda: schemas), is_strict=is_strict)
    *_, (_, _, undecided) = (run(search, b"7", key=(number << 24).to_bytes(8)) for number in range(1_000, 1_101))
    assert (undecided is not None and "--key-format bytes" in undecided.advice, search.failure) == (ends, None)


@pytest.mark.parametrize("schema_id", [7, 100_007])
def test_a_denied_common_id_ends_a_search_even_among_binary_keys(schemas, schema_id):
    schemas.failure = DENIED
    search = search_for_42(schemas)
    run(search, *[b"7"] * 600, key=BINARY_KEY)
    _, end, undecided = run(search, b"7", key=b"\0" + schema_id.to_bytes(4) + b"\x54")
    assert (end, undecided is not None) == (0, True)


@pytest.mark.parametrize(
    ("failure", "key", "value", "is_advised"),
    [(DENIED, TIMESTAMP_KEY, b"7", True), (DOWN, TIMESTAMP_KEY, b"7", False), (DENIED, None, AVRO_42, False)],
)
def test_only_a_denied_key_schema_gets_the_advice_to_name_the_key_format(schemas, failure, key, value, is_advised):
    schemas.failure = failure
    _, _, undecided = run(search_for_42(schemas), value, key=key)
    assert ("--key-format bytes" in undecided.advice) == is_advised


def test_a_stray_binary_key_does_not_excuse_a_denied_key_schema(schemas):
    schemas.failure = DENIED
    search = search_for_42(schemas)
    run(search, b"7", key=BINARY_KEY)
    _, end, undecided = run(search, b"7", key=KEY_WITH_ID_200000)
    assert (end, undecided is not None) == (0, True)


@pytest.mark.parametrize(
    ("failure", "key", "value"), [(DENIED, b"\xff\1", UUID_LIKE_A_FRAME), (DOWN, UUID_LIKE_A_FRAME, b"7")]
)
def test_binary_keys_excuse_neither_a_denied_value_schema_nor_an_outage(schemas, failure, key, value):
    schemas.failure = failure
    _, end, undecided = run(search_for_42(schemas), value, key=key)
    assert (end, undecided is not None) == (0, True)


def test_a_search_that_only_reads_continues_and_warns_once(schemas):
    schemas.failure = DOWN
    warnings = []
    search = search_for_42(schemas, is_strict=False, warn=warnings.append)
    assert run(search, AVRO_42, AVRO_42, b"42") == ([2], 3, None)
    assert warnings == ["The search may miss records, because it cannot get their schema: It is down."]


@pytest.mark.parametrize(
    ("conditions", "key", "value", "options"),
    [
        ({"texts": ["42"]}, None, AVRO_42, ["schema.registry.url=URL"]),
        ({"texts": ["42"]}, (7).to_bytes(8), b"\x08\x2a", ["--key-format", "--value-format"]),
        ({"key": "7"}, (7).to_bytes(8), AVRO_42, ["--key-format"]),
        ({"key": "7"}, b"8", AVRO_42, []),
        ({"headers": ["a=b"]}, b"\xff", b"\xff", []),
        ({"texts": ["42"]}, b"a\tb\n", "€".encode() * 100, []),
    ],
)
def test_binary_data_gets_a_note_if_the_filter_compares_it(conditions, key, value, options):
    search = Search(record_filter(**conditions), RecordDecoder(lambda: None), is_strict=False)
    run(search, value, key=key)
    for option, note in zip(options, search.binary_notes(), strict=True):
        assert option in note


def test_data_that_is_decoded_gets_no_note(schemas):
    search = Search(record_filter(texts=["x"]), RecordDecoder(lambda: schemas, Format("long")), is_strict=False)
    run(search, AVRO_42, key=(7).to_bytes(8))
    assert search.binary_notes() == []


def test_a_topic_that_has_changed_to_binary_data_gets_a_note():
    search = search_for_42(None)
    for value in (b"text", b"\xff"):
        run(search, *[value] * SAMPLED_RECORDS)
    assert len(search.binary_notes()) == 1
