"""The notice before a perf run about the bytes that it writes, and which runs a local cluster rejects."""

import pytest

from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.errors import ConfigurationError
from kcli.perf.disk_use import Room, TopicStorage, Writing, find_room, is_any_compressed
from kcli.perf.limits import ENDLESS
from kcli.perf.payloads import needs_wide_pool

GB = 10**9
FIVE_MILLION = Writing(5_000_000, 1000)
THREE_REPLICAS = TopicStorage(partitions=1, replication_factor=3, retention_ms=604_800_000, segment_bytes=GB)
NOTICE = "This run writes 5.0 GB (15.1 GB with all replicas)."


def room(writing: Writing, free_bytes: int | None, topic: TopicStorage = THREE_REPLICAS) -> Room:
    return find_room(writing, [topic], free_bytes, 300_000)


@pytest.mark.parametrize("free_bytes", [16 * GB, None])
def test_large_run_gets_a_notice_about_its_disk_use(free_bytes: int | None) -> None:
    assert room(FIVE_MILLION, free_bytes) == Room((NOTICE,))


def test_small_run_gets_no_disk_use_notice() -> None:
    assert room(Writing(300_000, 1000), GB) == Room()


def test_run_whose_replicas_do_not_fit_on_the_disk_is_rejected() -> None:
    with pytest.raises(ConfigurationError) as rejection:
        room(FIVE_MILLION, 10 * GB)
    assert rejection.value.lines == (
        "The disk of this local cluster has 10.0 GB free, and this run needs 15.1 GB with 3 replicas",
        "About 2,973,240 such records fit. Produce fewer, or reduce the replication factor or retention.",
    )


def test_run_size_is_estimated_from_duration_and_throughput() -> None:
    assert room(Writing(ENDLESS, 1000, 20_000, 250_000), None) == Room((NOTICE,))


@pytest.mark.parametrize("retention", [{"retention.bytes": "1000000"}, {"retention.ms": "1000"}])
def test_perf_run_is_rejected_if_it_would_fill_the_disk_between_retention_checks(retention: dict[str, str]) -> None:
    topic = TopicStorage.of(1, 3, {**retention, "segment.bytes": "1048576"})
    assert (
        room(FIVE_MILLION._replace(throughput=1000), GB, topic)
        .notices[1]
        .endswith("has 1.0 GB free: the run relies on retention, which the brokers apply every 5m 0s.")
    )
    with pytest.raises(ConfigurationError, match=r"needs 9\.1 GB"):
        room(FIVE_MILLION._replace(throughput=10_000), GB, topic)


def test_oversized_compacted_or_compressed_run_gets_only_a_warning() -> None:
    compacted = TopicStorage.of(1, 3, {"cleanup.policy": "compact", "retention.bytes": "1"})
    assert room(FIVE_MILLION, GB, compacted).notices[1].endswith("the run fits only if compaction saves enough.")
    assert room(FIVE_MILLION._replace(is_compressed=True), GB).notices[1].endswith("if compression saves enough.")


def test_unbounded_run_stops_before_the_disk_is_full() -> None:
    endless = room(Writing(ENDLESS, 991, duration_ms=60_000), 10 * GB)
    assert endless.notices == (
        "This run writes as much as it can: at 100.0 MB/s that is 6.0 GB (18.0 GB with all replicas).",
    )
    assert (endless.limit(ENDLESS, runs=2), endless.failures(1_499_999, runs=2)) == (1_500_000, ())
    assert "nearly full" in endless.failures(1_500_000, runs=2)[0]


@pytest.mark.parametrize(
    ("codecs", "configs", "is_wide"),
    [
        (["producer", "uncompressed"], {"batch.size": "900000"}, False),
        (["producer"], {"compression.type": "gzip"}, True),
        (["producer", "zstd"], {}, True),
        ([None], {"batch.size": "16384"}, False),
        ([None], {"batch.size": "900000"}, True),
        ([], {"batch.size": "900000"}, True),
    ],
)
def test_values_come_from_the_wide_pool_if_a_codec_may_find_the_small_one_repeated(codecs, configs, is_wide):
    topics = [TopicStorage.of(1, 1, {"compression.type": codec}) for codec in codecs]
    assert needs_wide_pool(ProducerConfig.of(configs), is_any_compressed(topics)) is is_wide
