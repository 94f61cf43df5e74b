"""Reading from many brokers: the size of the responses, and the work that each one causes."""

import random

import pytest

from kcli.client.connection import Connection
from kcli.client.consumer.fetch_sizer import FetchSizer
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.commands.console_consumer.read_range import ReadRange
from kcli.records.plan.console import StartOffset
from kcli.records.ranges.merge import Match, Merge
from kcli.records.ranges.offset_range import Bounds, OffsetRange
from kcli.records.ranges.reader import RangeReader
from kcli.records.ranges.source import RangeSource
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST
from tests.support.call_counts import counted_calls
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import T0, check_index, filled, reader

MB = 1 << 20


def partitions_of(cluster):
    return [TopicPartition(*partition) for partition in cluster.logs]


def prove_fast(network):
    """Let an earlier fetcher of the network receive a large response at once."""
    FetchSizer(network, FetchConfig()).on_response(150 * MB, network.now_ms(), network.now_ms())


def requests_of(cluster, api):
    return [request for node in cluster.nodes for name, _, request in node.requests if name == api]


@pytest.mark.parametrize(
    ("brokers", "configs", "max_bytes"),
    [
        (1, {}, 50 * MB),
        (3, {}, 50 * MB),
        (10, {}, 15 * MB),
        (10, {"fetch.max.bytes": str(50 * MB)}, 50 * MB),
        (10, {"fetch.min.bytes": str(20 * MB)}, 20 * MB),
    ],
)
def test_more_than_three_leaders_share_a_limit(brokers, configs, max_bytes):
    with LogCluster({"t": brokers}, nodes=brokers) as cluster, reader(cluster, configs) as consumer:
        filled(cluster, batches=1)
        consumer.until_known()
        prove_fast(consumer.network)
        consumer.fetcher.assign(dict.fromkeys(partitions_of(cluster), 0))
        consumer.until(T0, 5)
        assert {request.max_bytes for request in requests_of(cluster, "Fetch")} == {max_bytes}


@pytest.mark.parametrize(("brokers", "max_bytes"), [(3, 50 * MB), (10, 6 * MB)])
def test_readers_of_ranges_share_a_lower_limit(brokers, max_bytes):
    with LogCluster({"t": brokers}, nodes=brokers) as cluster:
        filled(cluster, batches=1)
        with RangeSource(Connection((cluster.nodes[0].address,), {}), committed=False) as source:
            ranges = source.resolve(source.partitions(["t"]), Bounds())
            prove_fast(source.network)
            assert len([*source.read(ranges)]) == brokers
        assert {request.max_bytes for request in requests_of(cluster, "Fetch")} == {max_bytes}


def read_last_records(consumer, partitions):
    read_range = ReadRange(StartOffset(last=1), until_end=True)
    read_range.starts(consumer.fetcher, partitions)
    while not read_range.is_complete(consumer.fetcher) or read_range.pending:
        read_range.look_up(consumer.fetcher, consumer.network.now_ms(), consumer.network.notice, repairs=None)
        for chunk in consumer.fetcher.poll_chunks(100)[0]:
            read_range.limit(chunk)


def read_ranges(consumer, partitions):
    ranges = [OffsetRange(*partition, 0, 5) for partition in partitions]
    assert len([*RangeReader(consumer.network, FetchConfig(), ranges)]) == len(partitions)


@pytest.mark.parametrize("read", [read_last_records, read_ranges])
def test_a_response_causes_no_visits_to_the_partitions_of_other_brokers(read):
    with LogCluster({"t": 200}, nodes=20) as cluster, reader(cluster) as consumer:
        filled(cluster, batches=1)
        consumer.until_known()
        with counted_calls() as calls:
            read(consumer, partitions_of(cluster))
    requests = calls["BrokerConnection.request"]
    assert requests <= 8 * 20
    assert calls["Fetcher.position"] <= 8 * 200
    # The search for leaderless partitions visits all of them, but at intervals.
    assert calls["Topology.leader"] - 400 * calls["Fetcher.leaderless"] <= 2 * 10 * requests


def test_merging_visits_each_partition_a_few_times():
    ranges = [OffsetRange("t", partition, 0, 1) for partition in range(300)]
    merge = Merge(ranges, 300)
    for piece in merge.next_pieces():
        merge.add(piece, [Match(0, piece.partition // 2, piece.partition)], piece.partition // 2, 100)
    with counted_calls() as calls:
        assert merge.take(300)[:4] == [0, 1, 2, 3]
    assert calls.total() <= 10 * 300


@pytest.mark.parametrize("seed", range(4))
def test_no_partition_stalls_through_leader_changes_errors_and_seeks(seed):
    rng = random.Random(seed)
    configs = {"max.partition.fetch.bytes": "1"}
    with LogCluster({"t": 12}, nodes=4) as cluster, reader(cluster, configs) as consumer:
        values = filled(cluster)
        fetcher = consumer.fetcher
        received = {partition: [] for partition in partitions_of(cluster)}
        fetcher.assign(dict.fromkeys(received, EARLIEST))
        troubles = rng.choices(["move", "error", "hang up", "seek", None], [1, 3, 1, 3, 10], k=60)
        while min(fetcher.positions.values()) < len(values):
            partition = rng.choice([*received])
            match troubles and troubles.pop():
                case "move":
                    with cluster.lock:
                        cluster.move()
                case "error":
                    cluster.fetch_error[partition] = [ErrorCode.OFFSET_NOT_AVAILABLE]
                case "hang up":
                    rng.choice(cluster.nodes).hang_up()
                case "seek":
                    fetcher.assign({partition: fetcher.position(partition)})
            for batch in fetcher.poll(100)[0]:
                received[batch.topic_partition] += batch.values()
            check_index(fetcher)
    assert received == dict.fromkeys(received, values)
