"""The warning about topics whose min.insync.replicas leaves no replica to spare."""

from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from kcli.client.model import ConfigEntry, CreatedTopic, NewTopic
from kcli.errors import few_of
from kcli.topics.plan.selection import MIN_ISR


class Replication(NamedTuple):
    """A topic's replication factor, and the value of its min.insync.replicas; None if that is unknown."""

    topic: str
    factor: int
    min_isr: str | None


def of_created(requested: NewTopic, created: CreatedTopic) -> Replication:
    """Brokers report the defaults of a new topic only to a user who may describe its configs."""
    factor = requested.counts[1] or created.replication_factor
    return Replication(created.name, factor, created.configs.get(MIN_ISR) or requested.configs.get(MIN_ISR))


def inherited(configs: Iterable[ConfigEntry]) -> str | None:
    """Return a topic's min.insync.replicas without its override, from its configs and their synonyms."""
    for config in configs:
        for name, value, source in ((config.name, config.value, config.source), *config.synonyms):
            if name == MIN_ISR and source != "DYNAMIC_TOPIC_CONFIG":
                return value
    return None


def warnings(topics: Iterable[Replication]) -> list[str]:
    """Return a sentence for the topics of each such kind. One replica survives no restart anyway."""
    names_by_kind = defaultdict[tuple[int, int], list[str]](list)
    for topic, factor, min_isr in topics:
        if min_isr and min_isr.strip().isdecimal() and 2 <= factor <= int(min_isr):
            names_by_kind[factor, int(min_isr)].append(topic)
    sentences = []
    for (factor, required), names in names_by_kind.items():
        # With one required replica, an acknowledged record could be lost with its broker.
        remedy = f"Set it to {factor - 1}" if factor > 2 else "Use 3 replicas, of which 2 must be in sync"
        sentences.append(
            f"{MIN_ISR} is {required} for {few_of(names)}, with {factor} replicas: producers with acks=all fail "
            f"whenever one of their brokers restarts. {remedy}."
        )
    return sentences
