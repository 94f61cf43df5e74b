"""A producer that writes to a `LogCluster`."""

import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.encoding import Batch, MarkedRecords
from kcli.client.pipeline.network import Network
from kcli.client.producer.producer import Producer
from kcli.client.producer.sender import FailedRecords
from kcli.errors import Failure
from tests.support.fake_brokers.log_broker import LogCluster

QUICK = {"retry.backoff.ms": "1", "retry.backoff.max.ms": "5", "reconnect.backoff.ms": "1", "batch.size": "200"}
VALUES = [b"%d" % number for number in range(400)]


class Sender:
    def __init__(self, cluster: LogCluster, configs: dict[str, str], network: Callable[..., Network] = Network) -> None:
        self.failed: list[FailedRecords] = []
        self.delivered, self.marks = 0, list[MarkedRecords]()
        self.notices: list[str] = []
        connection = Connection(tuple(node.address for node in cluster.nodes[:1]), QUICK | configs)
        self.network = network(connection, rng=random.Random(1), notice=self.notices.append)
        try:
            self.network.start()
        except Failure:
            self.network.close()
            raise
        self.producer = Producer(
            self.network,
            ProducerConfig.of(connection.configs),
            failed=self.failed.append,
            delivered=self._delivered,
            timestamp_ms=lambda: 1000,
            rng=random.Random(1),
        )

    def _delivered(self, topic: str, partition: int, batch: Batch) -> None:
        self.delivered += batch.count
        self.marks += batch.marks

    @property
    def reasons(self) -> list[str]:
        return [why for failed in self.failed for _, _, why in failed.records]


@contextmanager
def sender(cluster: LogCluster, network: Callable[..., Network] = Network, **configs: str) -> Iterator[Sender]:
    sender = Sender(cluster, {name.replace("_", "."): value for name, value in configs.items()}, network)
    with sender.network:
        yield sender
