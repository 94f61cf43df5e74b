"""Control records: transaction markers, the records of raft, and the first and last record of a snapshot.

The key is the type, the value a small struct. An unknown type is decoded to None, as readers have to skip it.
Source: KIP-98 (markers), KIP-595 (LeaderChange), KIP-630 (snapshots), KIP-853 (KRaftVersion, Voters).
"""

import struct
from collections.abc import Mapping, Sequence
from dataclasses import field
from uuid import UUID

from kcli_protocol.codec import decoder, encoder
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.records import build
from kcli_protocol.records.batch import Record
from kcli_protocol.schema import Struct
from kcli_protocol.schema_text import parse
from kcli_protocol.values import value_class

_KEY = struct.Struct(">hh")  # version 0, type
ABORT, COMMIT, LEADER_CHANGE, SNAPSHOT_HEADER, SNAPSHOT_FOOTER, KRAFT_VERSION, VOTERS = range(7)


@value_class
class EndTxn:
    """The marker that ends a producer's transaction in one partition."""

    commit: bool
    coordinator_epoch: int


@value_class
class VoterId:
    voter_id: int
    voter_directory_id: UUID = ZERO_UUID


@value_class
class LeaderChange:
    """The first record of a raft epoch. Kafka writes and reads version 0 only, which has no directory ids."""

    leader_id: int
    voters: tuple[VoterId, ...]
    granting_voters: tuple[VoterId, ...]
    version: int = 0


@value_class
class SnapshotHeader:
    last_contained_log_timestamp: int
    version: int = 0


@value_class
class SnapshotFooter:
    version: int = 0


@value_class
class KRaftVersion:
    kraft_version: int
    version: int = 0


@value_class
class VoterEndpoint:
    name: str
    host: str
    port: int


@value_class
class SupportedVersions:
    """The kraft.version levels that a voter can take part in, both ends inclusive."""

    min_supported_version: int = 0
    max_supported_version: int = 0


@value_class
class Voter:
    voter_id: int
    voter_directory_id: UUID
    endpoints: tuple[VoterEndpoint, ...]
    kraft_version_feature: SupportedVersions = field(default_factory=SupportedVersions)


@value_class
class Voters:
    voters: tuple[Voter, ...]
    version: int = 0


Control = EndTxn | LeaderChange | SnapshotHeader | SnapshotFooter | KRaftVersion | Voters


@value_class
class _Marker:
    version: int
    coordinator_epoch: int


_MARKER_FIELDS = ("version int16, coordinator_epoch int32",)
_LEADER_FIELDS = "version int16, leader_id int32, voters compact []{0}, granting_voters compact []{0}, <tags>"
# The fields of each type by version, in the notation of Kafka's schemas. Newer versions are read as the last one.
FIELDS: Mapping[int, Sequence[str]] = {
    ABORT: _MARKER_FIELDS,
    COMMIT: _MARKER_FIELDS,
    LEADER_CHANGE: (
        _LEADER_FIELDS.replace("{0}", "{voter_id int32, <tags>}"),
        _LEADER_FIELDS.replace("{0}", "{voter_id int32, voter_directory_id uuid, <tags>}"),
    ),
    SNAPSHOT_HEADER: ("version int16, last_contained_log_timestamp int64, <tags>",),
    SNAPSHOT_FOOTER: ("version int16, <tags>",),
    KRAFT_VERSION: ("version int16, kraft_version int16, <tags>",),
    VOTERS: (
        "version int16, voters compact []{voter_id int32, voter_directory_id uuid,"
        " endpoints compact []{name compact string, host compact string, port uint16, <tags>},"
        " kraft_version_feature {min_supported_version int16, max_supported_version int16, <tags>},"
        " <tags>}, <tags>",
    ),
}
_MARKER = parse("EndTxnMarker", FIELDS[COMMIT][0], _Marker)
_LEADER_CHANGE = tuple(
    parse("LeaderChangeMessage", fields, LeaderChange, {"voters": VoterId, "granting_voters": VoterId})
    for fields in FIELDS[LEADER_CHANGE]
)
_VOTERS_NESTED = {"voters": Voter, "endpoints": VoterEndpoint, "kraft_version_feature": SupportedVersions}
_OTHERS: dict[type, tuple[int, Struct]] = {
    SnapshotHeader: (
        SNAPSHOT_HEADER,
        parse("SnapshotHeaderRecord", FIELDS[SNAPSHOT_HEADER][0], SnapshotHeader),
    ),
    SnapshotFooter: (SNAPSHOT_FOOTER, parse("SnapshotFooterRecord", FIELDS[SNAPSHOT_FOOTER][0], SnapshotFooter)),
    KRaftVersion: (KRAFT_VERSION, parse("KRaftVersionRecord", FIELDS[KRAFT_VERSION][0], KRaftVersion)),
    Voters: (VOTERS, parse("VotersRecord", FIELDS[VOTERS][0], Voters, _VOTERS_NESTED)),
}
_BY_TYPE = dict(_OTHERS.values())


def encode(control: Control) -> tuple[bytes, bytes]:
    """The key and the value of a control record."""
    match control:
        case EndTxn(commit, coordinator_epoch):
            kind, layout = (COMMIT if commit else ABORT), _MARKER
            out = bytearray()
            encoder(layout)(_Marker(0, coordinator_epoch), out)
            return _KEY.pack(0, kind), bytes(out)
        case LeaderChange():
            kind, layout = LEADER_CHANGE, _LEADER_CHANGE[min(control.version, 1)]
        case _:
            kind, layout = _OTHERS[type(control)]
    out = bytearray()
    encoder(layout)(control, out)
    return _KEY.pack(0, kind), bytes(out)


def decode(key: bytes | None, value: bytes | None) -> Control | None:
    """Decode a record of a control batch. Returns None if its type is unknown.

    Raises Rejected(CORRUPT_MESSAGE).
    """
    if key is None or value is None or len(key) < _KEY.size:
        raise Rejected(ErrorCode.CORRUPT_MESSAGE, "A control record lacks its key or its value.")
    _, kind = _KEY.unpack_from(key)
    try:
        if kind in (ABORT, COMMIT):
            marker, _ = decoder(_MARKER)(value, 0)
            return EndTxn(kind == COMMIT, marker.coordinator_epoch)
        if kind == LEADER_CHANGE:
            version = int.from_bytes(value[:2], "big", signed=True)
            layout: Struct | None = _LEADER_CHANGE[1 if version > 0 else 0]
        else:
            layout = _BY_TYPE.get(kind)
        if layout is None:
            return None
        control, _ = decoder(layout)(value, 0)
    except Rejected as error:
        raise Rejected(ErrorCode.CORRUPT_MESSAGE, f"A control record of type {kind} is corrupt: {error}") from error
    assert isinstance(control, Control)
    return control


def batch_of(
    controls: Sequence[Control],
    *,
    base_offset: int = 0,
    leader_epoch: int = -1,
    timestamp_ms: int,
    producer_id: int = -1,
    producer_epoch: int = -1,
    transactional: bool = False,
) -> bytes:
    """Build a control batch with these records."""
    return build.build(
        [Record(0, timestamp_ms, *encode(control)) for control in controls],
        base_offset=base_offset,
        leader_epoch=leader_epoch,
        producer_id=producer_id,
        producer_epoch=producer_epoch,
        transactional=transactional,
        control=True,
    )
