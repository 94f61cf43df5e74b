"""The log directories of local nodes: formatting, and copies of clusters."""

import os
import shutil
from pathlib import Path

import pytest

from kcli.client.model.nodes import DirectoryMeta
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import NodeDirectory
from kcli.errors import Failure
from kcli.server_files import storage
from kcli_protocol.ids import DirectoryId, NodeId, uuid_text
from kcli_server.metadata import metadata_records
from tests.support.sample_data.metadata_files import id_, snapshot

CLUSTER = "8oKgTfwXTvOPGWGdX6gbcQ"


def formatted(path: str, number: int) -> str:
    storage.write_meta(path, DirectoryMeta(CLUSTER, 0, uuid_text(id_(number))), 0)
    return path


def cluster(path: Path, *directories: str, **configs: str) -> NodeDirectory:
    """Create a cluster of one node that has been started once. `{}` in a path stands for the cluster's directory."""
    directory = LocalCluster(str(path)).directory(0)
    paths = [formatted(directory.format(path), number) for number, directory in enumerate(directories, 1)]
    others = {name.replace("_", "."): value.format(path) for name, value in configs.items()}
    directory.write_configs({"node.id": "0", "log.dirs": ",".join(paths)} | others)
    directory.prepare_data()
    return directory


def node_in(path: Path) -> NodeDirectory:
    return LocalCluster(str(path)).directory(0)


INSIDE = ("{}/node-0/data", "{}/node-0/second", "{}/disks/third")


@pytest.mark.parametrize("recorded", [True, False], ids=["", "created by an earlier version"])
@pytest.mark.parametrize("act", [shutil.copytree, os.rename])
def test_log_dirs_inside_the_cluster_directory_follow_a_copy_or_move(
    act: object, recorded: bool, tmp_path: Path
) -> None:
    before = cluster(tmp_path / "a", *INSIDE, metadata_log_dir="{}/node-0/second")
    if not recorded:
        os.remove(tmp_path / "a/node-0/place")
    assert callable(act)
    act(tmp_path / "a", tmp_path / "b")
    after = node_in(tmp_path / "b")
    here = [path.format(tmp_path / "b") for path in INSIDE]
    assert sorted(after.log_dirs) == sorted(here)
    after.prepare_data()
    configs = after.load_configs()
    assert (configs["log.dirs"], configs["metadata.log.dir"]) == (",".join(here), here[1])
    if act is shutil.copytree:
        before.prepare_data()
        assert before.load_configs()["log.dirs"] == ",".join(path.format(tmp_path / "a") for path in INSIDE)


def test_copied_cluster_with_a_missing_log_dir_does_not_use_the_original_log_dir(tmp_path: Path) -> None:
    cluster(tmp_path / "a", *INSIDE)
    shutil.copytree(tmp_path / "a", tmp_path / "b")
    shutil.rmtree(tmp_path / "b/node-0/second")
    copy = node_in(tmp_path / "b")
    assert copy.log_dirs == [path.format(tmp_path / "b") for path in INSIDE]


def test_a_copy_must_not_use_external_directories_of_the_original(tmp_path: Path) -> None:
    large = str(tmp_path / "large" / "node-0" / "data")
    first = cluster(tmp_path / "a", "{}/node-0/data", large)
    shutil.copytree(tmp_path / "a", tmp_path / "b")
    copy = node_in(tmp_path / "b")
    with pytest.raises(Failure) as rejected:
        copy.prepare_data()
    assert rejected.value.message == (
        f"{large} belongs to the cluster in {tmp_path}/a, from which this one was copied: both would write to the "
        "same logs."
    )
    assert rejected.value.advice == (
        f"Copy that directory as well, and set the new path in {tmp_path}/b/node-0/server.properties."
    )
    first.prepare_data()
    shutil.copytree(large, tmp_path / "copied")
    copy.change_configs({"log.dirs": f"{tmp_path}/b/node-0/data,{tmp_path}/copied"})
    copy.prepare_data()
    first.prepare_data()


def test_copied_cluster_is_rejected_if_its_log_dir_is_a_symlink_to_the_original_data(tmp_path: Path) -> None:
    """node-0/data was moved to a larger disk and replaced by a link."""
    directory = cluster(tmp_path / "a", "{}/node-0/data")
    os.rename(directory.data, tmp_path / "large")
    os.symlink(tmp_path / "large", directory.data)
    directory.prepare_data()
    shutil.copytree(tmp_path / "a", tmp_path / "b", symlinks=True)
    with pytest.raises(Failure, match=f"^{tmp_path}/large belongs to the cluster in {tmp_path}/a, from which"):
        node_in(tmp_path / "b").prepare_data()
    directory.prepare_data()


def test_a_moved_cluster_keeps_its_external_directories(tmp_path: Path) -> None:
    large = str(tmp_path / "large")
    cluster(tmp_path / "a", large)
    shutil.copytree(tmp_path / "a", tmp_path / "copy")
    os.rename(tmp_path / "a", tmp_path / "moved")
    moved = node_in(tmp_path / "moved")
    moved.prepare_data()
    assert moved.load_configs()["log.dirs"] == large
    with pytest.raises(Failure, match=f"belongs to the cluster in {tmp_path}/moved"):
        node_in(tmp_path / "copy").prepare_data()


def test_node_does_not_fall_back_to_an_old_log_dir_if_the_configured_one_is_missing(tmp_path: Path) -> None:
    """node-0/data was copied to a larger disk, and still exists."""
    large = str(tmp_path / "large" / "node-0" / "data")
    directory = cluster(tmp_path / "a", large)
    formatted(directory.data, 1)
    shutil.rmtree(tmp_path / "large")
    directory.prepare_data()
    assert directory.log_dirs == [large]
    assert not os.path.exists(large)


def register(directory: NodeDirectory, *directories: int) -> None:
    """Write the directories with which the node ran last into its metadata log."""
    ids = tuple(DirectoryId(id_(number)) for number in directories)
    log = Path(directory.log_dirs[0], "__cluster_metadata-0")
    log.mkdir()
    record = metadata_records.RegisterBrokerRecord(NodeId(0), False, id_(9), log_dirs=ids)
    (log / "00000000000000000005-0000000001.checkpoint").write_bytes(snapshot([record]))


@pytest.mark.parametrize("has_run", [True, False])
def test_log_dirs_added_to_the_config_are_formatted(has_run: bool, tmp_path: Path) -> None:
    directory = cluster(tmp_path / "a", "{}/node-0/data")
    if has_run:
        register(directory, 1)
    directory.change_configs({"log.dirs": f"{directory.data},{tmp_path}/new,more"})
    directory.prepare_data()
    metas = [storage.read_meta(path) for path in (directory.data, f"{tmp_path}/new", f"{directory.path}/more")]
    assert [(meta.cluster_id, meta.node_id) for meta in metas if meta] == [(CLUSTER, 0)] * 3
    assert len({meta.directory_id for meta in metas if meta}) == 3


def test_the_directory_of_a_disk_that_is_not_mounted_is_not_formatted(tmp_path: Path) -> None:
    directory = cluster(tmp_path / "a", "{}/node-0/data", f"{tmp_path}/disk")
    register(directory, 1, 2)
    shutil.rmtree(tmp_path / "disk")
    os.mkdir(tmp_path / "disk")
    with pytest.raises(Failure) as rejected:
        directory.prepare_data()
    assert rejected.value.message == (
        f"{tmp_path}/disk is not formatted, and a log directory that node 0 had is missing. Is its disk mounted?"
    )
    assert rejected.value.advice == (
        "If its records are permanently lost: kcli storage format --ignore-formatted"
        f" -t {CLUSTER} -c {directory.path}/server.properties"
    )
    assert os.listdir(tmp_path / "disk") == []


def test_external_directories_are_log_dirs_outside_the_cluster_directory(tmp_path: Path) -> None:
    cluster(tmp_path / "a", *INSIDE, f"{tmp_path}/large")
    assert LocalCluster(str(tmp_path / "a")).external_directories() == [f"{tmp_path}/large"]
