"""Which records a change of a topic's settings deletes."""

from kcli.client.model import Setting
from kcli.commands.configs.entities import ConfigEntities, SettingsEdit
from kcli.commands.configs.plan import shorter_retention
from kcli.topics.plan.retention import RetentionLimits

LIMITS = [Setting("retention.ms", "604800000", "DEFAULT_CONFIG"), Setting("retention.bytes", "-1", "DEFAULT_CONFIG")]


def shorter_limits(policy: str, **new: str) -> RetentionLimits:
    """The limits that become shorter when the settings of a topic with this cleanup.policy change."""
    changes = {name.replace("_", "."): value for name, value in new.items()}
    edit = SettingsEdit(ConfigEntities(("topics",), ("orders",)), {}, changes)
    return shorter_retention(edit, [Setting("cleanup.policy", policy, "DYNAMIC_TOPIC_CONFIG"), *LIMITS])


def test_an_empty_cleanup_policy_keeps_all_records() -> None:
    assert shorter_limits("delete", retention_ms="1000") == RetentionLimits(1000, None)
    assert shorter_limits("", retention_ms="1000") == RetentionLimits(None, None)
    assert shorter_limits("", cleanup_policy="delete") == RetentionLimits(604_800_000, None)
