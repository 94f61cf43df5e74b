"""The coordinators' internal topics, created with special configs when a client first looks for a coordinator.

As with Kafka, a topic is created only when there are enough brokers for its replicas; until then, clients retry.
Source: KIP-98, KIP-447; the configs are those that Kafka creates these topics with.
"""

import logging
from collections.abc import Callable

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig
from kcli_server.broker.topics.auto_topic_creation import CREATED, AutoTopicCreation
from kcli_server.config import NodeConfig

logger = logging.getLogger(__name__)


def _offsets(config: NodeConfig) -> CreatableTopic:
    return _topic(
        OFFSETS_TOPIC,
        config.number("offsets.topic.num.partitions"),
        config.number(_REPLICATION_CONFIGS[OFFSETS_TOPIC]),
        {
            "cleanup.policy": "compact",
            "compression.type": "producer",
            "segment.bytes": str(config.number("offsets.topic.segment.bytes")),
        },
    )


def _transactions(config: NodeConfig) -> CreatableTopic:
    return _topic(
        TRANSACTIONS_TOPIC,
        config.number("transaction.state.log.num.partitions"),
        config.number(_REPLICATION_CONFIGS[TRANSACTIONS_TOPIC]),
        {
            "cleanup.policy": "compact",
            "compression.type": "uncompressed",
            "min.insync.replicas": str(config.number("transaction.state.log.min.isr")),
            "segment.bytes": str(config.number("transaction.state.log.segment.bytes")),
            "unclean.leader.election.enable": "false",
        },
    )


def _share_states(config: NodeConfig) -> CreatableTopic:
    """Define __share_group_state. It has unlimited retention, because the coordinator deletes redundant records."""
    return _topic(
        SHARE_STATE_TOPIC,
        config.number("share.coordinator.state.topic.num.partitions"),
        config.number(_REPLICATION_CONFIGS[SHARE_STATE_TOPIC]),
        {
            "cleanup.policy": "delete",
            "compression.type": "producer",
            "min.insync.replicas": str(config.number("share.coordinator.state.topic.min.isr")),
            "retention.ms": "-1",
            "segment.bytes": str(config.number("share.coordinator.state.topic.segment.bytes")),
        },
    )


_DEFINITIONS: dict[str, Callable[[NodeConfig], CreatableTopic]] = {
    OFFSETS_TOPIC: _offsets,
    TRANSACTIONS_TOPIC: _transactions,
    SHARE_STATE_TOPIC: _share_states,
}
_REPLICATION_CONFIGS = {
    OFFSETS_TOPIC: "offsets.topic.replication.factor",
    TRANSACTIONS_TOPIC: "transaction.state.log.replication.factor",
    SHARE_STATE_TOPIC: "share.coordinator.state.topic.replication.factor",
}
_USERS = {OFFSETS_TOPIC: "Groups", TRANSACTIONS_TOPIC: "Transactions", SHARE_STATE_TOPIC: "Share groups"}


def _topic(name: str, partitions: int, replication_factor: int, config_values: dict[str, str]) -> CreatableTopic:
    configs = [CreatableTopicConfig(name, value) for name, value in config_values.items()]
    return CreatableTopic(name, partitions, replication_factor, configs=configs)


def topic_definition(config: NodeConfig, topic: str) -> CreatableTopic:
    """The definition with which a coordinator's topic is created."""
    return _DEFINITIONS[topic](config)


class InternalTopics:
    """Creates the coordinators' internal topics. If a topic cannot be created, the reason is logged once."""

    def __init__(self, topic_creation: AutoTopicCreation, config: NodeConfig) -> None:
        self._topic_creation = topic_creation
        self._config = config
        self._warned: dict[str, str] = {}

    async def create(self, topic: str, live_brokers: int) -> str:
        """Request the creation of an internal topic, such as __consumer_offsets.

        Return a message that says either that the topic is being created, or why it cannot be created.
        """
        definition = topic_definition(self._config, topic)
        result = (await self._topic_creation.create([definition])).get(topic)
        if result is None or result.error_code in CREATED:
            return f"{topic} is being created"
        reason = result.error_message or ErrorCode(result.error_code).name
        if result.error_code == ErrorCode.INVALID_REPLICATION_FACTOR:
            brokers = "1 broker is" if live_brokers == 1 else f"{live_brokers} brokers are"
            reason = f"{_REPLICATION_CONFIGS[topic]} is {definition.replication_factor}, and {brokers} alive"
        reason = f"{topic} cannot be created: {reason}"
        if self._warned.get(topic) != reason:
            self._warned[topic] = reason
            logger.warning("%s have no coordinator: %s", _USERS[topic], reason)
        return reason
