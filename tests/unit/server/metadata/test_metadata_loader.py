from pathlib import Path
from uuid import UUID

import pytest

from kcli_protocol.ids import BrokerEpoch, NodeId, TopicId
from kcli_server.background.steps import run_to_end
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.delta import InconsistentRecord
from kcli_server.metadata.image import Image
from kcli_server.metadata.loader import MetadataLoader
from tests.unit.server.metadata.kafka_files import LOGS, load

BEGIN, END, ABORT = r.BeginTransactionRecord("t"), r.EndTransactionRecord(), r.AbortTransactionRecord("no")


def config(value: str, name: str = "a") -> r.ConfigRecord:
    return r.ConfigRecord(4, "", name, value)


def load_batch(loader: MetadataLoader, base: int, *records: r.Record) -> list[tuple[int, dict[str, str]]]:
    """Load a batch, and return (offset, configs) of each image that it publishes."""
    return [(image.offset, dict(image.config(4, ""))) for _, image in loader.load_batch(base, 1, 1, records)]


def test_each_batch_publishes_one_image() -> None:
    loader = MetadataLoader()
    assert load_batch(loader, 0, config("1"), config("2")) == [(1, {"a": "2"})]
    assert load_batch(loader, 2, r.NoOpRecord()) == [(2, {"a": "2"})]
    assert loader.image.offset == 2


def test_control_records_advance_the_offset() -> None:
    loader = MetadataLoader()
    assert load_batch(loader, 5) == [(5, {})]


def test_a_transaction_is_published_as_a_whole_at_its_end() -> None:
    loader = MetadataLoader()
    assert load_batch(loader, 0, BEGIN, config("1")) == []
    assert load_batch(loader, 2, config("2", "b")) == []
    assert loader.image == Image()
    assert load_batch(loader, 3, config("3"), END) == [(4, {"a": "3", "b": "2"})]


def test_a_transaction_in_one_batch_publishes_one_image() -> None:
    assert load_batch(MetadataLoader(), 0, BEGIN, config("1"), END) == [(2, {"a": "1"})]


def test_an_aborted_transaction_only_advances_the_offset() -> None:
    loader = MetadataLoader()
    assert load_batch(loader, 0, BEGIN, config("1")) == []
    assert load_batch(loader, 2, ABORT, config("2", "b")) == [(3, {"b": "2"})]


def test_records_before_a_transaction_are_published_separately() -> None:
    loader = MetadataLoader()
    assert load_batch(loader, 0, config("1"), BEGIN, config("2")) == [(0, {"a": "1"})]
    assert load_batch(loader, 3, ABORT) == [(3, {"a": "1"})]


@pytest.mark.parametrize("records", [(END,), (ABORT,), (BEGIN, BEGIN)])
def test_invalid_transaction_markers_are_rejected(records: tuple[r.Record, ...]) -> None:
    with pytest.raises(InconsistentRecord):
        MetadataLoader().load_batch(0, 1, 1, records)


def test_the_delta_of_a_snapshot_is_relative_to_the_previous_image() -> None:
    old, new = TopicId(UUID(int=501)), TopicId(UUID(int=502))
    topic_id = TopicId(UUID(int=503))
    loader = MetadataLoader()
    first: list[r.Record] = [r.TopicRecord("old", old), r.PartitionRecord(0, old), r.TopicRecord("kept", topic_id)]
    loader.load_batch(0, 1, 1, [*first, r.PartitionRecord(0, topic_id), config("1")])
    was = loader.image.topics["old"]
    loading = loader.load_snapshot(
        [
            r.TopicRecord("new", new),
            r.PartitionRecord(0, new),
            r.TopicRecord("kept", topic_id),
            r.PartitionRecord(0, topic_id),
            r.PartitionRecord(1, topic_id),
            r.RegisterBrokerRecord(NodeId(1), broker_epoch=BrokerEpoch(3)),
            r.ClientQuotaRecord((r.QuotaEntity("user", "u"),), "k", 1.0),
        ],
        9, 2, 7,
    )  # fmt: skip
    delta, image = loaded = run_to_end(loading)
    assert loader.image.topics["old"] is was
    loader.install_snapshot(loaded)
    assert (image.offset, image.epoch, image.timestamp_ms, set(image.topics)) == (9, 2, 7, {"new", "kept"})
    assert loader.image is image
    assert delta.topics_created == {new}
    assert delta.topics_deleted == {old: was}
    assert delta.partitions_changed == {new: {0}, topic_id: {1}}
    assert delta.brokers_changed == {1}
    assert [resource.type for resource in delta.configs_changed] == [4]
    assert len(delta.quotas_changed) == 1


def test_a_snapshot_discards_an_open_transaction() -> None:
    loader = MetadataLoader()
    loader.load_batch(0, 1, 1, [BEGIN, config("1")])
    loader.install_snapshot(run_to_end(loader.load_snapshot([], 5, 1, 1)))
    assert load_batch(loader, 6, config("2")) == [(6, {"a": "2"})]


@pytest.mark.parametrize("path", LOGS, ids=lambda path: path.name)
def test_metadata_logs_of_apache_kafka_are_loaded(path: Path) -> None:
    published = load(path, loader := MetadataLoader())
    assert [image.offset for _, image in published] == sorted(image.offset for _, image in published)
    assert loader.image is published[-1][1]
    assert loader.image.metadata_version == 30
    broker = loader.image.brokers[NodeId(0)]
    assert (broker.fenced, broker.in_controlled_shutdown) == (True, True)
    assert all(partition.isr == () and partition.elr == (0,) for _, _, partition in loader.image.all_partitions())
