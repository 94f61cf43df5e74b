"""The guard of this process, which must approve every change to a cluster.

Clients call the guard before they send a request that is not read-only, and the journal calls it before it writes an
entry. `kcli.command_line.protection` implements it. A program that uses kcli as a library has no guard.
"""

from typing import Any, Protocol

from kcli.errors import ConfigurationError


class ChangeNotAllowed(ConfigurationError):
    """The cluster is read-only, or it is protected and the user has not agreed, or the command is a dry run."""


class Guard(Protocol):
    def approve_change(self, connection: Any, registry: Any) -> None:
        """Approve a change or raise ChangeNotAllowed; see the module-level `approve_change`."""


current: Guard | None = None


def approve_change(connection: Any = None, registry: Any = None) -> None:
    """Get approval to change a cluster. This may prompt the user, once per command. Raises ChangeNotAllowed.

    connection  the Connection to the cluster; None for the running command's cluster
    registry    the RegistryIdentity of a schema registry, if that is what would change
    """
    if current is not None:
        current.approve_change(connection, registry)
