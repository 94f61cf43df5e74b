"""Admin call for the metrics that clients have sent to a broker (KIP-714).

ReadTelemetry is an API of kcli's own broker, which lists it only for kcli. Apache Kafka passes these metrics only to
Java plugins in the broker.
"""

from collections.abc import Collection
from functools import partial

from kcli import __version__
from kcli.client.admin import response_values
from kcli.client.admin.routing import Routing
from kcli.client.model.results import ByBroker
from kcli.client.model.telemetry import ClientTelemetry
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.ids import uuid_text
from kcli_protocol.messages.api_versions import ApiVersionsRequest, ApiVersionsResponse
from kcli_protocol.messages.read_telemetry import ReadTelemetryRequest, ReadTelemetryResponse, TelemetryPush

PAGE_BYTES = 4 << 20


def read_telemetry(kafka: Routing, brokers: Collection[int]) -> ByBroker[tuple[ClientTelemetry, ...] | None]:
    return kafka.at_brokers(brokers, partial(_read_pushes, kafka))


def _read_pushes(kafka: Routing, broker: int) -> tuple[ClientTelemetry, ...] | None:
    listed: ApiVersionsResponse = kafka.request_from(broker, ApiVersionsRequest("kcli", __version__))
    response_values.raise_error(listed)
    if not any(api.api_key == ApiKey.READ_TELEMETRY for api in listed.api_keys):
        return None
    pushes: list[ClientTelemetry] = []
    number = 0
    more = True
    while more:
        response: ReadTelemetryResponse = kafka.request_from(broker, ReadTelemetryRequest(number, PAGE_BYTES))
        response_values.raise_error(response)
        number = response.next_number
        more = bool(response.pushes)
        pushes += map(_push, response.pushes)
    return tuple(pushes)


def _push(push: TelemetryPush) -> ClientTelemetry:
    return ClientTelemetry(
        timestamp_ms=push.timestamp_ms,
        instance=uuid_text(push.client_instance_id),
        client_id=push.client_id,
        software=f"{push.client_software_name} {push.client_software_version}",
        address=f"{push.client_host}:{push.client_port}",
        last=push.terminating,
        codec=push.compression_type,
        metrics=push.metrics,
    )
