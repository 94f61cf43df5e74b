"""Remembers the cluster's `directory` at the last start of nodes on this host; the inventory may have changed since.

The path is recorded outside that directory, in the state directory of the ssh user.
"""

import contextlib
import os

from kcli.hosts.ssh.remote.files import read_text


def _path(cluster_id: str) -> str:
    return os.path.join(os.path.expanduser("~"), ".local/state/kcli-kafka/hosts", cluster_id)


def former_home(cluster_id: str) -> str | None:
    """Return the installation directory from which this host last started the cluster's nodes.

    Return None if this host never started them.
    """
    return read_text(_path(cluster_id))


def note_home(cluster_id: str, home: str) -> None:
    path = _path(cluster_id)
    # Without a home directory, or on a full disk, nodes still start; only this safeguard is missing.
    with contextlib.suppress(OSError):
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(home)


def forget_home(cluster_id: str) -> None:
    with contextlib.suppress(OSError):
        os.remove(_path(cluster_id))
