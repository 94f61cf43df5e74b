"""The output of kafka-client-metrics.sh, and of --received."""

from collections.abc import Iterable, Sequence
from typing import Any

from kcli.client.model import ConfigEntry
from kcli.client.model.telemetry import ClientMetric, ClientTelemetry


def listing(names: Sequence[str]) -> str:
    """Format subscription names one per line; without names, return an empty line."""
    return "\n".join(names) + "\n"


def description(name: str, configs: Iterable[ConfigEntry]) -> str:
    rows = "".join(f"  {config.name}={config.value or ''}\n" for config in configs)
    return f"Client metrics configs for {name} are:\n{rows}"


def not_found(name: str) -> str:
    return f"The client metric resource {name} doesn't exist and doesn't have dynamic config.\n"


def changed(name: str, *, deleted: bool, dry_run: bool) -> str:
    if dry_run:
        return f"This would {'delete' if deleted else 'alter'} the client metrics config for {name}.\n"
    return f"{'Deleted' if deleted else 'Altered'} client metrics config for {name}.\n"


def received(clients: Sequence[tuple[ClientTelemetry, Sequence[ClientMetric]]]) -> str:
    """Format the metrics of each client as text."""
    texts = [_metrics(push, metrics) for push, metrics in clients]
    return "".join(texts) or "No client has sent metrics in the last minutes.\n"


def _metrics(push: ClientTelemetry, metrics: Sequence[ClientMetric]) -> str:
    rows = "".join(
        f"  {metric.name}{_tags(metric)}={'-' if metric.value is None else metric.value}\n" for metric in metrics
    )
    return f"Metrics of {push.client_id} ({push.software}, {push.address}{', ended' if push.last else ''}):\n{rows}"


def _tags(metric: ClientMetric) -> str:
    return f"{{{','.join(f'{key}={value}' for key, value in metric.tags)}}}" if metric.tags else ""


def unreadable(push: ClientTelemetry, message: str) -> dict[str, Any]:
    """Return the JSON output entry for a client whose pushed metrics cannot be decoded."""
    return {"clientInstanceId": push.instance, "clientId": push.client_id, "message": message}


def client(push: ClientTelemetry, metrics: Sequence[ClientMetric]) -> dict[str, Any]:
    """Return a client and its metrics for --output json."""
    return {
        "clientInstanceId": push.instance,
        "clientId": push.client_id,
        "software": push.software,
        "address": push.address,
        "ended": push.last,
        "timestamp": push.timestamp_ms,
        "metrics": [{"name": metric.name, "tags": dict(metric.tags), "value": metric.value} for metric in metrics],
    }
