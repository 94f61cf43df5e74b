"""The metrics that clients send in OTLP (KIP-714): names, tags and values of gauges and sums.

Only the needed fields are read, which avoids a dependency on the OTLP libraries.
Source: opentelemetry/proto/metrics/v1/metrics.proto; the encoding of protobuf.
"""

import struct
from collections.abc import Iterator

from kcli.client.model.telemetry import ClientMetric, ClientTelemetry
from kcli.errors import Failure
from kcli.records.serialization import Undecodable
from kcli.records.serialization.framing import read_unsigned_varint
from kcli_protocol.errors import Rejected
from kcli_protocol.records.compression import TooLarge, decompress

VARINT, FIXED_64, LENGTH, FIXED_32 = 0, 1, 2, 5
SIZES = {FIXED_64: 8, FIXED_32: 4}
# The field numbers of the nested messages ResourceMetrics, ScopeMetrics and Metric, outermost first.
RESOURCES, SCOPES, METRICS = (1, 2, 2)
NAME, GAUGE, SUM = 1, 5, 7
POINTS, DOUBLE, INTEGER, TAGS = 1, 4, 6, 7
KEY, VALUE, TEXT, WHOLE = 1, 2, 1, 3
MAX_METRICS_BYTES = 16 << 20  # brokers accept 1 MB from a client (telemetry.max.bytes), possibly compressed
Field = tuple[int, int | bytes]


def metrics(push: ClientTelemetry) -> tuple[ClientMetric, ...]:
    """The metrics in one push of a client. Raises Failure: they cannot be read."""
    try:
        return tuple(_metrics(decompress(push.codec, push.metrics, MAX_METRICS_BYTES) if push.codec else push.metrics))
    except TooLarge as error:
        raise Failure(f"The metrics of client {push.client_id} are larger than {MAX_METRICS_BYTES >> 20} MB") from error
    except (ValueError, Undecodable, struct.error, Rejected) as error:
        raise Failure(f"The metrics of client {push.client_id} cannot be read: {error}") from error


def _metrics(data: bytes) -> Iterator[ClientMetric]:
    for resource in _fields_numbered(data, RESOURCES):
        for scope in _fields_numbered(resource, SCOPES):
            for metric in _fields_numbered(scope, METRICS):
                name = b"".join(_fields_numbered(metric, NAME)).decode()
                for numbers in (*_fields_numbered(metric, GAUGE), *_fields_numbered(metric, SUM)):
                    for point in _fields_numbered(numbers, POINTS):
                        yield ClientMetric(name, tuple(map(_tag, _fields_numbered(point, TAGS))), _value(point))


def _value(point: bytes) -> float | int | None:
    for number, value in _fields(point):
        if number in (DOUBLE, INTEGER) and isinstance(value, bytes):
            number_value: float | int = struct.unpack("<d" if number == DOUBLE else "<q", value)[0]
            return None if number_value != number_value else number_value  # NaN: there is no value
    return 0  # protobuf omits zeros


def _tag(pair: bytes) -> tuple[str, str]:
    key = b"".join(_fields_numbered(pair, KEY)).decode()
    fields = dict(field for value in _fields_numbered(pair, VALUE) for field in _fields(value))
    text = fields.get(TEXT, fields.get(WHOLE, b""))
    return key, text.decode() if isinstance(text, bytes) else str(text)


def _fields_numbered(data: bytes, field_number: int) -> list[bytes]:
    return [value for number, value in _fields(data) if number == field_number and isinstance(value, bytes)]


def _fields(data: bytes) -> Iterator[Field]:
    """Yield the number and value of each field of a Protobuf message: an int for a varint, otherwise bytes."""
    position = 0
    while position < len(data):
        key, position = read_unsigned_varint(data, position)
        wire_type = key & 7
        if wire_type == VARINT:
            value, position = read_unsigned_varint(data, position)
            yield key >> 3, value
            continue
        if wire_type != LENGTH and wire_type not in SIZES:
            raise ValueError(f"protobuf has no fields of type {wire_type}")
        size, position = read_unsigned_varint(data, position) if wire_type == LENGTH else (SIZES[wire_type], position)
        if position + size > len(data):
            raise ValueError("they end inside a field")
        yield key >> 3, data[position : position + size]
        position += size
