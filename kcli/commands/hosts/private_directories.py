"""Keeps the files of a private directory private when `kcli hosts copy` sends them.

The directories on the hosts may exist and serve other programs, so their modes stay. The files lose permissions.
"""

import os
import stat
import tarfile

from kcli.errors import Failure
from kcli.text.shell_commands import quoted

_ENTRY_PERMISSIONS = {stat.S_IXGRP: stat.S_IRWXG, stat.S_IXOTH: stat.S_IRWXO}


class PrivateDirectories:
    """Filters the members of an archive, in which each directory comes before its contents.

    parent     the local directory to which the members' names are relative
    node_user  the user that runs the nodes, if that is not the SSH user
    """

    def __init__(self, parent: str, node_user: str | None) -> None:
        self._parent = parent
        self._node_user = node_user
        self._denied: dict[str, int] = {}  # by directory: the permissions of those who cannot enter it

    def restrict(self, member: tarfile.TarInfo) -> tarfile.TarInfo:
        """Remove the permissions that a member's directories deny. Raises Failure if the nodes may need them."""
        denied = self._denied.get(os.path.dirname(member.name), 0)
        if member.isdir():
            own = sum(permissions for entry, permissions in _ENTRY_PERMISSIONS.items() if not member.mode & entry)
            self._denied[member.name] = denied | own
        elif self._node_user and member.mode & denied & stat.S_IROTH:
            raise self._unclear_permissions(member.name)
        member.mode &= ~denied
        return member

    def _unclear_permissions(self, name: str) -> Failure:
        private = (path for path, denied in self._denied.items() if denied & stat.S_IROTH)
        outermost = next(path for path in private if name.startswith(f"{path}/"))
        directory = quoted(os.path.join(self._parent, outermost))
        return Failure(
            f"{name} is readable by all, but its directory is private, so {self._node_user} might be unable to read "
            "it on the hosts. Nothing was copied.",
            f"To let all users read it: chmod -R o+X {directory}. To keep it private: chmod -R o-r {directory}",
        )
