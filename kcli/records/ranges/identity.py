"""Remembers the ids of topics, since a name may come to mean another topic. Pure."""

from uuid import UUID

from kcli.errors import Failure
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.metadata import MetadataResponse


class Replaced(Failure):
    """A topic is another one than at the start of the command."""


class TopicIdentities:
    """Remembers the first id of each topic."""

    def __init__(self) -> None:
        self._topic_ids: dict[str, UUID] = {}

    def check(self, metadata: MetadataResponse) -> None:
        """Raise Replaced if a topic has another id than before. Brokers before Kafka 2.8 have no topic ids."""
        for name, topic_id in _topic_ids(metadata).items():
            if self._topic_ids.setdefault(name, topic_id) != topic_id:
                raise Replaced(f"Topic {name} was deleted and recreated while this command was running.")

    def follow(self, metadata: MetadataResponse) -> bool:
        """Remember the present ids instead, and return whether a topic has been replaced."""
        topic_ids = _topic_ids(metadata)
        is_replaced = any(self._topic_ids.get(name, topic_id) != topic_id for name, topic_id in topic_ids.items())
        self._topic_ids |= topic_ids
        return is_replaced


def _topic_ids(metadata: MetadataResponse) -> dict[str, UUID]:
    return {
        topic.name: topic.topic_id
        for topic in metadata.topics
        if topic.name and not topic.error_code and topic.topic_id != ZERO_UUID
    }
