"""kcli client-metrics --received: the last metrics that clients have pushed to kcli's brokers."""

from kcli.client.admin import Admin
from kcli.client.model.results import require_all
from kcli.client.model.telemetry import ClientMetric, ClientTelemetry
from kcli.commands.client_metrics import otlp_metrics, plan, render
from kcli.errors import ConfigurationError, Failure
from kcli.presentation import Presentation
from kcli.report import Report


def received_metrics(admin: Admin, request: plan.ReceivedRequest, presentation: Presentation) -> Report:
    responses = require_all(admin.read_telemetry([broker.id for broker in admin.describe_cluster().brokers])).values()
    if all(pushes is None for pushes in responses):
        raise ConfigurationError(
            "These brokers do not report the metrics that clients send.",
            "kcli's own brokers do, if there is a subscription:",
            command=("client-metrics", "--alter", "--name", "all", "--metrics", "*"),
        )
    latest = plan.latest(push for pushes in responses for push in pushes or ())
    readable: list[tuple[ClientTelemetry, list[ClientMetric]]] = []
    unreadable: list[tuple[ClientTelemetry, Failure]] = []
    for push in latest:
        try:
            readable.append((push, plan.with_prefixes(otlp_metrics.metrics(push), request.metrics)))
        except Failure as failure:  # the metrics of the other clients are still shown
            unreadable.append((push, failure))
    data = {
        "clients": [render.client(push, metrics) for push, metrics in readable],
        "failed": [render.unreadable(push, failure.message) for push, failure in unreadable],
    }
    text = render.received(readable) if readable or not unreadable else ""
    return Report(text, data, tuple(failure.message for _, failure in unreadable))
