import pytest

from kcli_server.log import file_names
from kcli_server.log.file_names import Directory


@pytest.mark.parametrize(
    ("name", "parts"),
    [
        ("00000000000000000042.log", (42, ".log")),
        ("09223372036854775807.timeindex", (9223372036854775807, ".timeindex")),
        ("00000000000000000000.index.deleted", (0, ".index.deleted")),
        ("00000000000000000211-0000000002.checkpoint", None),
        ("leader-epoch-checkpoint", None),
        ("0000000000000000000x.log", None),
        ("0000000000000000001.log", None),
        ("\u0660" * 20 + ".log", None),
    ],
)
def test_a_segment_file_has_twenty_digits_and_a_suffix(name: str, parts: tuple[int, str] | None) -> None:
    assert file_names.split(name) == parts


@pytest.mark.parametrize(
    ("name", "directory"),
    [
        ("orders-0", Directory("orders", 0)),
        ("a-b.c_d-12", Directory("a-b.c_d", 12)),
        ("orders-3.0f-delete", Directory("orders", 3, "-delete")),
        ("orders-3.0f-future", Directory("orders", 3, "-future")),
        ("orders-3.0f-stray", Directory("orders", 3, "-stray")),
        ("x-delete", None),
        ("lost+found", None),
        ("orders-", None),
        ("-1", None),
        ("orders-x", None),
    ],
)
def test_partition_directory_name_is_parsed_into_topic_and_partition(name: str, directory: Directory | None) -> None:
    assert file_names.parse_directory(name) == directory


def test_long_topic_name_is_shortened_in_a_deleted_directorys_name() -> None:
    name = file_names.marked_directory("t" * 249, 7, "f" * 32, "-delete")
    assert len(name) == 255
    assert file_names.parse_directory(name) == Directory("t" * 213, 7, "-delete")
