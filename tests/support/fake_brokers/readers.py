"""A fetcher that reads from a `LogCluster`, and records for it to read."""

import random
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from itertools import chain

from kcli.client.connection import Connection
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.pipeline.encoding import OpenBatch
from kcli.client.pipeline.network import Network
from tests.support.fake_brokers.log_broker import LogCluster

QUICK = {"retry.backoff.ms": "1", "retry.backoff.max.ms": "5", "reconnect.backoff.ms": "1", "fetch.max.wait.ms": "1"}
T0 = TopicPartition("t", 0)


def batch(values: list[bytes], start_ms: int = 1000) -> bytes:
    batch = OpenBatch(start_ms)
    for later, value in enumerate(values):
        batch.add(None, value, (), start_ms + later)
    return b"".join(batch.close(0).pieces())


def filled(cluster: LogCluster, *, topic: str = "t", batches: int = 10, records: int = 5) -> list[bytes]:
    """Append batches to every partition of a topic, and return the values that each partition gets."""
    values = [b"%d" % number for number in range(batches * records)]
    for (name, _), log in cluster.logs.items():
        if name == topic:
            for at in range(0, len(values), records):
                log.append(batch(values[at : at + records], 1000 + at))
    return values


def check_index(fetcher: Fetcher) -> None:
    """Check that each assigned partition is in exactly one queue, and waits there for the right thing."""
    index, topology = fetcher._index, fetcher._network.topology
    at_nodes = [*index._fetches.items(), *index._lookups.items()]
    queues = [index._unrouted, index._delayed, *(queue for _, queue in at_nodes)]
    assert Counter(chain(*queues)) == Counter(index.states.values()), "a partition is not in exactly one queue"
    assert all(state.wait_until_ms >= index.next_delay_end_ms for state in index._delayed), "a delay would be missed"
    assert fetcher._busy_nodes == {*fetcher._in_flight, *(response.node for response in fetcher._responses)}
    if fetcher._routed_version == topology.version:
        for node, queue in at_nodes:
            for state in queue:
                leader = topology.leader(*state.topic_partition)
                assert node in (leader and leader.node, state.preferred_replica), "a partition awaits the wrong broker"


class Reader:
    def __init__(
        self, cluster: LogCluster, configs: Mapping[str, str], network: Callable[..., Network] = Network
    ) -> None:
        connection = Connection((cluster.nodes[0].address,), QUICK | dict(configs))
        self.notices: list[str] = []
        self.network = network(connection, rng=random.Random(1), notice=self.notices.append)
        self.network.start()
        self.network.keep_metadata_of(None)
        self.fetcher = Fetcher(self.network, FetchConfig.of(connection.configs))

    def until_known(self) -> None:
        """Wait for metadata, and for a connection to every node."""
        network = self.network
        while not network.topology.nodes or not all(network.connection_to(node) for node in network.topology.nodes):
            network.poll(10)

    def until(self, partition: TopicPartition, offset: int) -> list[bytes | None]:
        """Fetch until the partition's position reaches `offset`, and return the values read from it."""
        batches: list[FetchedBatch] = []
        while self.fetcher.position(partition) < offset:
            batches += self.fetcher.poll(1000)[0]
            check_index(self.fetcher)
        return [value for block in batches if (block.topic, block.partition) == partition for value in block.values()]


@contextmanager
def reader(
    cluster: LogCluster, configs: Mapping[str, str] | None = None, network: Callable[..., Network] = Network
) -> Iterator[Reader]:
    reader = Reader(cluster, configs or {}, network)
    with reader.network:
        yield reader
