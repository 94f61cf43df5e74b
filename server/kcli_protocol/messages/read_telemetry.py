"""ReadTelemetry (key 10714), version 0: what clients have sent of their metrics. Written by hand: it is this server's own.

The key is far from Kafka's, and ends in the number of the KIP that made clients send their metrics.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from uuid import UUID

from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.schema import Rows


@dataclass(slots=True)
class ReadTelemetryRequest:
    """Version 0. `client_instance_id` selects one client, or all clients if it is zero."""

    from_number: int = 0
    max_bytes: int = 1_048_576
    client_instance_id: UUID = ZERO_UUID


@dataclass(slots=True)
class TelemetryPush:
    """Version 0. `metrics` is OTLP's MetricsData, compressed as `compression_type` says."""

    number: int = 0
    timestamp_ms: int = 0
    client_instance_id: UUID = ZERO_UUID
    client_id: str = ""
    client_software_name: str = ""
    client_software_version: str = ""
    client_host: str = ""
    client_port: int = 0
    terminating: bool = False
    compression_type: int = 0
    metrics: bytes = b""


@dataclass(slots=True)
class ReadTelemetryResponse:
    """Version 0. `next_number` is where the next request continues."""

    throttle_time_ms: int = 0
    error_code: int = 0
    next_number: int = 0
    pushes: Sequence[TelemetryPush] = ()


SCHEMA: Rows = {
    "ReadTelemetryRequest": (
        ("from_number", "int64", 0, 0, None, None),
        ("max_bytes", "int32", 0, 0, None, None),
        ("client_instance_id", "uuid", 0, 0, None, None),
    ),
    "TelemetryPush": (
        ("number", "int64", 0, 0, None, None),
        ("timestamp_ms", "int64", 0, 0, None, None),
        ("client_instance_id", "uuid", 0, 0, None, None),
        ("client_id", "string", 0, 0, None, None),
        ("client_software_name", "string", 0, 0, None, None),
        ("client_software_version", "string", 0, 0, None, None),
        ("client_host", "string", 0, 0, None, None),
        ("client_port", "int32", 0, 0, None, None),
        ("terminating", "bool", 0, 0, None, None),
        ("compression_type", "int8", 0, 0, None, None),
        ("metrics", "bytes", 0, 0, None, None),
    ),
    "ReadTelemetryResponse": (
        ("throttle_time_ms", "int32", 0, 0, None, None),
        ("error_code", "int16", 0, 0, None, None),
        ("next_number", "int64", 0, 0, None, None),
        ("pushes", "[]TelemetryPush", 0, 0, None, None),
    ),
}
