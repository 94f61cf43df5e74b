"""Metrics that clients push to brokers (KIP-714), as kcli's server stores them."""

from typing import NamedTuple


class ClientTelemetry(NamedTuple):
    """A telemetry push from a client, with metrics in OTLP format, compressed with `codec`.

    `last` is true if the client was terminating.
    """

    timestamp_ms: int
    instance: str
    client_id: str
    software: str
    address: str
    last: bool
    codec: int
    metrics: bytes


class ClientMetric(NamedTuple):
    """A metric with its tags. The value is None if there was nothing to measure."""

    name: str
    tags: tuple[tuple[str, str], ...]
    value: float | int | None
