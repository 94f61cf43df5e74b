"""kcli client-metrics: list, describe, alter and delete subscriptions."""

import base64
import uuid
from collections.abc import Mapping

from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, ConfigResource
from kcli.commands.client_metrics import plan, render
from kcli.commands.client_metrics.pushed_metrics import received_metrics
from kcli.errors import BrokerError
from kcli.report import Report

KIND = "client-metrics"
SOURCE = "DYNAMIC_CLIENT_METRICS_CONFIG"


def manage_subscriptions(
    admin: Admin,
    action: str,
    name: str | None,
    interval: str | None,
    *,
    generate_name: bool,
    match: str | None,
    metrics: str | None,
    dry_run: bool,
) -> Report:
    if action == "received":
        return received_metrics(admin, metrics)
    delete = action == "delete"
    plan.check(name, alter=action == "alter", delete=delete, generated=generate_name, interval=interval)
    if action == "list":
        names = admin.list_config_resources(KIND)
        return Report(render.listing(names), {"subscriptions": [{"name": subscription} for subscription in names]})
    if action == "describe":
        return _describe(admin, name)
    changed: Mapping[str, str | None]
    if delete:
        exists = name in admin.list_config_resources(KIND)
        configs = _configs(admin, name or "") if exists else ()
        changed = {config.name: None for config in configs if config.source == SOURCE}
    else:
        if generate_name:
            name = base64.urlsafe_b64encode(uuid.uuid4().bytes).rstrip(b"=").decode()
        changed = plan.configs(interval, match, metrics)
    resource = ConfigResource(KIND, name or "")
    # A lagging broker may not report all configs of a subscription.
    values = {**dict.fromkeys(plan.CONFIGS), **changed} if delete else changed
    rejected = admin.incremental_alter_configs({resource: plan.changes(values)}, validate_only=dry_run)[resource]
    if rejected:
        raise rejected
    text = render.changed(resource.name, deleted=delete, dry_run=dry_run)
    return Report(text, {"changed": not dry_run, "name": name, "settings": changed})


def _configs(admin: Admin, name: str) -> tuple[ConfigEntry, ...]:
    resource = ConfigResource(KIND, name)
    result = admin.describe_configs([resource])[resource]
    if isinstance(result, BrokerError):
        raise result
    return result


def _describe(admin: Admin, name: str | None) -> Report:
    names = admin.list_config_resources(KIND)
    if name is not None and name not in names:
        return Report(render.not_found(name), {"subscriptions": []}, failed=True)
    subscriptions = {
        subscription: sorted(_configs(admin, subscription)) for subscription in (names if name is None else [name])
    }
    text = "".join(render.description(subscription, configs) for subscription, configs in subscriptions.items())
    data = [
        {"name": subscription, "settings": {config.name: config.value for config in configs}}
        for subscription, configs in subscriptions.items()
    ]
    return Report(text, {"subscriptions": data})
