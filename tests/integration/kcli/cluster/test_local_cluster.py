"""The state of a local node, as its process starts and ends."""

import os
import shutil
import subprocess
from pathlib import Path

from kcli.cluster import process_record, processes
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import NodeDirectory, NodeState
from kcli.cluster.process_record import ProcessRecord
from kcli.cluster.processes import Process


def test_node_without_pid_file_is_stopped_and_with_a_stale_one_has_crashed(tmp_path: Path) -> None:
    directory = LocalCluster(str(tmp_path)).directory(0)
    directory.write_configs({})
    assert directory.state() == NodeState("stopped")
    with subprocess.Popen(["sleep", "60"]) as other_process:
        process_record.write_record(f"{directory.path}/process", ProcessRecord(Process(other_process.pid, "1")))
        assert directory.state() == NodeState("crashed")
        assert not directory.kill()
        directory.wait_stopped()
        assert directory.state() == NodeState("stopped")
        assert other_process.poll() is None
        other_process.kill()


def node_directory(cluster: LocalCluster, log_dirs: str | None = None) -> NodeDirectory:
    """Create a node's directory as `kcli cluster up` does, without a process."""
    directory = cluster.directory(0)
    directory.write_configs({"log.dirs": log_dirs or directory.data, "node.id": "0"})
    os.makedirs(directory.data, exist_ok=True)
    Path(directory.data, "meta.properties").touch()
    return directory


def test_copied_directory_of_a_running_node_is_reported_as_stopped(tmp_path: Path) -> None:
    """A process belongs to its current directory, even after that directory was moved."""
    first = node_directory(LocalCluster(str(tmp_path / "a")))
    with subprocess.Popen(["sleep", "60"], cwd=first.path) as process:
        running = processes.find_process(process.pid)
        assert running
        process_record.write_record(f"{first.path}/process", process_record.create_record(running, first.path, 0))
        shutil.copytree(tmp_path / "a", tmp_path / "b")
        copy = LocalCluster(str(tmp_path / "b")).directory(0)
        assert (copy.state(), copy.kill(), process.poll()) == (NodeState("stopped"), False, None)
        os.rename(tmp_path / "a", tmp_path / "c")
        moved = LocalCluster(str(tmp_path / "c")).directory(0)
        assert moved.state().pid == process.pid
        assert moved.kill()
        assert moved.state() == NodeState("crashed")


def test_node_that_exits_after_a_stop_request_is_reported_as_stopped_not_crashed(tmp_path: Path) -> None:
    """Ctrl-C in `kcli cluster down`: no command waited for the end."""
    directory = node_directory(LocalCluster(str(tmp_path / "a")))
    ignores_sigterm = "trap '' TERM; echo; while :; do sleep 0.1; done"
    with subprocess.Popen(["sh", "-c", ignores_sigterm], cwd=directory.path, stdout=subprocess.PIPE) as process:
        assert process.stdout
        process.stdout.readline()
        running = processes.find_process(process.pid)
        assert running
        process_record.write_record(
            f"{directory.path}/process", process_record.create_record(running, directory.path, 0)
        )
        assert directory.state().status == "running"
        directory.request_stop()
        assert directory.state().status == "stopping"
        process.kill()
        process.wait()
    assert directory.state() == NodeState("stopped")
