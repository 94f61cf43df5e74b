"""The three topics in which a cluster of Kafka Connect stores its state, from the configs of a worker.

Source: KIP-1209, KIP-605 (further configs of these topics).
"""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import NewTopic
from kcli.client.pipeline.client_configs import INT, SHORT, TypedConfigs
from kcli.errors import Failure

# The default number of partitions, by the prefix of the topic's configs. None: always a single partition.
PARTITIONS = {"offset.storage.": 25, "config.storage.": None, "status.storage.": 5}
REPLICATION_FACTOR = 3
BROKER_DEFAULT = -1  # instead of a number of partitions or replicas
CLEANUP_POLICY = "cleanup.policy"
NOT_TOPIC_CONFIGS = ("topic", "partitions", "replication.factor")


class InternalTopic(NamedTuple):
    """A topic to create, and notes about worker configs for the topic that are ignored."""

    topic: NewTopic
    notes: tuple[str, ...]


def internal_topics(configs: Mapping[str, str]) -> list[InternalTopic]:
    """Return the offset, config and status topics, in this order. Raises Failure with Kafka's error messages."""
    topics = [_internal_topic(configs, prefix) for prefix in PARTITIONS]
    for prefix, (topic, _) in zip(PARTITIONS, topics, strict=True):
        if not topic.name:
            raise Failure(f"Must specify non-empty value for required internal topic config: '{prefix}topic'.")
    return topics


def _internal_topic(config_values: Mapping[str, str], prefix: str) -> InternalTopic:
    values = {name.removeprefix(prefix): value for name, value in config_values.items() if name.startswith(prefix)}
    if "topic" not in values:
        raise Failure(f'Missing required configuration "{prefix}topic" which has no default value.')
    notes, default_partitions = [], PARTITIONS[prefix]
    if default_partitions is None and "partitions" in values:
        notes.append(_ignoring(f"{prefix}partitions", values["partitions"], "config topic partitions is always 1"))
    if CLEANUP_POLICY in values:
        notes.append(_ignoring(prefix + CLEANUP_POLICY, values[CLEANUP_POLICY], "compaction is always used"))
    partitions = (
        1 if default_partitions is None else _count(config_values, f"{prefix}partitions", default_partitions, INT)
    )
    replication_factor = _count(config_values, f"{prefix}replication.factor", REPLICATION_FACTOR, SHORT)
    configs = {name: value for name, value in values.items() if name not in NOT_TOPIC_CONFIGS}
    topic = NewTopic(values["topic"], partitions, replication_factor, configs=configs | {CLEANUP_POLICY: "compact"})
    return InternalTopic(topic, tuple(notes))


def _count(configs: Mapping[str, str], name: str, default: int, bits: int) -> int | None:
    """Read a partition or replica count; -1 gives None, the broker default. Brokers reject other numbers below 1."""
    count = TypedConfigs(configs).number(name, default, low=-(1 << bits), bits=bits)
    return None if count == BROKER_DEFAULT else count


def _ignoring(name: str, value: str, reason: str) -> str:
    return f"Ignoring '{name}={value}' setting, since {reason}"
