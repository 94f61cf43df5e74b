"""Which log directories a node accepts."""

import pytest

from kcli_server.log.meta_properties import NotFormatted, parse
from tests.support.server_parts.log_dirs import CONFIGS, EIO, ID_ONE, ID_TWO, ONE, TWO, Node, formatted, rejection


def test_an_unformatted_node_says_how_to_format_it() -> None:
    node = Node("/none-yet")
    with pytest.raises(NotFormatted) as rejected:
        node.made("/none").claim(1)
    assert "Log directory /none is not formatted" in str(rejected.value)
    node.disk.remove_tree("/none-yet")
    assert rejection(lambda: node.made().claim(1)) == (
        "Log directory /none-yet is not formatted: no meta.properties is there. Is its disk mounted? A new node needs"
        " `kcli storage format -t CLUSTER_ID -c CONFIG`."
    )


@pytest.mark.parametrize("left", ["an empty mount point", "nothing"])
@pytest.mark.parametrize(
    ("unmounted", "advice"),
    [
        (ONE, "It has the metadata log. If it is lost, and other controllers have that log:"),
        (TWO, "A new directory needs"),
    ],
)
def test_a_node_does_not_start_while_one_of_its_disks_is_not_mounted(unmounted: str, advice: str, left: str) -> None:
    """Apache Kafka 4.3.1: "No `meta.properties` found in /two (have you run `kafka-storage.sh` ...?)"."""
    node = Node()
    node.disk.remove_tree(unmounted)
    if left != "nothing":
        node.disk.make_dirs(unmounted)
    files = node.disk.files()
    assert rejection(lambda: node.made().claim(1)) == (
        f"Log directory {unmounted} is not formatted: no meta.properties is there. Is its disk mounted? {advice}"
        " `kcli storage format --ignore-formatted -t c -c CONFIG`."
    )
    assert {path: data for path, data in node.disk.files().items() if not path.endswith(".lock")} == files
    assert not node.disk.locks


def test_startup_fails_if_the_metadata_log_is_not_in_the_expected_log_directory() -> None:
    """For example if log.dirs lists the same directories in another order: the first one holds the metadata log."""
    node = Node()
    dirs = node.made()
    dirs.claim(1)
    dirs.open_metadata_log(CONFIGS)
    dirs.close()
    assert rejection(lambda: node.made(TWO).claim(1)) == (
        "The metadata log is in /one, and this node looks for it in /two: set metadata.log.dir=/one, or move"
        " __cluster_metadata-0 there if it has none."
    )


def test_log_directory_of_another_cluster_or_node_is_rejected() -> None:
    node = Node()
    formatted(node.disk, TWO, ID_TWO, cluster="other")
    assert rejection(lambda: node.made().claim(1)) == "Log directory /two was formatted for cluster other, not for c."
    formatted(node.disk, TWO, ID_TWO, node=2)
    assert rejection(lambda: node.made().claim(1)) == (
        "Log directory /two was formatted for node 2, and this node's id is 1."
    )
    assert "for cluster c, not for mine" in rejection(lambda: node.made().claim(1, "mine"))
    assert not node.disk.locks


def test_log_directory_with_a_duplicate_directory_id_is_rejected() -> None:
    node = Node()
    formatted(node.disk, TWO, ID_ONE)
    assert "/one and /two have the same directory.id" in rejection(lambda: node.made().claim(1))


def test_log_directory_locked_by_another_process_is_rejected() -> None:
    node = Node()
    first = node.started()
    assert rejection(lambda: node.made().claim(1)) == (
        "Log directory /one is in use: another process holds /one/.lock."
    )
    first.close()
    node.started()


def test_log_directory_written_in_zookeeper_mode_is_rejected() -> None:
    node = Node()
    node.disk.replace(f"{ONE}/meta.properties", b"version=0\nbroker.id=1\n")
    assert "ZooKeeper" in rejection(lambda: node.made().claim(1))


def test_corrupt_meta_properties_is_not_mistaken_for_an_old_version() -> None:
    """Formatting would orphan the data in the directory, so the message does not suggest it."""
    node = Node()
    node.disk.replace(f"{ONE}/meta.properties", b"")
    assert rejection(lambda: node.made().claim(1)) == (
        "/one/meta.properties is corrupt: it contains neither a version nor a node id. Restore it from a backup."
    )


def test_file_in_place_of_a_log_directory_is_rejected() -> None:
    node = Node()
    node.disk.replace("/file", b"")
    assert rejection(lambda: node.made("/file").claim(1)) == (
        "Cannot use log directory /file: /file is not a directory."
    )


def test_directories_without_an_id_get_one() -> None:
    node = Node()
    for path in (ONE, TWO):
        formatted(node.disk, path, None)
    dirs = node.started()
    metas = [parse(node.disk.read(f"{path}/meta.properties")) for path in (ONE, TWO)]
    assert [(meta.cluster_id, meta.node_id) for meta in metas] == [("c", 1), ("c", 1)]
    assert [meta.directory_id for meta in metas] == [directory.directory_id for directory in dirs.dirs]
    assert len({meta.directory_id for meta in metas} - {None}) == 2


@pytest.mark.parametrize(
    "corruption", [b"version=7\n", b"version=1\nnode.id=1\n", b"version=1\nnode.id=x\ncluster.id=c\n"]
)
def test_directory_with_corrupt_meta_properties_goes_offline_as_in_kafka(corruption: bytes) -> None:
    node = Node()
    node.disk.replace("/two/meta.properties", corruption)
    dirs = node.started()
    assert (node.offline, dirs.describe()[0].error) == ([TWO], None)
    assert (dirs.describe()[1].error or "").startswith("Cannot read /two/meta.properties: ")


def test_an_unreadable_directory_goes_offline_unless_it_has_the_metadata_log() -> None:
    node = Node()
    node.disk.fail(EIO, "read", "/two/*")
    dirs = node.started()
    assert node.offline == [TWO]
    assert [directory.error is None for directory in dirs.describe()] == [True, False]
    dirs.close()
    assert "Cannot use log directory /two" in rejection(lambda: node.made(TWO).claim(1))


def test_a_directory_restored_from_a_backup_is_reported(caplog: pytest.LogCaptureFixture) -> None:
    node = Node()
    node.started().close(7)
    older = node.disk.read(f"{TWO}/.kafka_cleanshutdown")
    node.started().close(8)
    assert not caplog.messages
    node.disk.replace(f"{TWO}/.kafka_cleanshutdown", older)
    node.started()
    assert caplog.messages == [
        "log directory /two was closed before the last run of this node. If it was restored from a backup, later "
        "records are missing, unless other brokers have them."
    ]
