"""The guard of a command line.

It refuses changes of a read-only cluster and those of a dry run, and asks before those of a protected cluster.
"""

import os
import sys
import threading
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

import click

from kcli import guard
from kcli.client.connection import Address, Connection
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.connection.registry_settings import RegistryIdentity
from kcli.command_line import prompts
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.command_line.jopt_simple import DRY_RUN, YES
from kcli.errors import Unreachable
from kcli.guard import ChangeRefused
from kcli.printing import print_message

if TYPE_CHECKING:
    from kcli.client.connection.marks import Mark

# The monitor runs kcli with the name of the protected context that its user has typed.
APPROVED = "KCLI_APPROVED_CONTEXT"
# The monitor runs kcli with the id of the cluster that its page shows.
PINNED = "KCLI_PINNED_CLUSTER_ID"


class CommandGuard:
    """The guard of one command line. Any thread may use it, and a forked process inherits its approvals.

    It also guards the commands that this one runs, such as those of `kcli doctor --fix`; only the typed --yes counts.
    """

    def __init__(self, call: click.Context) -> None:
        self._call = call
        self._connection: Connection | None = None
        self._lock = threading.RLock()
        self._pins: dict[tuple[Address, ...], ClusterPin] = {}
        self._marks: dict[object, Mark | None] = {}
        self._answers: dict[str | None, bool] = {}

    def use(self, connection: Connection) -> Connection:
        """Make this the cluster of the running command. Returns it with the pin that all its commands share."""
        pin = self._pins.setdefault(connection.bootstrap, ClusterPin(os.environ.get(PINNED) or None))
        self._connection = connection._replace(pin=pin)
        return self._connection

    @property
    def connection(self) -> Connection | None:
        return self._connection

    def approve_change(self, connection: Connection | None, registry: RegistryIdentity | None) -> None:
        self.approve(self.mark_of(connection, registry))

    def mark_of(self, connection: Connection | None, registry: RegistryIdentity | None = None) -> "Mark | None":
        """The mark of a cluster; for None, of that of the running command. Raises Failure: it cannot be identified."""
        connection = connection or self._connection
        if connection is None:
            return None
        key = (connection.context, connection.bootstrap, registry and registry.urls)
        with self._lock:
            if key not in self._marks:
                find_id = partial(self._cluster_id, connection, may_be_down=registry is not None)
                self._marks[key] = find_mark(connection.context, connection.bootstrap, find_id, registry)
            return self._marks[key]

    def approve(self, mark: "Mark | None") -> None:
        """Return if a cluster with this mark may be changed. Raises ChangeRefused."""
        if self._call.meta.get(DRY_RUN):
            raise ChangeRefused("This dry run cannot continue without changing the cluster", NOTHING_CHANGED)
        if mark is None:
            return
        refuse_read_only(mark)
        with self._lock:
            if mark.context not in self._answers:
                self._answers[mark.context] = self._is_approved(mark.context) or _ask_for_name(str(mark.context))
            if not self._answers[mark.context]:
                raise ChangeRefused(f"That is not the name of the context '{mark.context}'", NOTHING_CHANGED)

    def _is_approved(self, context: str | None) -> bool:
        return bool(self._call.meta.get(YES)) or os.environ.get(APPROVED) == context

    def _cluster_id(self, connection: Connection, *, may_be_down: bool) -> str | None:
        # Only users with a marked context need this.
        from kcli.client import admin as admin_client

        try:
            with (self._call.obj or admin_client.connect)(connection) as admin:
                cluster_id: str | None = admin.cluster_id()
                return cluster_id
        except Unreachable:
            if may_be_down:
                return None
            raise


@contextmanager
def guarding(call: click.Context) -> Iterator[None]:
    """Guard the command line that runs in this block."""
    former = guard.current
    guard.current = CommandGuard(call)
    try:
        yield
    finally:
        guard.current = former


def use_connection(connection: Connection) -> Connection:
    """Tell the guard which cluster the questions and journal entries of the running command are about."""
    return guard.current.use(connection) if isinstance(guard.current, CommandGuard) else connection


def current_connection() -> Connection | None:
    """The cluster of the running command."""
    return guard.current.connection if isinstance(guard.current, CommandGuard) else None


def current_mark() -> "Mark | None":
    """The mark of the running command's cluster."""
    return guard.current.mark_of(None) if isinstance(guard.current, CommandGuard) else None


def approve_cluster(cluster_id: str | None, addresses: Collection[Address] = ()) -> None:
    """As `guard.approve_change`, for a change that is no request: one by ssh, or of a local cluster's files."""
    if isinstance(guard.current, CommandGuard):
        guard.current.approve(find_mark(None, addresses, lambda: cluster_id))


def find_mark(
    context: str | None,
    addresses: Collection[Address],
    find_cluster_id: Callable[[], str | None],
    registry: RegistryIdentity | None = None,
) -> "Mark | None":
    """The mark that applies to a cluster now; the arguments are those of `marks.applicable_mark`."""
    # Commands that only read do not need this.
    from kcli.client.connection import marks

    context = context or os.environ.get(APPROVED)
    return marks.applicable_mark(marks.stored_marks(), context, addresses, find_cluster_id, registry)


def refuse_read_only(mark: "Mark | None") -> None:
    """Raise ChangeRefused, with the way to lift the mark, if it is read-only."""
    from kcli.client.connection.marks import READ_ONLY, VARIABLE
    from kcli.text import shell_commands

    if mark is None or mark.level != READ_ONLY:
        return
    if mark.context is None:
        raise ChangeRefused(f"{VARIABLE} makes every cluster read-only. To allow changes: unset {VARIABLE}")
    lift = shell_commands.line(("context", "set", mark.context, "--writable"))
    raise ChangeRefused(f"The cluster of context '{mark.context}' is read-only. To allow changes: {lift}")


def _ask_for_name(context: str) -> bool:
    """Whether the user types the name of the context. Raises ChangeRefused: there is no terminal."""
    protected = f"The cluster of context '{context}' is protected."
    if not prompts.can_prompt():
        raise ChangeRefused(f"{protected} To change it without a terminal, add --yes.")
    with prompts.on_terminal():
        print_message(protected)
        print_message("To change it, type the name of the context: ", nl=False)
    answer = sys.stdin.readline().strip()
    prompts.record_answer()
    return answer == context.strip()
