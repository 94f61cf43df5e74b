"""ReadTelemetry (key 10714): the metrics that clients have sent to this broker in the last minutes.

Continue with `next_number` of the last response; numbers begin at 0 when a broker starts. A response may exceed
`max_bytes` by one push. Apache Kafka has no such API: there, Java plugins of the broker receive the metrics.
"""

from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.read_telemetry import ReadTelemetryRequest, ReadTelemetryResponse, TelemetryPush
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


def handle(broker: Broker, ctx: RequestContext, request: ReadTelemetryRequest) -> ReadTelemetryResponse:
    pushes: list[TelemetryPush] = []
    size = 0
    for push in broker.telemetry.since(request.from_number):
        if size > request.max_bytes:
            return ReadTelemetryResponse(next_number=push.number, pushes=pushes)
        if request.client_instance_id in (ZERO_UUID, push.instance):
            size += len(push.metrics)
            pushes.append(
                TelemetryPush(
                    push.number,
                    push.timestamp_ms,
                    client_instance_id=push.instance,
                    client_id=push.client.client_id,
                    client_software_name=push.client.client_software_name,
                    client_software_version=push.client.client_software_version,
                    client_host=push.client.client_source_address,
                    client_port=int(push.client.client_source_port),
                    terminating=push.terminating,
                    compression_type=push.codec,
                    metrics=push.metrics,
                )
            )
    return ReadTelemetryResponse(next_number=broker.telemetry.next_number, pushes=pushes)
