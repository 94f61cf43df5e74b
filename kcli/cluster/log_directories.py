"""The log directories of a local node: their paths after a copy or a move, the format of new ones, and their owners.

server.properties has absolute paths. Log directories below the cluster's directory move with it: a marker file in the
node's directory records that directory's path at the last start, from which the new paths are derived. A log directory
elsewhere, such as on a larger disk, has a marker file with the node directory that owns it: a copy of the cluster still
refers to that log directory, and must not write to the original's records.
"""

import os
from collections.abc import Iterator, Mapping, Sequence

from kcli.client.connection import properties
from kcli.client.model.nodes import DirectoryMeta
from kcli.clock import wall_clock_ms
from kcli.cluster.atomic_files import reading, write_atomically, writing
from kcli.errors import Failure
from kcli.text.shell_commands import quoted

CONFIGS = "server.properties"
META = "meta.properties"
PLACE_NOTE = "place"  # in a node's directory
OWNER_NOTE = ".kcli-node"  # in a log directory elsewhere
LOG_DIRS = "log.dirs"
LOG_DIR = "log.dir"
METADATA_DIR = "metadata.log.dir"


def all_directories(configs: Mapping[str, str]) -> list[str]:
    """Return all log directories in a node's configs. The first has the metadata log."""
    return list(dict.fromkeys(_split(configs.get(METADATA_DIR, "")) + log_dirs(configs)))


def log_dirs(configs: Mapping[str, str]) -> list[str]:
    return _split(configs.get(LOG_DIRS) or configs.get(LOG_DIR, ""))


def _split(text: str) -> list[str]:
    return [path.strip() for path in text.split(",") if path.strip()]


def relocated_configs(configs: Mapping[str, str], node: str) -> dict[str, str]:
    """Return the log directory configs that change, with their new paths, for a copied or moved cluster directory.

    node  the node's directory
    """
    cluster = os.path.dirname(node)
    last_cluster = os.path.dirname(last_node_directory(configs, node))
    changes = {}
    for name in (LOG_DIRS, LOG_DIR, METADATA_DIR):
        paths = _split(configs.get(name, ""))
        relocated = [cluster + path[len(last_cluster) :] if _is_below(path, last_cluster) else path for path in paths]
        if relocated != paths:
            changes[name] = ",".join(relocated)
    return changes


def last_node_directory(configs: Mapping[str, str], node: str) -> str:
    """Return the path that the node's directory had at its last start. For a copy, that is the original's path."""
    noted = _read_note(os.path.join(node, PLACE_NOTE))
    if noted is not None:
        return noted
    guesses = (_guess_cluster(path, os.path.dirname(node)) for path in all_directories(configs))
    return os.path.join(next(filter(None, guesses), os.path.dirname(node)), os.path.basename(node))


def _guess_cluster(path: str, cluster: str) -> str | None:
    """Guess the cluster directory's path at the last start from the path of one of its log directories.

    This is for older kcli versions, which did not record that path. Returns None if there is no sign that the directory
    has moved.
    """
    parents = list(_parents(path))
    original = next((parent for parent in parents if _is_cluster(parent)), None)
    if original is not None or os.path.exists(path):
        return original
    candidates = ((parent, path[len(parent.rstrip(os.sep)) :]) for parent in reversed(parents))
    return next((parent for parent, end in candidates if os.path.exists(cluster + os.path.join(end, META))), None)


def _parents(path: str) -> Iterator[str]:
    """The directories above an absolute path, the nearest first."""
    while os.path.isabs(path) and (parent := os.path.dirname(path)) != path:
        yield parent
        path = parent


def _is_below(path: str, directory: str) -> bool:
    return os.path.normpath(path).startswith(os.path.join(directory, ""))


def _is_cluster(directory: str) -> bool:
    """Whether a directory contains nodes of a local cluster."""
    try:
        names = os.listdir(directory)
    except OSError:
        return False
    return any(name.startswith("node-") and os.path.exists(os.path.join(directory, name, CONFIGS)) for name in names)


def claim_directories(configs: Mapping[str, str], node: str, last_directory: str) -> None:
    """Write owner files, so that a copied cluster cannot share log directories with its original.

    The files hold the path `node`. They go into the node's directory and its log directories outside the cluster.

    last_directory  the path of the node's directory at its last start
    Raises Failure if another node, such as the original of this copy, uses one of the log directories.
    """
    cluster = os.path.realpath(os.path.dirname(node))  # a link in the cluster's directory may lead elsewhere
    paths = (os.path.realpath(os.path.join(node, path)) for path in all_directories(configs))
    elsewhere = [path for path in paths if not _is_below(path, cluster) and os.path.exists(os.path.join(path, META))]
    for path in elsewhere:
        owner = _read_note(os.path.join(path, OWNER_NOTE)) or last_directory
        if path in _directories_of(owner) and not os.path.samefile(owner, node):
            raise Failure(
                f"{path} belongs to the cluster in {os.path.dirname(owner)}, from which this one was copied: both "
                "would write to the same logs.",
                f"Copy that directory as well, and set the new path in {os.path.join(node, CONFIGS)}.",
            )
    for note in (os.path.join(node, PLACE_NOTE), *(os.path.join(path, OWNER_NOTE) for path in elsewhere)):
        if _read_note(note) != node:
            write_atomically(note, f"{node}\n")


def _read_note(path: str) -> str | None:
    try:
        with reading(path), open(path, encoding="utf-8", errors="surrogateescape") as file:
            return file.read().rstrip("\n") or None
    except FileNotFoundError:
        return None


def _directories_of(node: str) -> Sequence[str]:
    """Return the real paths of the log directories of the node in directory `node`; empty if that node is gone."""
    configs = os.path.join(node, CONFIGS)
    if not os.path.exists(configs):
        return ()
    return [os.path.realpath(os.path.join(node, path)) for path in all_directories(properties.load(configs))]


def format_new_directories(configs: Mapping[str, str], node: str, node_id: int) -> None:
    """Format the directories that were added to a node's configs since its last start.

    Raises Failure if a previous log directory is missing, since the "new" one may then be an unmounted disk.
    """
    paths = [os.path.join(node, path) for path in all_directories(configs)]
    unformatted = [path for path in paths if not os.path.exists(os.path.join(path, META))]
    if not unformatted or paths[0] in unformatted:
        return  # only the metadata log shows which directories the node had; without it the server reports the problem
    from kcli.server_files import metadata_image, new_id, storage

    formatted = [meta for path in paths if path not in unformatted and (meta := storage.read_meta(path)) is not None]
    if not metadata_image.registered_directories(paths[0], node_id) <= {meta.directory_id for meta in formatted}:
        raise Failure(
            f"{unformatted[0]} is not formatted, and a log directory that node {node_id} had is missing. Is its disk"
            " mounted?",
            "If its records are permanently lost: kcli storage format --ignore-formatted -t "
            f"{quoted(formatted[0].cluster_id or 'CLUSTER_ID')} -c {quoted(os.path.join(node, CONFIGS))}",
        )
    for path in unformatted:
        with writing(path):
            storage.write_meta(path, DirectoryMeta(formatted[0].cluster_id, node_id, new_id()), wall_clock_ms())
