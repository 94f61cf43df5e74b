"""The fetcher in a rack (KIP-392) reads from the replica there, and from the leader if that is not possible."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

import pytest

from tests.support.log_broker import LogCluster
from tests.support.readers import T0, Reader, filled, reader

LEADER, NEAR = 0, 1


@contextmanager
def nearby(settings: Mapping[str, str] | None = None) -> Iterator[tuple[LogCluster, Reader]]:
    """A reader in a rack, of a partition with a replica there."""
    with LogCluster({"t": 1}, nodes=2) as cluster:
        cluster.near[T0] = NEAR
        with reader(
            cluster, {"client.rack": "here", "max.partition.fetch.bytes": "1"} | dict(settings or {})
        ) as consumer:
            consumer.until_known()
            consumer.fetcher.assign({T0: 0})
            yield cluster, consumer


def fetches(cluster: LogCluster, node: int) -> list[str]:
    """The racks in the fetch requests to a node."""
    return [request.rack_id for name, _, request in cluster.nodes[node].asked if name == "Fetch"]


def test_a_reader_in_a_rack_reads_from_the_replica_there() -> None:
    with nearby() as (cluster, consumer):
        values = filled(cluster)
        assert consumer.until(T0, 50) == values
        assert fetches(cluster, LEADER) == ["here"]
        assert len(fetches(cluster, NEAR)) >= 10


@pytest.mark.parametrize("error", [1, 3, 6, 9, 78])
def test_whatever_is_wrong_there_the_leader_is_asked_again(error: int) -> None:
    """A follower may not have the offset yet, so no offset is reset."""
    with nearby() as (cluster, consumer):
        values = filled(cluster)
        records = consumer.until(T0, 25)
        with cluster.lock:
            cluster.fetch_error[T0] = [error]
        assert records + consumer.until(T0, 50) == values
        assert fetches(cluster, LEADER) == ["here", "here"]
        assert consumer.notices == []


def test_the_leader_is_asked_again_after_a_while() -> None:
    with nearby({"metadata.max.age.ms": "20"}) as (cluster, consumer):
        filled(cluster)
        consumer.until(T0, 50)
        while len(fetches(cluster, LEADER)) < 3:
            consumer.fetcher.poll(10)


def test_a_replica_that_cannot_be_reached_keeps_nobody_from_reading() -> None:
    with LogCluster({}) as gone:
        pass
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster, {"client.rack": "here"}) as consumer:
        cluster.near[T0], cluster.advertised[NEAR] = NEAR, gone.nodes[0].address
        values = filled(cluster)
        consumer.fetcher.assign({T0: 0})
        assert consumer.until(T0, 50) == values
        assert set(fetches(cluster, LEADER)) == {"here", ""}
