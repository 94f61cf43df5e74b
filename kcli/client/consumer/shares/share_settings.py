"""The settings of share consumers: Kafka's names and defaults, checked when they are read."""

from collections.abc import Mapping
from typing import NamedTuple, Self

from kcli.client.pipeline.client_settings import LONG, TypedSettings, refuse_unsupported
from kcli.errors import Failure

# Settings of other consumers, which Kafka does not allow here.
NOT_HERE = (
    "auto.offset.reset", "enable.auto.commit", "group.instance.id", "isolation.level", "partition.assignment.strategy",
    "interceptor.classes", "session.timeout.ms", "heartbeat.interval.ms", "group.protocol", "group.remote.assignor",
)  # fmt: skip
MODES = ("batch_optimized", "record_limit")


class ShareSettings(NamedTuple):
    """The settings of a share consumer. If `strict`, it acquires at most `records` at a time, not whole batches."""

    group: str
    records: int = 500
    max_wait_ms: int = 500
    min_bytes: int = 1
    max_bytes: int = 50 << 20
    strict: bool = False
    check_crcs: bool = True
    rack: str | None = None
    backoff_ms: int = 100

    @classmethod
    def of(cls, texts: Mapping[str, str], group: str) -> Self:
        """Read the settings of a share consumer. Raises Failure for an invalid one, or one that it does not have."""
        refuse_unsupported(texts)
        for name in NOT_HERE:
            if name in texts:
                raise Failure(f"{name} cannot be set when using a share group.")
        properties, d = TypedSettings(texts), cls(group)
        mode = TypedSettings({"share.acquire.mode": texts.get("share.acquire.mode", MODES[0]).lower()})
        return cls(
            group=group,
            records=properties.number("max.poll.records", d.records, 1),
            max_wait_ms=properties.number("fetch.max.wait.ms", d.max_wait_ms),
            min_bytes=properties.number("fetch.min.bytes", d.min_bytes),
            max_bytes=properties.number("fetch.max.bytes", d.max_bytes),
            strict=mode.choice("share.acquire.mode", MODES[0], MODES) == MODES[1],
            check_crcs=properties.flag("check.crcs", d.check_crcs),
            rack=texts.get("client.rack", "").strip() or None,
            backoff_ms=properties.number("retry.backoff.ms", d.backoff_ms, bits=LONG),
        )
