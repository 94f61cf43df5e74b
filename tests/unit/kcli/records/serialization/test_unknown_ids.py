"""Binary keys that only begin like a schema ID do not use up the lookups for the Avro keys after them."""

import random

import pytest

from kcli.client.pipeline.decoding import FetchedBatch
from kcli.clones.schema_copier import SchemaCopier
from kcli.cluster.local_cluster import LocalCluster
from kcli.copying.registries import SourceSchemas
from kcli.errors import Failure
from kcli.records.registry import RegistryError
from kcli.records.serialization import KEY, framing
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.false_ids import LIST_LIFETIME_S, MAX_UNKNOWN_IDS, NEW_IDS, UnknownIds
from kcli.records.serialization.formats import Format
from kcli_protocol.records.batch import Record, header
from kcli_protocol.records.build import build
from tests.support.sample_data.memory_schemas import MemorySchemas

DAY_MS = 86_400_000
COUNT = 2 * MAX_UNKNOWN_IDS
LIMITED_REQUESTS = MAX_UNKNOWN_IDS + 1  # the last is for the list of IDs
FALSE_KEYS = {
    "UUIDs": sorted(b"\0\x7f" + random.Random(number).randbytes(14) for number in range(COUNT)),
    "timestamps": [(1_790_000_000_000 + number * DAY_MS).to_bytes(8) for number in range(COUNT)],
    "longs that begin like small ids": [((1_000 + number) << 24).to_bytes(8) for number in range(COUNT)],
}
# They are as long as a timestamp, as a UUID, and as neither.
AVRO_KEYS = {text: framing.prefix(1) + bytes([2 * len(text)]) + text.encode() for text in ("ab", "a" * 10, "a")}
SUBJECTS = pytest.mark.parametrize("subject", ["t-key", "shop.OrderKey"])


@pytest.fixture(params=AVRO_KEYS)
def text(request):
    return request.param


@pytest.fixture
def subject():
    return "t-key"


@pytest.fixture
def schemas(subject):
    schemas = MemorySchemas()
    schemas.add(subject, '"string"')
    return schemas


@pytest.fixture(params=FALSE_KEYS)
def records(request, text):
    return [Record(0, 0, key, None, ()) for key in (*FALSE_KEYS[request.param], AVRO_KEYS[text])]


@SUBJECTS
def test_a_consumer_decodes_the_later_keys(schemas, records, text):
    decoder = RecordDecoder(lambda: schemas)
    *_, decoded = (decoder.key(record.key, (), "t") for record in records)
    assert (decoded.value, schemas.requests) == (text, LIMITED_REQUESTS + 1)
    assert not decoder.lacks_schemas


def test_longs_that_look_like_small_ids_do_not_hide_later_keys_of_another_size(schemas):
    decoder = RecordDecoder(lambda: schemas)
    for number in range(1_000, 1_000 + COUNT):
        decoder.key((number << 24).to_bytes(8), (), "t")
    assert (decoder.key(AVRO_KEYS["a"], (), "t").value, schemas.requests) == ("a", LIMITED_REQUESTS + 1)


@SUBJECTS
def test_a_copy_finds_the_schema_of_the_later_keys(schemas, records):
    source = SourceSchemas(schemas, RecordDecoder(lambda: schemas), lambda warning: None)
    assert [use for record in records for use, _ in source.named_by("t", record)] == [("t", "key", 1)]
    assert schemas.requests <= LIMITED_REQUESTS + 2


@SUBJECTS
def test_a_clone_saves_the_schema_of_the_later_keys(schemas, records, tmp_path):
    notices = []
    copier = SchemaCopier(schemas, LocalCluster(str(tmp_path)), notices.append, is_required=True)
    data = build(records)
    copier.copy_schemas_of([FetchedBatch("t", 0, header(data), memoryview(data), 0)])
    assert (copier.count, len(notices)) == (1, 1)


@pytest.mark.parametrize("real_id", [1, 59_000, 100_001, 5_000_000])
def test_the_list_finds_a_real_id_among_false_ones_whatever_the_gaps(real_id):
    schemas = MemorySchemas()
    schemas.versions = [schemas.add("shop.OrderKey", '"string"')._replace(id=real_id)]
    decoder = RecordDecoder(lambda: schemas)
    for false_id in random.Random(1).sample(range(max(real_id - 30_000, 2), real_id + 30_000), 5_000):
        decoder.key((false_id << 24).to_bytes(8), (), "t")
    assert decoder.key(framing.prefix(real_id) + b"\4ab", (), "t").value == "ab"
    assert schemas.requests < 2 * MAX_UNKNOWN_IDS


@pytest.mark.parametrize(("listed_ids", "first_new_id"), [({7_000}, 7_001), (set(), 1), (set(), 100_001)])
def test_a_schema_that_is_newer_than_the_list_is_found(listed_ids, first_new_id):
    now_s = 0
    unknown_ids = UnknownIds(lambda: listed_ids, lambda: now_s)
    far_frame = framing.Frame(first_new_id + 2 * NEW_IDS, b"")
    for _ in range(MAX_UNKNOWN_IDS):
        unknown_ids.add("t", KEY, far_frame)
    assert not unknown_ids.may_exist("t", KEY, far_frame)
    assert unknown_ids.may_exist("t", KEY, framing.Frame(first_new_id + NEW_IDS - 1, b""))
    assert unknown_ids.may_exist("t", KEY, framing.Frame("a GUID", b"", b""))
    now_s = LIST_LIFETIME_S
    assert unknown_ids.may_exist("t", KEY, far_frame)
    listed_ids.add(far_frame.schema_id)
    for _ in range(MAX_UNKNOWN_IDS):
        unknown_ids.add("t", KEY, far_frame)
    assert unknown_ids.may_exist("t", KEY, far_frame)


def test_a_registry_without_a_list_still_decodes_values_and_keys_of_another_shape(schemas):
    schemas.has_list = False
    decoder = RecordDecoder(lambda: schemas)
    for key in FALSE_KEYS["UUIDs"]:
        decoder.key(key, (), "t")
    assert schemas.requests == LIMITED_REQUESTS
    assert [decoder.key(key, (), "t").value for key in AVRO_KEYS.values()] == [*AVRO_KEYS]
    assert (decoder.value(AVRO_KEYS["a"], (), "t").value, decoder.lacks_schemas) == ("a", False)
    assert decoder.problems()[0] == "100 keys were not decoded: lookups were suspended after 100 unknown schema IDs."


def test_a_copy_that_keeps_the_ids_needs_no_list(schemas, records):
    schemas.has_list = False
    source = SourceSchemas(schemas, RecordDecoder(lambda: schemas), lambda warning: None)
    assert [use for record in records for use, _ in source.named_by("t", record)] == [("t", "key", 1)]


def test_a_copy_that_rewrites_ids_stops_without_a_list_until_it_has_the_key_format(schemas):
    def uses(key_format):
        decoder = RecordDecoder(lambda: schemas, key_format)
        source = SourceSchemas(schemas, decoder, lambda warning: None, rewrites=True)
        records = [Record(0, 0, key, value, ()) for key in FALSE_KEYS["UUIDs"] for value in (key, AVRO_KEYS["a"])]
        return {use for record in records for use, _ in source.named_by("t", record)}

    schemas.has_list = False
    with pytest.raises(Failure) as raised:
        uses(Format())
    assert "--key-format bytes" in raised.value.advice
    schemas.requests = 0
    assert uses(Format("bytes")) == {("t", "value", 1)}
    assert schemas.requests <= LIMITED_REQUESTS + 2


def test_a_copy_names_the_key_format_if_the_id_of_a_key_is_denied(schemas):
    schemas.failure = RegistryError(403, 403, "Forbidden")
    source = SourceSchemas(schemas, RecordDecoder(lambda: schemas), lambda warning: None)
    with pytest.raises(Failure, match="--key-format bytes"):
        list(source.named_by("t", Record(0, 0, FALSE_KEYS["UUIDs"][0], None, ())))


def test_the_id_zero_in_a_header_is_no_missing_schema(schemas):
    decoder = RecordDecoder(lambda: schemas)
    assert (decoder.key(b"a", [("__key_schema_id", bytes(5))], "t"), decoder.lacks_schemas) == (None, False)
