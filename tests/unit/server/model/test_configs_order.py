"""The order of a topic's configs, as an Apache Kafka broker listed them."""

from kcli_server.model.configs.java_order import rank

LISTED = [
    "compression.type",
    "min.insync.replicas",
    "segment.jitter.ms",
    "local.retention.ms",
    "cleanup.policy",
    "flush.ms",
    "compression.lz4.level",
    "segment.bytes",
    "retention.ms",
    "flush.messages",
    "max.compaction.lag.ms",
    "file.delete.delay.ms",
    "max.message.bytes",
    "min.compaction.lag.ms",
    "message.timestamp.type",
    "preallocate",
    "index.interval.bytes",
    "min.cleanable.dirty.ratio",
    "unclean.leader.election.enable",
    "retention.bytes",
    "delete.retention.ms",
    "segment.ms",
    "segment.index.bytes",
]


def test_topic_configs_are_listed_in_java_hash_map_order() -> None:
    assert sorted(sorted(LISTED), key=rank) == LISTED
