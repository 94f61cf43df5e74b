"""Segment files for testing the tools that read them.

`python -m tests.support.sample_data.segments` writes the files to the current directory.

The bytes are the same each time, so that the output of Kafka's tool can be recorded. Compressed batches are stored
literally, because another library version may compress differently.
"""

import struct
from collections.abc import Iterable
from pathlib import Path

from kcli_protocol.ids import TopicId, uuid_of
from kcli_protocol.records import build, control
from kcli_protocol.records.batch import Record, stamp
from kcli_server.metadata import metadata_records as metadata
from kcli_server.metadata.record_format import encode_as
from tests.support.sample_data import message_sets
from tests.support.server_parts.logs import marker

NOW = 1_700_000_000_000
COMPRESSED = {
    "gzip": "000000000000000000000082000000010226c39b3d0001000000020000018bcfe568000000018bcfe56fd0ffffffffffffffffff"
    "ffffffffff000000031f8b08000000000000ffa5cc410900211005d03fcbdc3782091cd454c21c14ac6006f16824238960837901"
    "de2000aca153cba5fa20069884fd7facf16d510ceeb61cb3a6b72531c0014c96001ce9000000",
    "snappy": "00000000000000000000007e0000000102de7958960002000000020000018bcfe568000000018bcfe56fd0ffffffffffffffffff"
    "ffffffffff0000000382534e4150505900000000010000000100000039e901409601000000046b30840173686f702d302eea0100"
    "2400980100d00f02046b310d4e0031ea4d00054e14a01f04046b320d4e0032f24e00",
    "lz4": "00000000000000000000007f0000000102ac7c08d20003000000020000018bcfe568000000018bcfe56fd0ffffffffffffffffff"
    "ffffffffff0000000304224d186040823f000000ff029601000000046b30840173686f702d302e010028a300980100d00f02046b"
    "314e001f314d0028014e0063a01f04046b324e001f324e0025502e2e2e2e0000000000",
    "zstd": "00000000000000000000006d000000010249e799410004000000020000018bcfe568000000018bcfe56fd0ffffffffffffffffff"
    "ffffffffff0000000328b52ffd20e99d010034029601000000046b30840173686f702d302e00980100d00f02046b3131a01f0404"
    "6b32320500025280ac0af2462143218125",
}
# Records of Kafka's internal topics as its classes write them: key and value, or only the value for tiered storage.
GROUPS = (
    ("000100016700017400000003", "0004000000000000000500000002020000018bcfe5680000"),  # an offset
    ("000100016700017400000003", None),  # its tombstone
    ("0063", "0000"),  # an unknown future record type
    ("00010001", "0004"),  # cut off
)
REMOTE = (
    "010000076f7264657273e90141296a564b5aa3fa49d38594fdc30000000300b9302ed723194d2e933a5ce00124ab7800000000000000000000000000"
    "00000063000000020000018bcfe568000000018bcfe56be803000000000000000000000000000000000400000000000000460000000400040102"
    "030001000101",
    "010100076f7264657273e90141296a564b5aa3fa49d38594fdc30000000300b9302ed723194d2e933a5ce00124ab7800000000010000018bcfe56fd0"
    "010100",
    "010200076f7264657273e90141296a564b5aa3fa49d38594fdc30000000300000000010000018bcfe573b80100",
    "0109",
)
ORDERS = TopicId(uuid_of("6QFBKWpWS1qj-knThZT9ww"))


def log(batches: Iterable[bytes], first: int = 0) -> bytes:
    """Concatenate these batches into a segment, assigning offsets from `first`."""
    out, offset = bytearray(), first
    for encoded in batches:
        batch = bytearray(encoded)
        stamp(batch, 0, offset, 4)
        offset += struct.unpack_from(">i", batch, 23)[0] + 1
        out += batch
    return bytes(out)


def mixed() -> bytes:
    """Return a segment with every codec, nulls, headers, non-UTF-8 bytes, wrapping sequences and offset gaps."""
    odd = [
        Record(0, NOW, None, b"no key"),
        Record(0, NOW + 5, b"no value", None),
        Record(0, NOW - 7, None, None),
        Record(0, NOW, b"", b"", (("trace", b"1"), ("empty", None), ("trace", b""))),
        Record(0, NOW, b"\xff\xfe", "größer ♥".encode()),
        Record(0, NOW, b"\x01\x02\x03\x07", b"\xff\xff\xff\xff\xff\xff\xff\xfe"),
    ]
    plain = [Record(0, NOW + at, b"k", b"v" * 70) for at in range(70)]
    return log(
        [
            *map(bytes.fromhex, COMPRESSED.values()),
            build.build(odd),
            build.build(odd, timestamp_type=1),
            build.build(plain, producer_id=7, producer_epoch=1, base_sequence=2**31 - 30),
            build.build(odd[:2], producer_id=8, producer_epoch=0, base_sequence=0, transactional=True),
            marker(8, 0, coordinator_epoch=3),
            build.build(odd[:1], delete_horizon_ms=NOW + 1),
        ],
        first=100,
    )


def cluster_metadata() -> bytes:
    """Return a metadata segment with a LeaderChange, records of several types and versions, and unreadable records."""
    values = [
        encode_as(metadata.TopicRecord("orders", ORDERS), 0),
        encode_as(metadata.PartitionRecord(0, ORDERS, (1, 2), (1,), leader=1, leader_recovery_state=1), 2),
        encode_as(metadata.PartitionChangeRecord(0, ORDERS, isr=(1, 2), leader=2, directories=(ORDERS,)), 1),
        encode_as(metadata.ClientQuotaRecord((metadata.QuotaEntity("user", None),), "producer_byte_rate", 2.5e7), 0),
        encode_as(metadata.ConfigRecord(2, "orders", "cleanup.policy", "compact\x1f"), 0),
        b"\x01\x63\x00",
        b"\x01\x02\x00\x07or",
        b"\x00",
        b"",
    ]
    leader = control.batch_of([control.LeaderChange(1, (control.VoterId(1),), (control.VoterId(1),))], timestamp_ms=NOW)
    return log([leader, build.build([Record(0, NOW, None, value) for value in values])])


def of_hex(pairs: Iterable[tuple[str | None, str | None]]) -> bytes:
    """One batch with these keys and values."""
    fields = [[None if text is None else bytes.fromhex(text) for text in pair] for pair in pairs]
    return log([build.build([Record(0, NOW, key, value) for key, value in fields])])


def messages() -> bytes:
    """Messages of the formats 0 and 1, one of them corrupt."""
    broken = bytearray(message_sets.messages(1, 0, 8))
    broken[-1] ^= 1
    return message_sets.messages(0, 0) + message_sets.messages(1, 0, 4) + bytes(broken)


def write(directory: Path) -> None:
    stem = "00000000000000000000"
    for name, data in {
        f"mixed/{100:020d}.log": mixed(),
        f"metadata/{stem}.log": cluster_metadata(),
        f"groups/{stem}.log": of_hex(GROUPS),
        f"remote/{stem}.log": of_hex((None, value) for value in REMOTE),
        f"old/{stem}.log": messages(),
    }.items():
        (directory / name).parent.mkdir(exist_ok=True)
        (directory / name).write_bytes(data)


if __name__ == "__main__":
    write(Path.cwd())
