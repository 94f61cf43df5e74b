from uuid import UUID

import pytest

from kcli_server.log import checkpoint_formats


def test_offsets_are_written_as_kafka_writes_them() -> None:
    data = checkpoint_formats.format_offsets([("first", 0, 7), ("a.b-c", 12, 1 << 62)])
    assert data == b"0\n2\nfirst 0 7\na.b-c 12 4611686018427387904\n"
    assert checkpoint_formats.parse_offsets(data) == {("first", 0): 7, ("a.b-c", 12): 1 << 62}
    assert checkpoint_formats.format_offsets([]) == b"0\n0\n"


def test_epochs_are_written_as_kafka_writes_them() -> None:
    data = checkpoint_formats.format_epochs([(0, 0), (3, 170)])
    assert data == b"0\n2\n0 0\n3 170\n"
    assert checkpoint_formats.parse_epochs(data) == [(0, 0), (3, 170)]


@pytest.mark.parametrize(
    "data",
    [
        b"0\n",
        b"1\n0\n",
        b"0\n2\na 0 1\n",
        b"0\n1\na 0\n",
        b"0\n1\na x 1\n",
        b"0\nx\n",
        b"\xff\xfe\n0\n",
        b"0\n1\na 0 1 2\n",
    ],
)
def test_corrupt_offset_checkpoint_is_rejected(data: bytes) -> None:
    with pytest.raises(ValueError, match=r"."):
        checkpoint_formats.parse_offsets(data)


def test_partition_metadata_holds_the_topic_id() -> None:
    topic_id = UUID("696fdf83-d9fe-44e6-8f6f-3f132fdb0453")
    data = checkpoint_formats.format_partition_metadata(topic_id)
    assert data == b"version: 0\ntopic_id: aW_fg9n-ROaPbz8TL9sEUw"
    assert checkpoint_formats.parse_partition_metadata(data) == topic_id


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"version: 1\ntopic_id: aW_fg9n-ROaPbz8TL9sEUw",
        b"version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA",
        b"version: 0",
    ],
)
def test_corrupt_partition_metadata_is_rejected(data: bytes) -> None:
    with pytest.raises(ValueError, match=r"."):
        checkpoint_formats.parse_partition_metadata(data)


def test_the_clean_shutdown_file_has_the_broker_epoch_but_only_its_existence_matters() -> None:
    assert checkpoint_formats.format_clean_shutdown(11) == b'{"version":0,"brokerEpoch":11}'
    assert checkpoint_formats.parse_clean_shutdown(b'{"version":0,"brokerEpoch":11}') == 11
    assert [checkpoint_formats.parse_clean_shutdown(data) for data in (b"", b"{}", b"7", b"x")] == [-1, -1, -1, -1]


def test_empty_checkpoint_file_has_no_entries() -> None:
    """Apache Kafka leaves such files on running nodes."""
    assert (checkpoint_formats.parse_offsets(b""), checkpoint_formats.parse_epochs(b"")) == ({}, [])
