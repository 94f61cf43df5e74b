"""Whether new settings of a topic let brokers delete records that they keep now."""

from collections.abc import Mapping
from typing import NamedTuple

RETENTION = ("cleanup.policy", "retention.ms", "retention.bytes")
# The configs of brokers that stand in for those, each with its unit. The first one that is set counts.
BROKER_CONFIGS = {
    "log.cleanup.policy": ("cleanup.policy", 1),
    "log.retention.ms": ("retention.ms", 1),
    "log.retention.minutes": ("retention.ms", 60_000),
    "log.retention.hours": ("retention.ms", 3_600_000),
    "log.retention.bytes": ("retention.bytes", 1),
}
Retention = Mapping[str, object]


class RetentionLimits(NamedTuple):
    """The maximum age of records and size of partitions, where None is no limit."""

    ms: int | None
    bytes: int | None


def shorter_limits(before: Mapping[str, object], after: Mapping[str, object]) -> RetentionLimits:
    """The limits that are lower than before. Both arguments have the values in effect for RETENTION."""
    return RetentionLimits(
        *(
            new if new is not None and (old is None or new < old) else None
            for old, new in zip(_retention_limits(before), _retention_limits(after), strict=True)
        )
    )


def starts_compaction(before: Retention, after: Retention) -> bool:
    return "compact" in str(after.get("cleanup.policy")) and "compact" not in str(before.get("cleanup.policy"))


def of_broker(configs: Mapping[str, object]) -> Retention:
    """The values for RETENTION that topics take from a broker with these configs."""
    inherited: dict[str, object] = {}
    for broker_name, (name, unit) in BROKER_CONFIGS.items():
        if (value := configs.get(broker_name)) is not None:
            inherited.setdefault(name, int(str(value)) * unit if str(value).isdecimal() else value)
    return inherited


def _retention_limits(settings: Mapping[str, object]) -> RetentionLimits:
    policy = settings.get("cleanup.policy")
    if policy is not None and "delete" not in str(policy):  # an empty policy keeps all records
        return RetentionLimits(None, None)
    limits = (str(settings.get(name)) for name in ("retention.ms", "retention.bytes"))
    return RetentionLimits(*(int(limit) if limit.isdecimal() else None for limit in limits))
