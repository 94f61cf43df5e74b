"""Which records a change of a topic's configs deletes."""

from kcli.changes.effects import plan
from kcli.changes.effects.plan import RetentionLimits


def shorter_limits(policy: str, **new: str) -> RetentionLimits:
    """The limits that become shorter when the configs of a topic with this cleanup.policy change."""
    before = {"cleanup.policy": policy, "retention.ms": "604800000", "retention.bytes": "-1"}
    return plan.shorter_limits(before, before | {name.replace("_", "."): value for name, value in new.items()})


def test_topic_inherits_the_most_precise_retention_config_of_its_broker() -> None:
    broker = {"log.retention.ms": None, "log.retention.minutes": "2", "log.retention.hours": "168"}
    assert plan.of_broker(broker) == {"retention.ms": 120_000}
    assert plan.of_broker({**broker, "log.retention.ms": "-1"}) == {"retention.ms": "-1"}


def test_an_empty_cleanup_policy_keeps_all_records() -> None:
    assert shorter_limits("delete", retention_ms="1000") == RetentionLimits(1000, None)
    assert shorter_limits("", retention_ms="1000") == RetentionLimits(None, None)
    assert shorter_limits("", cleanup_policy="delete") == RetentionLimits(604_800_000, None)
