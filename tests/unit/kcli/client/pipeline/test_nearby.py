"""Fetch from follower (KIP-392): the fetcher reads from the replica in its rack, and falls back to the leader."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

import pytest

from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import T0, Reader, filled, reader

LEADER, NEAR = 0, 1


@contextmanager
def nearby(configs: Mapping[str, str] | None = None) -> Iterator[tuple[LogCluster, Reader]]:
    """Yield a cluster and a consumer whose rack holds a follower replica of the partition."""
    with LogCluster({"t": 1}, nodes=2) as cluster:
        cluster.near[T0] = NEAR
        with reader(
            cluster, {"client.rack": "here", "max.partition.fetch.bytes": "1"} | dict(configs or {})
        ) as consumer:
            consumer.until_known()
            consumer.fetcher.assign({T0: 0})
            yield cluster, consumer


def fetches(cluster: LogCluster, node: int) -> list[str]:
    """Return the rack ID of each Fetch request that the node received."""
    return [request.rack_id for name, _, request in cluster.nodes[node].requests if name == "Fetch"]


def test_consumer_fetches_from_the_replica_in_its_rack() -> None:
    with nearby() as (cluster, consumer):
        values = filled(cluster)
        assert consumer.until(T0, 50) == values
        assert fetches(cluster, LEADER) == ["here"]
        assert len(fetches(cluster, NEAR)) >= 10


@pytest.mark.parametrize("error", [1, 3, 6, 9, 78])
def test_fetch_error_from_follower_falls_back_to_the_leader(error: int) -> None:
    """A follower may not have the offset yet, so no offset is reset."""
    with nearby() as (cluster, consumer):
        values = filled(cluster)
        records = consumer.until(T0, 25)
        with cluster.lock:
            cluster.fetch_error[T0] = [error]
        assert records + consumer.until(T0, 50) == values
        assert fetches(cluster, LEADER) == ["here", "here"]
        assert consumer.notices == []


def test_preferred_read_replica_expires_after_metadata_max_age() -> None:
    with nearby({"metadata.max.age.ms": "20"}) as (cluster, consumer):
        filled(cluster)
        consumer.until(T0, 50)
        while len(fetches(cluster, LEADER)) < 3:
            consumer.fetcher.poll(10)


def test_unreachable_preferred_replica_falls_back_to_the_leader() -> None:
    with LogCluster({}) as gone:
        pass
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster, {"client.rack": "here"}) as consumer:
        cluster.near[T0], cluster.advertised[NEAR] = NEAR, gone.nodes[0].address
        values = filled(cluster)
        consumer.fetcher.assign({T0: 0})
        assert consumer.until(T0, 50) == values
        assert set(fetches(cluster, LEADER)) == {"here", ""}
