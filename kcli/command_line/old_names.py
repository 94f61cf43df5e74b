"""Old names of options and commands, and common guesses, with the current names.

Kafka 4.4 rejects most of them with "not a recognized option" or "could not find or load main class".
"""

from collections.abc import Container

# Old options with their current names; a tool has one of the current names.
RENAMED = {
    "admin.config": ("command-config",),
    "bootstrap-servers": ("bootstrap-server",),
    "broker-list": ("bootstrap-server",),
    "brokers": ("bootstrap-server",),
    "config": ("command-config",),
    "consumer-config": ("command-config",),
    "consumer-property": ("command-property",),
    "consumer.config": ("command-config",),
    "message-size": ("record-size",),
    "messages": ("num-records", "max-messages"),
    "producer-config": ("command-config",),
    "producer-property": ("command-property",),
    "producer-props": ("command-property",),
    "producer.config": ("command-config",),
    "property": ("formatter-property", "reader-property", "command-property"),
    "topic-white-list": ("topics-include",),
    "topics": ("topic",),
    "whitelist": ("include",),
}
_ONLY_ONE = "There is only one consumer implementation now. Omit the option."
_ONE_PRODUCER = "There is only one producer implementation now. Omit the option."
_NO_EFFECT = "Kafka removed this option without a replacement. Omit it."
_NO_ZOOKEEPER = "Kafka 4.0 removed ZooKeeper. Specify the brokers instead: --bootstrap-server HOST:PORT."
_CONFIG = "It is now a client config: --command-property {}"
REMOVED = {
    "authorizer": "The brokers' authorizer is always used. Omit the option.",
    "authorizer-properties": _NO_ZOOKEEPER,
    "batch-size": _CONFIG.format("batch.size=BYTES"),
    "blacklist": "It was removed. --include takes a regular expression, which can exclude topics: '(?!logs).*'.",
    "compression-codec": _CONFIG.format("compression.type=CODEC"),
    "controllers": "Metadata is now read from files: --directory DIR",
    "csv-reporter-enabled": _NO_EFFECT,
    "delete-consumer-offsets": "Omit the option, and first delete the offsets with 'consumer-groups delete-offsets'.",
    "disable-rack-aware": "Racks are always used. To assign replicas manually: --replica-assignment",
    "force": _NO_EFFECT,
    "initial-message-id": "Records are numbered with --payload-monotonic now.",
    "key-serializer": _NO_EFFECT,
    "max-wait-ms": _NO_EFFECT,
    "message-send-gap-ms": "Limit the records per second instead: --throughput N",
    "metrics-dir": _NO_EFFECT,
    "new-consumer": _ONLY_ONE,
    "new-producer": _ONE_PRODUCER,
    "num-fetch-threads": _NO_EFFECT,
    "offsets": _NO_EFFECT,
    "old-consumer": _ONLY_ONE,
    "old-producer": _ONE_PRODUCER,
    "producer-num-retries": _CONFIG.format("retries=N"),
    "producer-retry-backoff-ms": _CONFIG.format("retry.backoff.ms=N"),
    "queue-enqueuetimeout-ms": _NO_EFFECT,
    "queue-size": _NO_EFFECT,
    "request-num-acks": _CONFIG.format("acks=all"),
    "request-timeout-ms": _CONFIG.format("request.timeout.ms=N"),
    "sync": _NO_EFFECT,
    "threads": _NO_EFFECT,
    "value-serializer": _NO_EFFECT,
    "vary-message-size": _NO_EFFECT,
    "zk-tls-config-file": _NO_ZOOKEEPER,
    "zookeeper": _NO_ZOOKEEPER,
}

# Guesses that may mean something else, and are only suggested. `guesses` has what is accepted.
COMMON_GUESSES = {
    "down": "cluster down",
    "start": "cluster up",
    "status": "cluster status",
    "stop": "cluster down",
    "up": "cluster up",
}


def current_option(name: str, options: Container[str]) -> str | None:
    """Return the option that replaced the renamed option `name`, or None if the replacement is not in `options`."""
    return next((f"--{new}" for new in RENAMED.get(name, ()) if f"--{new}" in options), None)
