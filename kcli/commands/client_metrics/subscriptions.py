"""kcli client-metrics: list, describe, alter and delete subscriptions."""

import base64
import uuid
from collections.abc import Mapping

from kcli import guard
from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, ConfigResource
from kcli.commands.client_metrics import plan, render
from kcli.errors import BrokerError, ConfigurationError
from kcli.presentation import Presentation
from kcli.report import Report

KIND = "client-metrics"
SOURCE = "DYNAMIC_CLIENT_METRICS_CONFIG"


def list_names(admin: Admin, request: plan.ListRequest, presentation: Presentation) -> Report:
    names = admin.list_config_resources(KIND)
    return Report(render.listing(names), {"subscriptions": [{"name": subscription} for subscription in names]})


def alter(admin: Admin, request: plan.AlterRequest, presentation: Presentation) -> Report:
    plan.check_alter(request)
    name = base64.urlsafe_b64encode(uuid.uuid4().bytes).rstrip(b"=").decode() if request.name is None else request.name
    changed = plan.configs(request.interval, request.match, request.metrics)
    return _change(admin, name, changed, delete=False, dry_run=request.dry_run)


def delete(admin: Admin, request: plan.DeleteRequest, presentation: Presentation) -> Report:
    if request.name is None:
        raise ConfigurationError("A client metrics resource name must be specified with --delete.")
    if not request.dry_run:
        # The subscription is read after the prompt of a protected context, during which it may change.
        guard.approve_change()
    configs = _configs(admin, request.name) if request.name in admin.list_config_resources(KIND) else ()
    changed = {config.name: None for config in configs if config.source == SOURCE}
    return _change(admin, request.name, changed, delete=True, dry_run=request.dry_run)


def _change(admin: Admin, name: str, changed: Mapping[str, str | None], *, delete: bool, dry_run: bool) -> Report:
    resource = ConfigResource(KIND, name)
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


def describe(admin: Admin, request: plan.DescribeRequest, presentation: Presentation) -> Report:
    name = request.name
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
