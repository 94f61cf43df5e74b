"""Remembers the ids of a cluster and its topics, since addresses and names may come to mean other ones. Pure."""

from uuid import UUID

from kcli.errors import Failure
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.metadata import MetadataResponse


class Replaced(Failure):
    """A cluster or a topic is another one than at the start of the command."""


class ClusterIdentity:
    """Remembers the first id of the cluster, and of each topic. Messages name the cluster by `address`."""

    def __init__(self, address: str) -> None:
        self._address = address
        self._cluster_id: str | None = None
        self._topic_ids: dict[str, UUID] = {}

    def check(self, metadata: MetadataResponse) -> None:
        """Raise Replaced if the cluster or one of its topics has another id than before.

        Topics are not checked on brokers before Kafka 2.8, which have no topic ids.
        """
        self._cluster_id = self._cluster_id or metadata.cluster_id
        if metadata.cluster_id and metadata.cluster_id != self._cluster_id:
            raise Replaced(
                f"Another cluster answers at {self._address} now: its id is {metadata.cluster_id}, "
                f"and was {self._cluster_id}."
            )
        for topic in metadata.topics:
            has_id = not topic.error_code and topic.topic_id != ZERO_UUID
            if topic.name and has_id and self._topic_ids.setdefault(topic.name, topic.topic_id) != topic.topic_id:
                raise Replaced(f"Topic {topic.name} was deleted and created again while this command ran.")
