"""Whether new settings of a topic let brokers delete records that they keep now."""

from collections.abc import Mapping
from typing import NamedTuple

RETENTION = ("cleanup.policy", "retention.ms", "retention.bytes")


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


def _retention_limits(settings: Mapping[str, object]) -> RetentionLimits:
    policy = settings.get("cleanup.policy")
    if policy is not None and "delete" not in str(policy):  # an empty policy keeps all records
        return RetentionLimits(None, None)
    limits = (str(settings.get(name)) for name in ("retention.ms", "retention.bytes"))
    return RetentionLimits(*(int(limit) if limit.isdecimal() else None for limit in limits))
