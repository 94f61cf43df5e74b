"""The configs of this broker that Apache Kafka does not have, or not yet.

Source: KIP-966, part 2 (unclean recovery). It proposes five minutes for the timeout.
"""

from kcli_server.model.configs.declare import HONOURED, LOW, NO_RULE, boolean, long, text, words
from kcli_server.model.configs.definition import Table, table
from kcli_server.model.configs.validators import AT_LEAST_0, AddressOrNone, EachOf

FAST_PATHS = ("produce", "follower-fetch", "fetch-from-leader", "consumer-fetch", "plain-batches")
PREVIOUS_FAST_PATHS = ("read-ahead", "idle-partitions")  # accepted, as existing files may have them

EXTENSIONS: Table = table(
    (
        boolean("auto.create.topics.in.first.response", False, NO_RULE,
                "Whether the Metadata request that auto-creates a topic already returns it, unlike in Apache Kafka.",
                LOW, HONOURED),
        long("broker.gone.grace.ms", 50, AT_LEAST_0,
             "After a broker's connection is lost, the controller waits this long before it checks the broker.",
             LOW, HONOURED),
        words("fast.paths.off", (), EachOf(*FAST_PATHS, *PREVIOUS_FAST_PATHS),
              "Fast paths to disable, for benchmarking or debugging.", LOW, HONOURED),
        long("metadata.delay.ms", 0, AT_LEAST_0,
             "For tests: the broker applies each metadata change this much later, as a busy Apache Kafka broker does.",
             LOW, HONOURED),
        text("metrics.listener", "", AddressOrNone(),
             "The HTTP address (host:port) of /metrics, /healthz and /readyz.", LOW, HONOURED),
        text("schema.registry.listener", "", AddressOrNone(),
             "The HTTP address (host:port) of a schema registry that this broker serves.", LOW, HONOURED),
        text("schema.registry.security.listener.name", "", None,
             "The listener whose TLS and users protect the schema registry. Default: the first that is not PLAINTEXT.",
             LOW, HONOURED),
        long("unclean.recovery.timeout.ms", 10_000, AT_LEAST_0,
             "How long the last known leader, once it is back, waits for the log ends of other replicas.",
             LOW, HONOURED),
    )
)  # fmt: skip
