"""Checks that log directories belong to this node: formatted for it and its cluster, and each of them only once.

If one directory is not formatted and the others are, its disk is usually not mounted. An empty directory in its place
would hide what the disk holds, so the node does not start. A new directory must be formatted first.

Source: KIP-631, KIP-858; what Apache Kafka 4.3.1 rejects (MetaPropertiesEnsemble, KafkaRaftServer).
"""

import logging
import shlex
from collections.abc import Sequence

from kcli_protocol.ids import METADATA_TOPIC, DirectoryId
from kcli_server.log import clean_shutdown_file, file_names
from kcli_server.log.log_dir import LogDir
from kcli_server.log.meta_properties import FILE, NotFormatted, UnusableDirectory

logger = logging.getLogger(__name__)

METADATA_DIRECTORY = file_names.directory(METADATA_TOPIC, 0)


def check(
    dirs: Sequence[LogDir], metadata_dir: LogDir, unformatted: Sequence[LogDir], node_id: int, cluster_id: str | None
) -> str:
    """Check that the log directories belong to this node and cluster; return the cluster ID.

    unformatted  the directories in `dirs` that have no meta.properties
    cluster_id   the expected ID; if None, the ID in the metadata log directory

    Raises UnusableDirectory, NotFormatted.
    """
    for directory in dirs:
        if directory is not metadata_dir and directory.has_directory(METADATA_DIRECTORY):
            raise UnusableDirectory(
                f"The metadata log is in {directory.path}, and this node looks for it in {metadata_dir.path}: set"
                f" metadata.log.dir={directory.path}, or move {METADATA_DIRECTORY} there if it has none."
            )
    usable = [directory for directory in dirs if directory.meta is not None]
    for directory in usable:
        _check_format(directory)
    if unformatted:
        known_cluster_id = next((directory.meta.cluster_id for directory in usable if directory.meta is not None), None)
        raise NotFormatted(
            _not_formatted(unformatted[0], known_cluster_id, has_metadata=unformatted[0] is metadata_dir)
        )
    if metadata_dir.meta is None:
        raise UnusableDirectory(f"Cannot use log directory {metadata_dir.path}: {metadata_dir.offline}.")
    cluster_id = cluster_id or metadata_dir.meta.cluster_id
    assert cluster_id is not None
    _check_owner(usable, node_id, cluster_id)
    return cluster_id


def _check_format(directory: LogDir) -> None:
    meta = directory.meta
    path = f"{directory.path}/{FILE}"
    assert meta is not None
    if meta.version == 0 and meta.node_id is None:
        raise UnusableDirectory(
            f"{path} is corrupt: it contains neither a version nor a node id. Restore it from a backup."
        )
    if meta.version == 0:
        raise UnusableDirectory(
            f"{path} was written in ZooKeeper mode, which is no longer supported. Migrate the cluster with Apache "
            "Kafka 3.9."
        )


def _not_formatted(directory: LogDir, cluster_id: str | None, *, has_metadata: bool) -> str:
    """The advice for a directory that is not formatted.

    `cluster_id` is that of the node's other directories, or None if none is formatted.
    """
    if cluster_id is None:
        what = "A new node needs"
        option = ""
    elif has_metadata:
        what = "It has the metadata log. If it is lost, and other controllers have that log:"
        option = "--ignore-formatted "
    else:
        what = "A new directory needs"
        option = "--ignore-formatted "
    is_plain_word = cluster_id and shlex.quote(cluster_id) == cluster_id  # another id might run in a shell
    return (
        f"Log directory {directory.path} is not formatted: no {FILE} is there. Is its disk mounted? {what}"
        f" `kcli storage format {option}-t {cluster_id if is_plain_word else 'CLUSTER_ID'} -c CONFIG`."
    )


def _check_owner(usable: Sequence[LogDir], node_id: int, cluster_id: str) -> None:
    seen: dict[DirectoryId, str] = {}
    for directory in usable:
        meta = directory.meta
        assert meta is not None
        if meta.cluster_id != cluster_id:
            raise UnusableDirectory(
                f"Log directory {directory.path} was formatted for cluster {meta.cluster_id}, not for {cluster_id}."
            )
        if meta.node_id != node_id:
            raise UnusableDirectory(
                f"Log directory {directory.path} was formatted for node {meta.node_id}, and this node's"
                f" id is {node_id}."
            )
        if meta.directory_id is None:
            continue
        if meta.directory_id in seen:
            raise UnusableDirectory(
                f"Log directories {seen[meta.directory_id]} and {directory.path} have the same directory.id;"
                " one is a copy of the other."
            )
        seen[meta.directory_id] = directory.path


def warn_of_stale_directories(dirs: Sequence[LogDir]) -> None:
    """Warn about directories that were closed in an earlier run than the others, as after a restore from a backup."""
    closed = [directory for directory in dirs if directory.clean_epoch != clean_shutdown_file.NO_EPOCH]
    newest = max((directory.clean_epoch for directory in closed), default=clean_shutdown_file.NO_EPOCH)
    for directory in closed:
        if directory.clean_epoch < newest:
            logger.warning(
                "log directory %s was closed before the last run of this node. If it was restored from a backup, "
                "later records are missing, unless other brokers have them.",
                directory.path,
            )
