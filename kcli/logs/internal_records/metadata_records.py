"""The records of __cluster_metadata and its snapshots, in the JSON that Kafka's tools print."""

import re
from typing import Any

from kcli.logs.internal_records import typed_records
from kcli_server.metadata.record_format import FORMATS

_HUMP = re.compile(r"(?<!^)(?=[A-Z])")
_TYPES = {number: (kind.__name__, versions) for kind, (number, versions) in FORMATS.items()}


def read_metadata_record(value: bytes) -> dict[str, Any]:
    """Decode a metadata record to its type, version and data. Raises Failure with Kafka's message."""
    record = typed_records.read_typed_record(value, _TYPES)
    return {"type": _HUMP.sub("_", record.name).upper(), "version": record.version, "data": record.data}
