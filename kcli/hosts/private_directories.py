"""Keeps the files of a private directory private when `kcli hosts copy` sends them.

The directories on the hosts may exist and serve other programs, so their modes stay. The files lose permissions.
"""

import stat
import tarfile
from pathlib import Path

from kcli.errors import Failure
from kcli.text.shell_commands import quoted

_ENTRY_PERMISSIONS = {stat.S_IXGRP: stat.S_IRWXG, stat.S_IXOTH: stat.S_IRWXO}


class PrivateDirectories:
    """Filters the members of an archive.

    parent     the local directory to which the members' names are relative
    node_user  the user that runs the nodes, if that is not the SSH user
    """

    def __init__(self, parent: str, node_user: str | None) -> None:
        self._parent = parent
        self._node_user = node_user

    def restrict(self, member: tarfile.TarInfo) -> tarfile.TarInfo:
        """Remove the permissions that a member's directories deny. Raises Failure if the nodes may need them."""
        for directory in self._directories(member.name):
            mode = directory.stat().st_mode
            denied = sum(permissions for entry, permissions in _ENTRY_PERMISSIONS.items() if not mode & entry)
            if self._node_user and not member.isdir() and member.mode & denied & stat.S_IROTH:
                raise self._unclear_permissions(member.name, quoted(str(directory)))
            member.mode &= ~denied
        return member

    def _directories(self, name: str) -> list[Path]:
        """Return the copied directories that contain a member or the target of its link, the outermost first."""
        source = Path(self._parent, name.partition("/")[0])
        path = Path(self._parent, name)
        return [
            directory
            for top, file in ((source, path), (source.resolve(), path.resolve()))
            for directory in reversed(file.parents)
            if directory.is_relative_to(top)
        ]

    def _unclear_permissions(self, name: str, directory: str) -> Failure:
        return Failure(
            f"{name} is readable by all, but its directory is private, so {self._node_user} might be unable to read "
            "it on the hosts. Nothing was copied.",
            f"To let all users read it: chmod -R o+X {directory}. To keep it private: chmod -R o-r {directory}",
        )
