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
        for topic in metadata.topics:
            has_id = not topic.error_code and topic.topic_id != ZERO_UUID
            if topic.name and has_id and self._topic_ids.setdefault(topic.name, topic.topic_id) != topic.topic_id:
                raise Replaced(f"Topic {topic.name} was deleted and created again while this command ran.")
