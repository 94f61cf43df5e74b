"""Metrics that clients push to brokers (KIP-714), as kcli's server stores them."""

from typing import NamedTuple


class ClientTelemetry(NamedTuple):
    """A push from a client. metrics: OTLP, compressed with `codec`. last: whether the client was terminating"""

    timestamp_ms: int
    instance: str
    client_id: str
    software: str
    address: str
    last: bool
    codec: int
    metrics: bytes


class ClientMetric(NamedTuple):
    """A metric with its tags. value: None if there was nothing to measure"""

    name: str
    tags: tuple[tuple[str, str], ...]
    value: float | int | None
