"""Random controller decisions: the log gives every node the controller's image, and partitions stay consistent."""

from functools import cache

import pytest

from kcli_protocol.ids import NO_LEADER
from kcli_server.background.steps import run_to_end
from kcli_server.metadata import loader, snapshot_records
from kcli_server.metadata.image import Image, Partition
from kcli_server.metadata.loader import MetadataLoader, image_difference
from kcli_server.metadata.record_format import decode, encode
from tests.support.thorough import seeds
from tests.unit.server.metadata.random_controller import EPOCH, RandomController

SEEDS = seeds(10, thorough=40)
STEPS = 150


@cache
def run_controller(seed: int) -> RandomController:
    controller = RandomController(seed, elr=seed % 4 > 0)
    for _ in range(STEPS):
        controller.step()
    return controller


@pytest.mark.parametrize("seed", SEEDS)
def test_replaying_the_log_gives_the_image_of_the_controller(seed: int) -> None:
    controller, loader = run_controller(seed), MetadataLoader()
    for base, records in controller.batches:
        written = [encode(record, controller.image.metadata_version) for record in records]
        loader.load_batch(base, EPOCH, loader.image.timestamp_ms + 1, [decode(value) for value in written])
    assert loader.image.topics == controller.image.topics
    assert is_same_image(loader.image, controller.image)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_snapshot_gives_the_same_image(seed: int) -> None:
    controller = run_controller(seed)
    written = [
        encode(record, controller.image.metadata_version) for record in snapshot_records.image_records(controller.image)
    ]
    _, image = run_to_end(
        MetadataLoader().load_snapshot(
            [decode(value) for value in written],
            controller.image.offset,
            controller.image.epoch,
            controller.image.timestamp_ms,
        )
    )
    assert image == controller.image


@pytest.mark.parametrize("seed", SEEDS)
def test_metadata_delta_lists_all_differences_between_images(seed: int) -> None:
    controller, image = run_controller(seed), Image()
    for (base, records), delta in zip(controller.batches, controller.deltas, strict=True):
        after = delta.image(base + len(records) - 1, EPOCH, image.timestamp_ms + 1)
        difference = image_difference(image, after)
        assert delta.topics_created == difference.topics_created
        assert delta.topics_deleted == difference.topics_deleted
        assert delta.brokers_changed >= difference.brokers_changed
        assert delta.configs_changed >= difference.configs_changed
        for topic_id, indexes in difference.partitions_changed.items():
            assert delta.partitions_changed[topic_id] >= indexes
        assert delta.partitions_changed.keys() <= after.topic_names.keys()
        image = after


@pytest.mark.parametrize("seed", SEEDS)
def test_loading_topics_in_chunks_gives_the_complete_image(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """A starting broker loads a large cluster's metadata in chunks, so that its event loop can do other work."""
    monkeypatch.setattr(loader, "TURN_COMPARED", 3)
    image = run_controller(seed).image
    names, pieces = list(image.topics), [loader.all_but_topics(image)]
    while names:
        pieces.append(loader.some_topics(image, names))
    whole = image_difference(Image(), image)
    for field in ("topics_created", "configs_changed", "brokers_changed", "features_changed", "quotas_changed"):
        assert set().union(*(getattr(piece, field) for piece in pieces)) == getattr(whole, field)
    difference = {topic_id: indexes for piece in pieces for topic_id, indexes in piece.partitions_changed.items()}
    assert difference == whole.partitions_changed


@pytest.mark.parametrize("seed", SEEDS)
def test_partitions_are_consistent_at_every_step(seed: int) -> None:
    controller, image = run_controller(seed), Image()
    for (base, records), delta in zip(controller.batches, controller.deltas, strict=True):
        after = delta.image(base + len(records) - 1, EPOCH, image.timestamp_ms + 1)
        assert {name: topic.topic_id for name, topic in after.topics.items()} == {
            name: topic_id for topic_id, name in after.topic_names.items()
        }
        for topic, index, partition in after.all_partitions():
            assert_consistent(after, partition)
            before = image.partition(topic.topic_id, index)
            if before is not None and before != partition:
                assert partition.partition_epoch > before.partition_epoch
                assert partition.leader_epoch - before.leader_epoch >= (partition.leader != before.leader)
        for topic in after.topics.values():
            assert sorted(topic.partitions) == list(range(len(topic.partitions)))
        image = after


def assert_consistent(image: Image, partition: Partition) -> None:
    isr, elr = set(partition.isr), set(partition.elr)
    assert len(isr) == len(partition.isr)
    assert isr | elr <= set(partition.replicas)
    assert not isr & elr
    assert len(partition.directories) == len(partition.replicas) == len(set(partition.replicas))
    if partition.leader == NO_LEADER:
        assert not isr or not image.feature("eligible.leader.replicas.version")
    else:
        assert partition.leader in isr
        assert partition.last_known_elr == ()
        assert image.is_active(partition.leader)
    if image.feature("eligible.leader.replicas.version"):
        assert all(not image.brokers[node].fenced for node in isr if node in image.brokers)
    else:
        assert isr


@pytest.mark.parametrize("seed", SEEDS)
def test_each_random_controller_run_writes_the_basic_metadata_record_types(seed: int) -> None:
    controller = run_controller(seed)
    kinds = {type(record).__name__ for _, records in controller.batches for record in records}
    assert kinds >= {"TopicRecord", "PartitionRecord", "ConfigRecord", "RegisterBrokerRecord"}


def test_random_controller_runs_together_cover_removals_elr_and_unclean_elections() -> None:
    """Its seeds are fixed, since ten others may lack one of these rare events."""
    controllers = [run_controller(seed) for seed in range(10)]
    kinds = {
        type(record).__name__ for controller in controllers for _, records in controller.batches for record in records
    }
    assert kinds >= {"PartitionChangeRecord", "RemoveTopicRecord", "UnregisterBrokerRecord", "ClearElrRecord"}
    partitions = [partition for controller in controllers for partition in controller.image.all_partitions()]
    assert any(partition.elr for _, _, partition in partitions)
    assert any(partition.leader_recovery_state for _, _, partition in partitions)


def is_same_image(first: Image, second: Image) -> bool:
    """Compare two images, ignoring their offsets, which differ where a batch ends a transaction."""
    return tuple(snapshot_records.image_records(first)) == tuple(snapshot_records.image_records(second))
