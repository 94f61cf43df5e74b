"""Let a local cluster offer its clients only the API versions of an earlier release of Apache Kafka."""

import os
from contextlib import suppress

from kcli.cluster.atomic_files import reading, write_atomically, writing
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.nodes import dir_option
from kcli.errors import Failure
from kcli_server.model.cluster_directory import API_VERSIONS_RELEASE


def parse_release(typed: object) -> str | None:
    """Return the release for a version such as 2.8 or 2.8.1; None for the current release. Raises Failure."""
    # Most clusters offer all versions, and do not need this.
    from kcli_server.interception.releases import CURRENT, RELEASES

    parts = str(typed).strip().removeprefix("v").split(".")
    release = ".".join(parts[:2])
    if release not in RELEASES or not all(part.isdigit() for part in parts):
        raise Failure(f"Unknown Apache Kafka release '{typed}'.", f"Choose one of: {', '.join(RELEASES)}.")
    return None if release == CURRENT else release


def offered_release(cluster: LocalCluster) -> str | None:
    """Return the earlier Kafka release whose API versions the cluster offers. Raises Failure.

    Returns None if the cluster offers all API versions.
    """
    path = os.path.join(cluster.path, API_VERSIONS_RELEASE)
    with suppress(FileNotFoundError), reading(path), open(path, encoding="utf-8", errors="replace") as file:
        return file.read().strip() or None
    return None


def offer_release(cluster: LocalCluster, release: str | None) -> None:
    """Store the Kafka release whose API versions the cluster offers from its next start on (None: all versions).

    Raises Failure if this changes the release while a node is running.
    """
    if release == offered_release(cluster):
        return
    if running := next((directory for directory in cluster.directories() if directory.is_alive), None):
        raise Failure(
            f"Node {running.node} is {running.state().status}, but API versions can only be changed while the cluster "
            "is down.",
            f"First: kcli cluster down{dir_option(cluster)}",
        )
    path = os.path.join(cluster.path, API_VERSIONS_RELEASE)
    if release is None:
        with writing(path):
            os.remove(path)
    else:
        write_atomically(path, f"{release}\n")


def status_line(cluster: LocalCluster) -> str:
    """Return a status line if the cluster offers only an earlier release's API versions; otherwise an empty string."""
    release = offered_release(cluster)
    return f"Clients get only the API versions of Apache Kafka {release}.\n" if release else ""
