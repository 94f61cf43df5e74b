"""Suggestions for a topic that does not exist: a similar name among the other topics."""

from collections.abc import Iterable

from kcli.client.pipeline.network import Network
from kcli.text import spelling

ASK_MS = 1_000.0


def other_topics(network: Network, timeout_ms: float = ASK_MS) -> set[str]:
    """The names of all topics, or of none if no metadata arrives in that time.

    Afterwards the network must be told again which topics' metadata it has to keep.
    """
    former_metadata_ms, deadline = network.metadata_at, network.now_ms() + timeout_ms
    network.keep_metadata_of(None)
    while network.metadata_at == former_metadata_ms and (wait_ms := deadline - network.now_ms()) > 0:
        network.poll(wait_ms)
    return {name for name, view in network.topology.topics.items() if view.leaders}


def did_you_mean(name: str, known: Iterable[str]) -> str | None:
    """ "Did you mean orders?", if a topic has a similar name."""
    return spelling.did_you_mean(name, known)
