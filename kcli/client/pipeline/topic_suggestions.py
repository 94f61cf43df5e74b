"""Suggestions for a topic that does not exist: a similar name among the other topics."""

from kcli.client.pipeline.network import Network

METADATA_TIMEOUT_MS = 1_000.0


def other_topics(network: Network, timeout_ms: float = METADATA_TIMEOUT_MS) -> set[str]:
    """Return the names of all topics, as far as they are known once metadata arrives or the timeout expires.

    Afterwards the caller must call `keep_metadata_of` again for the topics that it needs.
    """
    previous_metadata_ms, deadline = network.metadata_at, network.now_ms() + timeout_ms
    network.keep_metadata_of(None)
    while network.metadata_at == previous_metadata_ms and (wait_ms := deadline - network.now_ms()) > 0:
        network.poll(wait_ms)
    return {name for name, view in network.topology.topics.items() if view.leaders}
