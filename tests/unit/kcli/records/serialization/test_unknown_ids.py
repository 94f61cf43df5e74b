"""Binary keys that only begin like a schema ID do not use up the lookups for the Avro keys after them."""

import random

import pytest

from kcli.client.pipeline.decoding import FetchedBatch
from kcli.cluster.local_cluster import LocalCluster
from kcli.commands.cluster.clone.schema_copier import SchemaCopier
from kcli.commands.copy.registries import SourceSchemas
from kcli.records.registry import RegistryError
from kcli.records.serialization import KEY, framing
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.schema_cache import (
    MAX_MISSING_BELOW,
    MAX_OWN_VERSIONS,
    MAX_UNKNOWN_SCHEMAS,
    RETRY_AFTER_S,
    SchemaUnavailable,
    UnknownIds,
    latest_ids,
)
from kcli_protocol.records.batch import Record, header
from kcli_protocol.records.build import build
from tests.support.sample_data.memory_schemas import MemorySchemas

DAY_MS = 86_400_000
COUNT = 2 * MAX_UNKNOWN_SCHEMAS
LIMITED_REQUESTS = MAX_UNKNOWN_SCHEMAS + 1  # the last is for the topic's subject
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
    assert decoder.problems()[0] == "100 keys were not decoded: lookups were suspended after 100 unknown schema IDs."


def test_longs_that_look_like_small_ids_do_not_hide_later_keys_of_another_size(schemas):
    decoder = RecordDecoder(lambda: schemas)
    for number in range(2, COUNT):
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


@pytest.mark.parametrize(("first_id", "last_false_id"), [(1, 60_000), (100_001, 120_000)])
def test_random_numbers_cause_few_lookups_and_do_not_hide_an_id_after_deleted_ones(first_id, last_false_id):
    real_id = first_id + MAX_MISSING_BELOW - 1
    schemas = MemorySchemas()
    schemas.versions = [schemas.add("shop.OrderKey", '"string"')._replace(id=real_id)]
    false_ids = [*random.Random(1).sample(range(real_id + 1, last_false_id), 5_000), *range(first_id, real_id)]
    decoder = RecordDecoder(lambda: schemas)
    for false_id in false_ids:
        decoder.key((false_id << 24).to_bytes(8), (), "t")
    assert decoder.key(framing.prefix(real_id) + b"\4ab", (), "t").value == "ab"
    assert schemas.requests < 2 * MAX_UNKNOWN_SCHEMAS


def test_only_the_latest_versions_of_a_subject_are_requested(schemas):
    for _ in range(MAX_OWN_VERSIONS):
        schemas.add("t-key", '"string"')
    assert (latest_ids(schemas, "t-key"), schemas.requests) == ({*range(2, MAX_OWN_VERSIONS + 2)}, MAX_OWN_VERSIONS)


def test_a_long_run_learns_of_new_versions(schemas):
    now_s = 0
    unknown_ids = UnknownIds(lambda subject: latest_ids(schemas, subject), lambda: now_s)
    for schema_id in range(2, 2 + MAX_UNKNOWN_SCHEMAS):
        unknown_ids.add("t", KEY, framing.Frame(schema_id, b""))
    frame = framing.Frame(COUNT, b"")
    assert unknown_ids.has_too_many_like("t", KEY, frame)
    schemas.versions.append(schemas.versions[0]._replace(version=2, id=COUNT))
    now_s = RETRY_AFTER_S
    assert not unknown_ids.has_too_many_like("t", KEY, frame)


def test_a_failed_request_for_the_subject_is_an_outage_unless_it_is_denied(schemas):
    def decode_after_false_ids(status):
        schemas.failure = None
        decoder = RecordDecoder(lambda: schemas)
        *false_keys, last_key = FALSE_KEYS["timestamps"][: MAX_UNKNOWN_SCHEMAS + 1]
        for key in false_keys:
            decoder.key(key, (), "t")
        schemas.failure = RegistryError(status, status, "No")
        return decoder.decode(KEY, last_key, (), "t", is_shown=False)

    assert decode_after_false_ids(403) is None
    with pytest.raises(SchemaUnavailable):
        decode_after_false_ids(500)
