"""The records of __consumer_offsets: byte for byte, every version, and malformed ones."""

import pytest

from kcli_protocol.codec import Malformed, encoder
from kcli_protocol.schema_text import parse
from kcli_server.groups.classic.classic_group_records import (
    CLASSIC_GROUP_TYPES,
    GROUP_METADATA,
    GroupMetadataKey,
    GroupMetadataValue,
    MemberMetadata,
)
from kcli_server.groups.offset_records import OFFSET_COMMIT, OFFSET_TYPES, OffsetCommitKey, OffsetCommitValue
from kcli_server.model.coordination import Entry
from kcli_server.model.coordinator_records import RecordType

MEMBER = MemberMetadata("m", "c", "/1.2.3.4", 45_000, b"topics", b"mine", 300_000, "i")
GROUP_VALUE = GroupMetadataValue("consumer", 3, "range", "m", (MEMBER,), 1_000)


def test_a_committed_offset_is_encoded_as_by_kafka() -> None:
    entry = OFFSET_TYPES.entry(OffsetCommitKey("g", "t", 1), OffsetCommitValue(5, "note", 9, 2))
    assert entry.key == b"\x00\x01" + b"\x00\x01g" + b"\x00\x01t" + b"\x00\x00\x00\x01"
    value = b"\x00\x04" + (5).to_bytes(8) + (2).to_bytes(4) + b"\x05note" + (9).to_bytes(8) + b"\x00"
    assert entry.value == value
    assert OFFSET_TYPES.read(entry) == (OffsetCommitKey("g", "t", 1), OffsetCommitValue(5, "note", 9, 2))


def test_group_records_and_tombstones_survive_a_round_trip() -> None:
    key = GroupMetadataKey("g")
    assert CLASSIC_GROUP_TYPES.read(CLASSIC_GROUP_TYPES.entry(key, GROUP_VALUE)) == (key, GROUP_VALUE)
    assert CLASSIC_GROUP_TYPES.entry(key, None) == Entry(b"\x00\x02\x00\x01g", None)
    assert CLASSIC_GROUP_TYPES.read(Entry(b"\x00\x02\x00\x01g", None)) == (key, None)


def value_bytes(record_type: RecordType, version: int, value: object) -> bytes:
    out = bytearray(version.to_bytes(2))
    encoder(parse("value", record_type.schema.values[version], record_type.value, record_type.nested))(value, out)
    return bytes(out)


@pytest.mark.parametrize("version", OFFSET_COMMIT.schema.values)
def test_offsets_are_read_in_every_version(version: int) -> None:
    key = b"\x00\x01\x00\x01g\x00\x01t\x00\x00\x00\x01"
    record = OFFSET_TYPES.read(Entry(key, value_bytes(OFFSET_COMMIT, version, OffsetCommitValue(5, "note", 9))))
    assert record is not None
    assert record[1] is not None
    assert record[1].offset == 5


@pytest.mark.parametrize("version", GROUP_METADATA.schema.values)
def test_groups_are_read_in_every_version(version: int) -> None:
    record = CLASSIC_GROUP_TYPES.read(Entry(b"\x00\x02\x00\x01g", value_bytes(GROUP_METADATA, version, GROUP_VALUE)))
    assert record is not None
    assert record[1] is not None
    assert record[1].generation == 3


def test_offset_commit_key_version_0_is_read() -> None:
    entry = OFFSET_TYPES.entry(OffsetCommitKey("g", "t", 1), None)
    assert OFFSET_TYPES.read(Entry(b"\x00\x00" + entry.key[2:], None)) == (OffsetCommitKey("g", "t", 1), None)


def test_unknown_offsets_topic_record_type_is_ignored() -> None:
    assert OFFSET_TYPES.read(Entry(b"\x00\x63whatever", b"")) is None


@pytest.mark.parametrize(
    "entry", [Entry(b"", None), Entry(b"\x00\x02\x00\x01g", b"\x00"), Entry(b"\x00\x02\x00\x01g", b"\x00\x09")]
)
def test_malformed_records_are_rejected(entry: Entry) -> None:
    with pytest.raises(Malformed):
        CLASSIC_GROUP_TYPES.read(entry)
