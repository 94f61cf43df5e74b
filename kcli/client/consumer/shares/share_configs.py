"""The configs of share consumers: Kafka's names and defaults, checked when they are read."""

from collections.abc import Mapping
from typing import NamedTuple, Self

from kcli.client.pipeline.client_configs import LONG, TypedConfigs, reject_unsupported
from kcli.errors import Failure

# Configs of other consumers, which Kafka does not allow here.
DISALLOWED_CONFIGS = (
    "auto.offset.reset", "enable.auto.commit", "group.instance.id", "isolation.level", "partition.assignment.strategy",
    "interceptor.classes", "session.timeout.ms", "heartbeat.interval.ms", "group.protocol", "group.remote.assignor",
)  # fmt: skip
MODES = ("batch_optimized", "record_limit")


class ShareConfig(NamedTuple):
    """The configs of a share consumer.

    `records` is max.poll.records. With `strict`, it is a hard limit; otherwise the broker may exceed it to deliver
    whole batches.
    """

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
        """Read the configs of a share consumer. Raises Failure for an invalid or unsupported config."""
        reject_unsupported(texts)
        for name in DISALLOWED_CONFIGS:
            if name in texts:
                raise Failure(f"{name} cannot be set when using a share group.")
        properties, defaults = TypedConfigs(texts), cls(group)
        mode = TypedConfigs({"share.acquire.mode": texts.get("share.acquire.mode", MODES[0]).lower()})
        return cls(
            group=group,
            records=properties.number("max.poll.records", defaults.records, 1),
            max_wait_ms=properties.number("fetch.max.wait.ms", defaults.max_wait_ms),
            min_bytes=properties.number("fetch.min.bytes", defaults.min_bytes),
            max_bytes=properties.number("fetch.max.bytes", defaults.max_bytes),
            strict=mode.choice("share.acquire.mode", MODES[0], MODES) == MODES[1],
            check_crcs=properties.flag("check.crcs", defaults.check_crcs),
            rack=texts.get("client.rack", "").strip() or None,
            backoff_ms=properties.number("retry.backoff.ms", defaults.backoff_ms, bits=LONG),
        )
