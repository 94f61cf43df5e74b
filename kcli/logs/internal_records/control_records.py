"""Control records as Kafka's tools print them: transaction markers, Raft records, the ends of snapshots.

Source: KIP-98, KIP-595, KIP-630, KIP-853.
"""

import struct
from typing import Any, NamedTuple

from kcli.errors import Failure
from kcli.logs.internal_records import tolerant_reader
from kcli_protocol.records.control import FIELDS

_KEY = struct.Struct(">hh")
_NAMES = ("ABORT", "COMMIT", "LeaderChange", "SnapshotHeader", "SnapshotFooter", "KRaftVersion", "KRaftVoters")


class ControlRecord(NamedTuple):
    """A decoded control record. `data` is None for a type that Kafka 4.4.0 does not know."""

    number: int
    name: str
    data: dict[str, Any] | None


def read_control_record(key: bytes | None, value: bytes | None) -> ControlRecord:
    """Decode the type and the content of a control record. Raises Failure."""
    if key is None or len(key) < _KEY.size:
        size = len(key or b"")
        details = f"Must have at least {_KEY.size} bytes, but found only {size}"
        raise Failure(f"Invalid value size found for control record key. {details}")
    version, number = _KEY.unpack_from(key)
    if version < 0:
        raise Failure(f"Invalid version found for control record: {version}. May indicate data corruption")
    if number not in FIELDS:
        return ControlRecord(number, "UNKNOWN", None)
    name, versions = _NAMES[number], FIELDS[number]
    version = int.from_bytes((value or b"")[:2], "big", signed=True)
    fields, _ = tolerant_reader.read_struct(name, versions[min(max(version, 0), len(versions) - 1)], value or b"")
    return ControlRecord(number, name, fields)
