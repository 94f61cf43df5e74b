"""The local clusters of this machine, whose directories can be anywhere.

Commands record the directories that they have worked on in a file. Unrecorded clusters, such as those of
`kcli.testing`, are found by their processes while they run.
"""

import os
from contextlib import suppress

from kcli.cluster import processes, servers
from kcli.cluster.atomic_files import reading, write_atomically, writing
from kcli.cluster.local_cluster import LocalCluster, default_path
from kcli.cluster.node_directory import CONFIGS, node_directory_of
from kcli.errors import Failure
from kcli.files.atomic_writes import lock_directory

NOTED_DIRECTORIES = "cluster-folders"


def note_cluster(cluster: LocalCluster) -> None:
    """Add a cluster's directory to the list of known clusters, and drop directories that no longer exist."""
    # A cluster in --dir must work without a state directory. If unrecorded, it is merely not listed while it is down.
    with suppress(Failure):
        if cluster.path == default_path() or cluster.path in _noted_directories():
            return
        with writing(servers.state_dir()):
            os.makedirs(servers.state_dir(), exist_ok=True)
            with lock_directory(servers.state_dir()):
                paths = [*filter(os.path.isdir, _noted_directories()), cluster.path]
                write_atomically(_notes_path(), "".join(f"{path}\n" for path in paths))


def cluster_directories() -> list[str]:
    """Return the directories that may hold a cluster, the default first.

    Raises Failure: the recorded list cannot be read.
    """
    by_real_path: dict[str, str] = {}
    for path in (default_path(), *_noted_directories(), *_directories_of_running_clusters()):
        by_real_path.setdefault(os.path.realpath(path), path)
    default, *others = by_real_path.values()
    return [default, *sorted(others)]


def _directories_of_running_clusters() -> list[str]:
    directories = (node_directory_of(os.path.join(path, CONFIGS)) for path in processes.working_directories())
    return [os.path.dirname(directory.path) for directory in directories if directory and directory.has_process_record]


def _noted_directories() -> list[str]:
    try:
        with reading(_notes_path()), open(_notes_path(), encoding="utf-8", errors="replace") as file:
            return [path for path in file.read().split("\n") if os.path.isabs(path) and "\0" not in path]
    except FileNotFoundError:
        return []


def _notes_path() -> str:
    return os.path.join(servers.state_dir(), NOTED_DIRECTORIES)
