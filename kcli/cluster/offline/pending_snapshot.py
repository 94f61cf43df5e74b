"""A snapshot of the metadata that all nodes of a stopped cluster get, or none.

It is written once in the cluster's directory, then copied to each node, and removed last. A node that starts with a
snapshot beyond the end of its metadata log continues from there. If only some nodes had it, their logs would diverge,
so no node starts before `install` has finished what a crash interrupted.
"""

import os
import shutil

from kcli.cluster.atomic_files import writing
from kcli.cluster.local_cluster import PENDING_SNAPSHOT, LocalCluster

METADATA_DIRECTORY, SUFFIX = "__cluster_metadata-0", ".checkpoint"


def publish(cluster: LocalCluster, file_name: str, data: bytes) -> None:
    """Write a metadata snapshot to all nodes of a stopped cluster. Raises Failure."""
    _write(os.path.join(cluster.path, PENDING_SNAPSHOT), file_name, data)
    install(cluster)


def install(cluster: LocalCluster) -> None:
    """Finish distributing a pending metadata snapshot: copy it to every node, and delete older snapshots.

    Raises Failure.
    """
    pending = os.path.join(cluster.path, PENDING_SNAPSHOT)
    if not os.path.isdir(pending):
        return
    with writing(pending):
        for name in _snapshots(pending):
            with open(os.path.join(pending, name), "rb") as file:
                data = file.read()
            for node in cluster.directories():
                directory = os.path.join(node.log_dirs[0], METADATA_DIRECTORY)
                _write(directory, name, data)
                for older in _snapshots(directory):
                    if older < name:
                        os.remove(os.path.join(directory, older))
        shutil.rmtree(pending)


def _snapshots(directory: str) -> list[str]:
    return sorted(name for name in os.listdir(directory) if name.endswith(SUFFIX))


def _write(directory: str, name: str, data: bytes) -> None:
    from kcli_server.log.os_disk import OsDisk

    disk = OsDisk()
    with writing(directory):
        disk.make_dirs(directory)
        os.chmod(directory, 0o700)  # the metadata of a secured cluster has credentials
        disk.replace(os.path.join(directory, name), data)
