"""An added partition is found, and invalid lines cause few requests."""

from itertools import count

import pytest

from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.network import Network
from kcli.client.producer.producer import Producer
from kcli.commands.console_producer.partition_check import MAX_QUICK_LOOKUPS, PartitionCheck
from tests.support.fake_brokers.log_broker import LogCluster


@pytest.mark.parametrize(("reads", "lines", "lookups"), [(1, 100, 1), (100, 1, MAX_QUICK_LOOKUPS)])
def test_many_invalid_lines_cause_few_requests_and_do_not_hide_an_added_partition(reads, lines, lookups):
    ticks = count()
    elapsed_s = 0
    with LogCluster({"t": 1}) as cluster:
        broker = cluster.nodes[0]
        connection = Connection((broker.address,), {"retry.backoff.ms": "0"})
        with Network(connection, clock=lambda: elapsed_s + next(ticks) / 1e6) as network:
            network.start()
            producer = Producer(network, ProducerConfig.of({}), failed=pytest.fail)
            check = PartitionCheck(network, producer, "t", max_block_ms=60_000)
            assert check.exists(0)
            network.wait_for_responses(60_000)
            broker.requests.clear()
            for _ in range(reads):
                check.on_read()
                assert not any(check.exists(1 + line) for line in range(lines))
            assert [name for name, *_ in broker.requests] == ["Metadata"] * lookups

            cluster.add_partition("t", 1)
            elapsed_s = 1
            check.on_read()
            assert check.exists(1)
