"""The changes that the options of `kcli client-metrics` describe. Source: ClientMetricsCommand of Apache Kafka."""

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kcli.client.model import ConfigChange
from kcli.client.model.telemetry import ClientMetric, ClientTelemetry
from kcli.errors import ConfigurationError

CONFIGS = ("interval.ms", "match", "metrics")


class AlterRequest(NamedTuple):
    name: str | None
    generate_name: bool
    interval: str | None
    match: str | None
    metrics: str | None
    dry_run: bool


class DeleteRequest(NamedTuple):
    name: str | None
    dry_run: bool


class DescribeRequest(NamedTuple):
    name: str | None


class ListRequest(NamedTuple):
    """Listing has no options."""


class ReceivedRequest(NamedTuple):
    metrics: str | None


def check_alter(request: AlterRequest) -> None:
    """Validate --name, --generate-name and --interval. Raises ConfigurationError."""
    if (request.name is None) != request.generate_name:
        raise ConfigurationError("One of --name or --generate-name must be specified with --alter.")
    if request.interval and not re.fullmatch(r"[+-]?[0-9]{1,10}", request.interval):
        raise ConfigurationError("Invalid interval value. Enter an integer, or leave empty to reset.")


def configs(interval: str | None, match: str | None, metrics: str | None) -> dict[str, str | None]:
    """Return the configs to change. An empty option value becomes None, which restores the default."""
    typed = dict(zip(CONFIGS, (interval, match, metrics), strict=True))
    return {name: value or None for name, value in typed.items() if value is not None}


def changes(configs: Mapping[str, str | None]) -> tuple[ConfigChange, ...]:
    return tuple(ConfigChange(name, value, "delete" if value is None else "set") for name, value in configs.items())


def latest(pushes: Iterable[ClientTelemetry]) -> list[ClientTelemetry]:
    """Return the latest telemetry push of each client instance, sorted by client id."""
    by_instance = {push.instance: push for push in sorted(pushes)}
    return sorted(by_instance.values(), key=lambda push: (push.client_id, push.instance))


def with_prefixes(metrics: Iterable[ClientMetric], text: str | None) -> list[ClientMetric]:
    """Return the metrics whose names begin with one of the comma-separated prefixes, or all without prefixes."""
    prefixes = tuple(filter(None, (text or "").split(",")))
    matching = (metric for metric in metrics if not prefixes or metric.name.startswith(prefixes))
    return sorted(matching, key=lambda metric: metric[:2])
