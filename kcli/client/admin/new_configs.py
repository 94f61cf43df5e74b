"""Configs that are new in Apache Kafka 4.4, for advice where an older cluster does not know them."""

NEEDED_RELEASE = "Apache Kafka 4.4 or newer is needed for this config."
_OF_GROUPS_AND_BROKERS = (
    "consumer.assignor.offload.enable", "share.assignor.offload.enable", "streams.acceptable.recovery.lag",
    "streams.assignor.offload.enable", "streams.num.warmup.replicas", "streams.rack.aware.assignment.tags",
    "streams.task.offset.interval.ms",
)  # fmt: skip
OF_TOPICS = (
    "errors.deadletterqueue.group.enable", "max.decompressed.message.bytes", "remote.copy.lag.bytes",
    "remote.copy.lag.ms",
)  # fmt: skip
OF_GROUPS = (
    "errors.deadletterqueue.copy.record.enable", "errors.deadletterqueue.topic.name", "streams.assignor.name",
    *_OF_GROUPS_AND_BROKERS,
)  # fmt: skip
OF_BROKERS = (
    "errors.deadletterqueue.auto.create.topics.enable", "errors.deadletterqueue.topic.name.prefix",
    "log.remote.copy.lag.bytes", "log.remote.copy.lag.ms", "max.decompressed.message.bytes",
    *(f"group.{name}" for name in _OF_GROUPS_AND_BROKERS),
)  # fmt: skip


def advice_on_rejection(message: str) -> str | None:
    """Return advice for a broker's invalid-config message, or None unless the config is new in Kafka 4.4."""
    problem, _, name = message.partition(": ")
    new_names = {"Unknown topic config name": OF_TOPICS, "Unknown group config name": OF_GROUPS}
    return NEEDED_RELEASE if name in new_names.get(problem, ()) else None
