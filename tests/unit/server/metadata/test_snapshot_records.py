from pathlib import Path

import pytest

from kcli_server.background.steps import run_to_end
from kcli_server.metadata import bootstrap, snapshot_records
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.loader import MetadataLoader
from kcli_server.metadata.record_format import encode
from kcli_server.model.configs.definition import ResourceType
from tests.unit.server.metadata.kafka_files import BOOTSTRAP, LOGS, SNAPSHOT, load, records, values


def test_snapshots_of_kafka_are_written_back_record_by_record() -> None:
    """Only the order of the features after the first one differs: in Java it is that of a hash map."""
    _, image = run_to_end(MetadataLoader().load_snapshot(records(SNAPSHOT), 210, 2, 0))
    ours = [encode(record, image.metadata_version) for record in snapshot_records.image_records(image)]
    kafkas = [value for _, batch_values in values(SNAPSHOT) for value in batch_values]
    assert (ours[0], set(ours[1:6]), ours[6:]) == (kafkas[0], set(kafkas[1:6]), kafkas[6:])


@pytest.mark.parametrize("path", LOGS, ids=lambda path: path.name)
def test_metadata_logs_of_kafka_survive_a_snapshot(path: Path) -> None:
    load(path, loader := MetadataLoader())
    before = loader.image
    _, after = run_to_end(
        MetadataLoader().load_snapshot(
            snapshot_records.image_records(before), before.offset, before.epoch, before.timestamp_ms
        )
    )
    assert after == before


def test_the_first_records_of_a_new_cluster_match_kafka() -> None:
    assert list(bootstrap.bootstrap_records(30)) == records(BOOTSTRAP)


@pytest.mark.parametrize("path", LOGS, ids=lambda path: path.name)
def test_the_first_batch_of_the_log_matches_kafka(path: Path) -> None:
    first = next(
        batch_values
        for header, batch_values in values(next(log for log in LOGS if log == path))
        if not header.is_control
    )
    ours = bootstrap.first_records(bootstrap.bootstrap_records(30), "1")
    assert [encode(record, 30) for record in ours] == first


def test_feature_levels_can_be_set_and_level_0_is_not_written() -> None:
    records = bootstrap.bootstrap_records(25, {"group.version": 0, "share.version": 1, "kraft.version": 1})
    assert records == (
        r.FeatureLevelRecord("metadata.version", 25),
        r.FeatureLevelRecord("share.version", 1),
        r.FeatureLevelRecord("transaction.version", 2),
    )


def test_cluster_min_isr_record_is_bootstrapped_only_with_elr_enabled() -> None:
    records = bootstrap.first_records(bootstrap.bootstrap_records(25), "2")
    assert not any(isinstance(record, r.ConfigRecord) for record in records)
    with_elr = bootstrap.first_records(bootstrap.bootstrap_records(30), "2")
    assert r.ConfigRecord(ResourceType.BROKER, "", "min.insync.replicas", "2") in with_elr


def test_bootstrap_records_are_not_in_a_transaction_for_old_metadata_versions() -> None:
    assert bootstrap.first_records(bootstrap.bootstrap_records(10), "1") == (
        r.FeatureLevelRecord("metadata.version", 10),
    )
