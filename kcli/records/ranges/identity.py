"""Remembers topic ids, to detect that a topic was deleted and recreated under the same name. No I/O."""

from uuid import UUID

from kcli.errors import Failure
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.metadata import MetadataResponse


class Replaced(Failure):
    """A topic was deleted and recreated after the command started."""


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
        """Store the current topic ids, and return whether any topic was recreated.

        Unlike `check`, this does not raise.
        """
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
