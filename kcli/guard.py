"""The guard of this process, which is asked before a cluster is changed.

The clients ask it before they send a request that does more than read, and the journal before it writes an entry.
`kcli.command_line.protection` implements it. A program that uses kcli as a library has none.
"""

from typing import Any, Protocol

from kcli.errors import Setup


class ChangeRefused(Setup):
    """The cluster is read-only, or it is protected and the user has not agreed, or the command is a dry run."""


class Guard(Protocol):
    def approve_change(self, connection: Any, registry: Any) -> None:
        """See the function of this name."""


current: Guard | None = None


def approve_change(connection: Any = None, registry: Any = None) -> None:
    """Return if a cluster may be changed. This may ask the user, once in a command. Raises ChangeRefused.

    connection  the Connection to the cluster; None: that of the running command
    registry    the RegistryIdentity of a schema registry, if that is what would change
    """
    if current is not None:
        current.approve_change(connection, registry)
