"""Reads a form's target at its preview, and compares it with the cluster at its confirmation."""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from kcli.changes.optional_reads import Unknown, if_allowed
from kcli.changes.resources import TopicIds, topic_ids
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.client.model.results import require
from kcli.errors import Failure, UsageError, few_of
from kcli.monitor.forms.targets import ShownConfigs, ShownUser, Target

Values = Mapping[str, object]


class TargetState(NamedTuple):
    """The ids of a target's visible topics, and its other values by name. Before Kafka 2.8, each id is ZERO_ID."""

    topic_ids: TopicIds
    values: tuple[Values, ...]


def read_target(admin: Admin, target: Target) -> TargetState:
    """Read a target, without the values that this user may not read. Raises Failure."""
    if target.user:
        _check_user(admin, target.user)
    ids = topic_ids(admin, target.topics) or {}
    values = [_if_readable(_config_values, admin, configs) for configs in target.configs]
    if target.group is not None:
        values.append(_if_readable(_offsets, admin, target.group))
    if target.feature is not None:
        values.append(_if_readable(_level, admin, target.feature))
    return TargetState(ids, tuple(values))


def require_unchanged(previewed: TargetState, current: TargetState) -> None:
    """Raise Failure unless a confirmation still applies to what the preview has shown."""
    for name in {**previewed.topic_ids, **current.topic_ids}:
        if current.topic_ids.get(name) != previewed.topic_ids.get(name):
            event = "deleted or recreated" if name in previewed.topic_ids else "created"
            raise Failure(f"Topic '{name}' was {event} after the preview")
    for before, after in zip(previewed.values, current.values, strict=True):
        if changed := {name for name, _ in before.items() ^ after.items()}:
            message = f"Somebody else has changed {few_of(sorted(changed))} after the preview"
            raise Failure(message, "Nothing was changed. Preview it again.")


def _if_readable(read: Callable[..., Values], admin: Admin, subject: object) -> Values:
    values = if_allowed(lambda: read(admin, subject))
    return {} if isinstance(values, Unknown) else values


def _config_values(admin: Admin, shown: ShownConfigs) -> Values:
    owner = shown.owner
    values: Values
    if isinstance(owner, ConfigResource):
        configs = require(admin.describe_configs([owner])[owner])
        values = {config.name: (config.value, config.source) for config in configs}
    else:
        values = admin.describe_client_quotas(dict(owner)).get(owner, {})
    return {name: value for name, value in values.items() if shown.names is None or name in shown.names}


def _offsets(admin: Admin, group: str) -> Values:
    offsets = require(admin.list_group_offsets([group])[group])
    return {f"the offset of {partition}": committed.offset for partition, committed in offsets.items()}


def _level(admin: Admin, name: str) -> Values:
    return {feature.name: feature.level for feature in admin.describe_features().features if feature.name == name}


def _check_user(admin: Admin, user: ShownUser) -> None:
    credentials = require(admin.describe_user_scram_credentials([user.name]).get(user.name, ()))
    mechanisms = {credential.mechanism for credential in credentials}
    if mechanisms == user.mechanisms:
        return
    if not user.mechanisms:
        raise UsageError(f"The user {user.name} already exists", "Use Change password in its row.")
    if not mechanisms:
        raise UsageError(f"The user {user.name} does not exist", "To create it, use Add user.")
    raise UsageError(f"Somebody else has added or deleted a password of {user.name}", "Reload the page.")
