"""The configs of topics, each with the broker configs from which it takes its default.

This module imports little, as kcli checks `--config` with it before it opens a socket.
Source: `kafka-configs.sh`, KIP-73 (throttles), KIP-405 (tiering), KIP-390 (levels), KIP-937 (timestamp bounds),
KIP-1191 (dead letters), KIP-1241 (copy lag).
"""

from collections.abc import Mapping

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.model.configs.declare import HONOURED, INTERNAL, NO_RULE, boolean, double, integer, long, text, words
from kcli_server.model.configs.definition import LONG_MAX, Table, Value, parse, table
from kcli_server.model.configs.validators import (
    AT_LEAST_0,
    AT_LEAST_1,
    EachOf,
    GzipLevel,
    OneOf,
    Range,
    ThrottledReplicas,
)
from kcli_server.model.log_configs import ARRAY_MAX

HOUR_MS = 3_600_000
MINUTE_MS = 60_000
INTERNAL_SEGMENT_BYTES = "internal.segment.bytes"  # for tests: KIP-1030 forbids segments below 1 MB otherwise
CODECS = OneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer")
POLICIES = EachOf("compact", "delete")
TIMES = OneOf("CreateTime", "LogAppendTime")


_RETENTION = (("log.retention.ms", 1), ("log.retention.minutes", MINUTE_MS), ("log.retention.hours", HOUR_MS))
_ROLL = (("log.roll.ms", 1), ("log.roll.hours", HOUR_MS))
_JITTER = (("log.roll.jitter.ms", 1), ("log.roll.jitter.hours", HOUR_MS))
_FLUSH = (("log.flush.interval.ms", 1), ("log.flush.scheduler.interval.ms", 1))

_LAG = "log.cleaner.max.compaction.lag.ms"
_BEFORE = "log.message.timestamp.before.max.ms"

TOPIC: Table = table(
    (
        words("cleanup.policy", ("delete",), POLICIES,
             "What happens to old segments: delete removes them, compact keeps the last record of each key.",
             HONOURED, like="log.cleanup.policy"),
        integer("compression.gzip.level", -1, GzipLevel(),
             "The gzip level that the broker uses when it compresses batches.",
             HONOURED, like="compression.gzip.level"),
        integer("compression.lz4.level", 9, Range(1, 17),
             "The lz4 level that the broker uses when it compresses batches.", HONOURED, like="compression.lz4.level"),
        text("compression.type", "producer", CODECS,
             "The compression of stored batches; 'producer' keeps the producer's codec.",
             HONOURED, like="compression.type"),
        integer("compression.zstd.level", 3, Range(-131072, 22),
             "The zstd level that the broker uses when it compresses batches.",
             HONOURED, like="compression.zstd.level"),
        long("delete.retention.ms", 86_400_000, AT_LEAST_0,
             "How long compaction keeps tombstones, so that a consumer that reads from the start sees them.",
             HONOURED, like="log.cleaner.delete.retention.ms"),
        boolean("errors.deadletterqueue.group.enable", False, NO_RULE,
             "Whether share groups may use this topic as a dead-letter queue (DLQ).", HONOURED),
        long("file.delete.delay.ms", 60_000, AT_LEAST_0,
             "How long the file of a deleted segment stays on disk.", HONOURED, like="log.segment.delete.delay.ms"),
        long("flush.messages", LONG_MAX, AT_LEAST_1,
             "The number of records after which the log is flushed to disk.",
             HONOURED, like="log.flush.interval.messages"),
        long("flush.ms", LONG_MAX, AT_LEAST_0,
             "The time after which the log is flushed to disk.", HONOURED, like=_FLUSH),
        words("follower.replication.throttled.replicas", (), ThrottledReplicas(),
             "Replicas that are throttled as followers, to follower.replication.throttled.rate.", HONOURED),
        integer("index.interval.bytes", 4096, AT_LEAST_0,
             "Bytes of the log between two entries of the offset index.", HONOURED, like="log.index.interval.bytes"),
        integer(INTERNAL_SEGMENT_BYTES, None, NO_RULE,
             "Takes precedence over segment.bytes, which must be 1 MB or more.", HONOURED, INTERNAL),
        words("leader.replication.throttled.replicas", (), ThrottledReplicas(),
             "Replicas that are throttled as leaders, to leader.replication.throttled.rate.", HONOURED),
        long("local.retention.bytes", -2, Range(-2),
             "Size of the local log once segments are in remote storage; -2 uses retention.bytes.",
             like="log.local.retention.bytes"),
        long("local.retention.ms", -2, Range(-2),
             "How long segments in remote storage stay on the broker as well; -2 uses retention.ms.",
             like="log.local.retention.ms"),
        long("max.compaction.lag.ms", LONG_MAX, AT_LEAST_1,
             "The maximum time that a record may stay in the log without being compacted.", HONOURED, like=_LAG),
        integer("max.decompressed.message.bytes", ARRAY_MAX, Range(1, ARRAY_MAX),
             "The maximum size of a record in a compressed batch, after decompression.",
             HONOURED, like="max.decompressed.message.bytes"),
        integer("max.message.bytes", 1_048_588, AT_LEAST_0,
             "The maximum size of a record batch, after compression.", HONOURED, like="message.max.bytes"),
        long("message.timestamp.after.max.ms", HOUR_MS, AT_LEAST_0,
             "How far the timestamp of a record may be ahead of the broker's clock.",
             HONOURED, like="log.message.timestamp.after.max.ms"),
        long("message.timestamp.before.max.ms", LONG_MAX, AT_LEAST_0,
             "How far the timestamp of a record may be behind the broker's clock.", HONOURED, like=_BEFORE),
        text("message.timestamp.type", "CreateTime", TIMES,
             "Whether record timestamps are the producer's create time or the broker's log append time.",
             HONOURED, like="log.message.timestamp.type"),
        double("min.cleanable.dirty.ratio", 0.5, Range(0, 1),
             "The fraction of the log that must be uncompacted before it is compacted.",
             HONOURED, like="log.cleaner.min.cleanable.ratio"),
        long("min.compaction.lag.ms", 0, AT_LEAST_0,
             "The minimum time that a record stays in the log without being compacted.",
             HONOURED, like="log.cleaner.min.compaction.lag.ms"),
        integer("min.insync.replicas", 1, AT_LEAST_1,
             "With fewer in-sync replicas than this, writes with acks=all are rejected.",
             HONOURED, like="min.insync.replicas"),
        boolean("preallocate", False, NO_RULE,
             "Whether the file of a new segment is preallocated.", like="log.preallocate"),
        long("remote.copy.lag.bytes", -1, Range(-1),
             "The size of newer segments after which a segment is copied to remote storage.",
             like="log.remote.copy.lag.bytes"),
        long("remote.copy.lag.ms", 0, Range(-1),
             "The age at which a segment is copied to remote storage.", like="log.remote.copy.lag.ms"),
        boolean("remote.log.copy.disable", False, NO_RULE,
             "Whether to stop copying segments to remote storage."),
        boolean("remote.log.delete.on.disable", False, NO_RULE,
             "Whether disabling remote storage also deletes the segments there."),
        boolean("remote.storage.enable", False, NO_RULE,
             "Whether segments are copied to remote storage."),
        long("retention.bytes", -1, NO_RULE,
             "The size of a partition above which old segments are deleted; -1: no limit.",
             HONOURED, like="log.retention.bytes"),
        long("retention.ms", 604_800_000, Range(-1),
             "The age at which a segment is deleted; -1: never.", HONOURED, like=_RETENTION),
        integer("segment.bytes", 1 << 30, Range(1 << 20),
             "The size at which a segment is closed and a new one is started.", HONOURED, like="log.segment.bytes"),
        integer("segment.index.bytes", 10_485_760, Range(4),
             "The size of an index file at which its segment is closed.", HONOURED, like="log.index.size.max.bytes"),
        long("segment.jitter.ms", 0, AT_LEAST_0,
             "The maximum random time subtracted from segment.ms, so that segments do not all roll at once.",
             HONOURED, like=_JITTER),
        long("segment.ms", 604_800_000, AT_LEAST_1,
             "The age at which a segment is closed and a new one is started.", HONOURED, like=_ROLL),
        boolean("unclean.leader.election.enable", False, NO_RULE,
             "Whether a replica outside the ISR may become leader if no other can, which loses records.", HONOURED,
             like="unclean.leader.election.enable"),
    )
)  # fmt: skip


LAGS = ("min.compaction.lag.ms", "max.compaction.lag.ms")  # the first must not be greater than the second


def check(overrides: dict[str, str], defaults: Mapping[str, Value] | None = None) -> dict[str, Value]:
    """Parse and check the configs of a topic.

    defaults  the brokers' values of the configs in LAGS; if None, the documented defaults
    Raises Rejected(INVALID_CONFIG): an unknown name, an invalid value, or values that contradict each other.
    """
    for name in overrides:
        if name not in TOPIC:
            raise Rejected(ErrorCode.INVALID_CONFIG, f"Unknown topic config name: {name}")
    values = {name: parse(TOPIC[name], text) for name, text in overrides.items()}
    inherited: Mapping[str, object] = defaults or {name: TOPIC[name].default for name in LAGS}
    min_lag, max_lag = (values.get(name, inherited[name]) for name in LAGS)
    assert isinstance(min_lag, int)
    assert isinstance(max_lag, int)
    if min_lag > max_lag:
        raise Rejected(
            ErrorCode.INVALID_CONFIG,
            f"conflict topic config setting min.compaction.lag.ms ({min_lag}) > max.compaction.lag.ms ({max_lag})",
        )
    return values
