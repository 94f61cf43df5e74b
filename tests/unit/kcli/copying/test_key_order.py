"""A sample of the source decides whether a copy warns that the order of a key's records can change."""

from collections.abc import Mapping, Sequence

import pytest

from kcli.client.producer.partitioner import partitions_by_key
from kcli.copying import key_order
from kcli.copying.plan import JAVA_PARTITIONER, Route
from kcli.records.ranges.offset_range import OffsetRange
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.open_ranges import opened


def order_can_change(batches: Mapping[int, Sequence[Sequence[bytes]]]) -> bool:
    """Sample a topic that is copied into one partition. `batches` has the keys of each batch of each partition."""
    with LogCluster({"t": len(batches)}) as cluster, opened(cluster) as source:
        ranges = []
        for partition, keys_of_batches in batches.items():
            log = cluster.logs["t", partition]
            for keys in keys_of_batches:
                log.append(build([Record(0, 1000, key, b"v") for key in keys]))
            ranges.append(OffsetRange("t", partition, 0, log.end))
        return key_order.can_change(source, Route("t", "copy", len(batches), 1), ranges, None)


@pytest.mark.parametrize(("home_of_last_key", "can_change"), [(0, True), (11, False)])
def test_a_key_that_has_moved_to_the_last_of_many_partitions_is_found(home_of_last_key: int, can_change: bool) -> None:
    places = partitions_by_key([b"key-%d" % number for number in range(100)], 12, JAVA_PARTITIONER)
    keys = {partition: key for key, partition in sorted(places.items())}
    batches = {partition: [[keys[partition]]] for partition in range(11)}
    assert order_can_change(batches | {11: [[keys[home_of_last_key]]]}) == can_change


@pytest.mark.parametrize("has_later_records", [False, True])
def test_keys_may_have_moved_in_a_grown_topic_unless_every_partition_was_read_to_its_end(
    has_later_records: bool,
) -> None:
    """Partition 0 begins with the keys from the time when it was the only one."""
    old_keys = [b"old-%d" % number for number in range(key_order.RECORDS_PER_PARTITION)]
    places = partitions_by_key([b"new-%d" % number for number in range(100)], 2, JAVA_PARTITIONER)
    later_batches = [[b"later"]] if has_later_records else []
    batches = {0: [old_keys, *later_batches], 1: [[key for key in places if places[key] == 1]]}
    assert order_can_change(batches) == has_later_records
