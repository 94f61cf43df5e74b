"""The order in which Kafka's brokers list the configs of a topic or a group: that of a Java HashMap.

Scripts that read `Configs: a=1,b=2` may depend on it. Names are sorted by their bucket, which String.hashCode
determines; names in the same bucket have the order in which Kafka defines them.
"""

OF_TOPICS, OF_GROUPS = 64, 32  # the number of buckets of a HashMap with 37 names, and with 21

_DEFINED = (
    "segment.bytes", "segment.ms", "segment.jitter.ms", "segment.index.bytes", "flush.messages", "flush.ms",
    "retention.bytes", "retention.ms", "max.message.bytes", "index.interval.bytes", "delete.retention.ms",
    "min.compaction.lag.ms", "max.compaction.lag.ms", "file.delete.delay.ms", "min.cleanable.dirty.ratio",
)  # fmt: skip


def rank(name: str, buckets: int = OF_TOPICS) -> tuple[int, int, str]:
    """Return a sort key that orders config names as a Java HashMap with this many buckets does, to match Kafka."""
    code = 0
    for character in name:
        code = (code * 31 + ord(character)) & 0xFFFFFFFF
    bucket = (code ^ code >> 16) & (buckets - 1)
    return bucket, _DEFINED.index(name) if name in _DEFINED else len(_DEFINED), name
