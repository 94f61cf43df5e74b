"""How findings name partitions and topics."""

from collections.abc import Iterable

from kcli.client.model import TopicPartition
from kcli.doctor.model import Name


def partition_names(partitions: Iterable[TopicPartition]) -> list[Name]:
    """Return partition names as Kafka writes them, such as orders-0, sorted with internal topics last."""
    in_order = sorted(partitions, key=lambda partition: (partition.topic.startswith("__"), partition))
    return [Name(str(tp)) for tp in in_order]


def names(texts: Iterable[str]) -> list[Name]:
    return [Name(text) for text in texts]


def topic_regex(topics: Iterable[str]) -> str:
    """A regular expression for --topic that matches exactly these topics; in topic names only the dot is special."""
    return "|".join(topic.replace(".", r"\.") for topic in topics)


def alter_topic(topic: str, option: str, change: str) -> tuple[str, ...]:
    """The command that changes a config of a topic. `option` is --add-config or --delete-config."""
    return "configs", "--alter", "--entity-type", "topics", "--entity-name", topic, option, change
