"""Client metrics: any bytes result in metrics or in a clear error."""

from contextlib import suppress

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from kcli.client.model.telemetry import ClientMetric, ClientTelemetry
from kcli.commands.client_metrics import otlp_metrics
from kcli.errors import Failure
from kcli_protocol.records.batch import ZSTD
from kcli_protocol.records.compression import compress
from tests.support.fake_admin.world_telemetry import field, metric
from tests.support.thorough import tries

VALID = field(1, field(2, metric("latency{node=1}=0.25") + metric("requests=5")))


def push(data: bytes, codec: int = 0) -> ClientTelemetry:
    return ClientTelemetry(0, "id", "shop", "java 4.3.1", "10.0.0.7:4711", False, codec, data)


def test_metrics_have_names_tags_and_values() -> None:
    expected = (ClientMetric("latency", (("node", "1"),), 0.25), ClientMetric("requests", (), 5))
    assert otlp_metrics.metrics(push(VALID)) == expected


@seed(1)
@settings(max_examples=tries(60, thorough=300), deadline=None, database=None)
@given(
    st.integers(0, len(VALID) - 1), st.binary(max_size=12), st.integers(0, 12), st.integers(0, 5) | st.integers(-9, 99)
)
def test_corrupt_otlp_metrics_are_parsed_or_rejected_cleanly(
    at: int, written: bytes, left_out: int, codec: int
) -> None:
    data = VALID[:at] + written + VALID[at + left_out :]
    with suppress(Failure):
        assert all(isinstance(metric, ClientMetric) for metric in otlp_metrics.metrics(push(data, codec)))


def test_unterminated_varint_is_rejected_immediately() -> None:
    with pytest.raises(Failure, match="it is truncated"):
        otlp_metrics.metrics(push(b"\xff" * (8 << 20)))


def test_telemetry_push_that_decompresses_beyond_16_mb_is_rejected() -> None:
    with pytest.raises(Failure, match="are larger than 16 MB"):
        otlp_metrics.metrics(push(compress(ZSTD, bytes(17 << 20)), ZSTD))
