"""The broker configs of fetching, replication, leadership and quotas.

Source: KIP-227 (fetch sessions), KIP-73 and KIP-219 (quotas).
"""

from kcli_server.model.configs.declare import CLUSTER, HIGH, HONOURED, LOW, NO_RULE, integer, java_class, long, text
from kcli_server.model.configs.definition import LONG_MAX, Table, table
from kcli_server.model.configs.validators import AT_LEAST_0, AT_LEAST_1, Range

LEADER_SELECTOR = "org.apache.kafka.common.replica.LeaderSelector"
RACK_AWARE_SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
REPLICA_SELECTORS = (LEADER_SELECTOR, RACK_AWARE_SELECTOR)

REPLICAS: Table = table(
    (
        integer("alter.log.dirs.replication.quota.window.num", 11, AT_LEAST_1,
             "Number of time windows for measuring moves between log directories.", LOW),
        integer("alter.log.dirs.replication.quota.window.size.seconds", 1, AT_LEAST_1,
             "The length of each quota window; at most half a window of unused quota carries over.", LOW, HONOURED),
        java_class("client.quota.callback.class", None, NO_RULE,
             "Java class that computes the quotas of clients; cannot be loaded here.", LOW, HONOURED),
        integer("controller.quota.window.num", 11, AT_LEAST_1,
             "Number of time windows for measuring the rate of metadata changes.", LOW, HONOURED),
        integer("controller.quota.window.size.seconds", 1, AT_LEAST_1,
             "The length of each quota window.", LOW, HONOURED),
        integer("delete.records.purgatory.purge.interval.requests", 1, NO_RULE,
             "How often completed requests are removed from memory; not needed here."),
        integer("fetch.max.bytes", 57_671_680, Range(1024),
             "The maximum number of bytes in one fetch response, whatever the client requests.", HONOURED),
        integer("fetch.purgatory.purge.interval.requests", 1000, NO_RULE,
             "How often completed requests are removed from memory; not needed here."),
        long("leader.imbalance.check.interval.seconds", 300, AT_LEAST_1,
             "How often to check whether leadership should return to preferred replicas.", HIGH, HONOURED),
        integer("max.incremental.fetch.session.cache.slots", 1000, AT_LEAST_0,
             "The number of fetch sessions that a broker keeps.", HONOURED),
        integer("num.replica.alter.log.dirs.threads", None, NO_RULE,
             "Replicas moved between log directories at a time; by default the number of directories.", HIGH,
             HONOURED),
        integer("num.replica.fetchers", 1, AT_LEAST_1,
             "The number of connections to each leader for replication.", HIGH, CLUSTER),
        integer("producer.purgatory.purge.interval.requests", 1000, NO_RULE,
             "How often completed requests are removed from memory; not needed here."),
        integer("quota.window.num", 11, AT_LEAST_1,
             "Number of time windows for measuring the rate of a client.", LOW, HONOURED),
        integer("quota.window.size.seconds", 1, AT_LEAST_1, "The length of each quota window.", LOW, HONOURED),
        integer("replica.fetch.backoff.ms", 1000, AT_LEAST_0,
             "How long a follower waits after a failed fetch.", HONOURED),
        integer("replica.fetch.max.bytes", 1_048_576, AT_LEAST_0,
             "The maximum number of bytes that a follower requests for one partition.", HONOURED),
        integer("replica.fetch.min.bytes", 1, NO_RULE,
             "A leader responds to a follower when it has this many bytes.", HIGH, HONOURED),
        integer("replica.fetch.response.max.bytes", 10_485_760, AT_LEAST_0,
             "The maximum number of bytes that a follower requests for all partitions together.", HONOURED),
        integer("replica.fetch.wait.max.ms", 500, NO_RULE,
             "The maximum time that a leader waits for replica.fetch.min.bytes.", HIGH, HONOURED),
        long("replica.high.watermark.checkpoint.interval.ms", 5000, NO_RULE,
             "How often high watermarks are saved.", HIGH),
        long("replica.lag.time.max.ms", 30_000, NO_RULE,
             "How long a follower may lag behind before it is removed from the ISR.", HIGH, HONOURED),
        text("replica.selector.class", None, NO_RULE,
             "Chooses the replica that a consumer reads from: LeaderSelector or RackAwareReplicaSelector.", HONOURED),
        integer("replica.socket.receive.buffer.bytes", 65_536, NO_RULE,
             "Receive buffer of a follower's socket.", HIGH),
        integer("replica.socket.timeout.ms", 30_000, NO_RULE,
             "How long a follower waits for a response.", HIGH, HONOURED),
        integer("replication.quota.window.num", 11, AT_LEAST_1,
             "Number of time windows for measuring the rate of replication.", LOW),
        integer("replication.quota.window.size.seconds", 1, AT_LEAST_1,
             "The length of each quota window; at most half a window of unused quota carries over.", LOW, HONOURED),
        integer("share.fetch.purgatory.purge.interval.requests", 1000, NO_RULE,
             "How often completed requests are removed from memory; not needed here."),
    )
)  # fmt: skip

RATES: Table = table(
    (
        long("follower.replication.throttled.rate", LONG_MAX, AT_LEAST_0,
             "The maximum number of bytes per second for throttled followers; can only be set dynamically.",
             CLUSTER, HONOURED),
        long("leader.replication.throttled.rate", LONG_MAX, AT_LEAST_0,
             "The maximum number of bytes per second for throttled leaders; can only be set dynamically.",
             CLUSTER, HONOURED),
        long("replica.alter.log.dirs.io.max.bytes.per.second", LONG_MAX, AT_LEAST_0,
             "The maximum number of bytes per second for moves between log directories; can only be set dynamically.",
             CLUSTER, HONOURED),
    )
)  # fmt: skip
