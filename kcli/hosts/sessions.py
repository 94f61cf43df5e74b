"""ssh sessions on the hosts of a cluster."""

import contextlib
import getpass
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

from kcli.clock import wall_clock_ms
from kcli.command_line import options, protection
from kcli.errors import Failure
from kcli.hosts.cluster_client import connection
from kcli.hosts.model import Host, HostsCluster, HostState
from kcli.hosts.plan.changes import relevant_files
from kcli.hosts.plan.checks import parse_host_state
from kcli.hosts.plan.data_directories import FORMATTED
from kcli.hosts.ssh import parallel
from kcli.hosts.ssh.session import Session


class Sessions:
    """A session on each host, opened when it is first needed."""

    def __init__(self, cluster: HostsCluster) -> None:
        self.cluster = cluster
        self._by_host: dict[str, Session] = {}

    def on(self, host: Host) -> Session:
        """The session on a host, opened at first use. Raises Failure if there is no ssh on this machine."""
        if host.name not in self._by_host:
            self._by_host[host.name] = Session(host.ssh, partial(approve_change, self.cluster))
        return self._by_host[host.name]

    def each(self, hosts: Sequence[Host], work: Callable[[Host], Any], activity: str) -> dict[str, Any]:
        """Run `work` on hosts in parallel, and return each result or Failure by name.

        The progress line shows `activity`.
        """
        by_name = {host.name: host for host in hosts}
        return parallel.on_each_host([*by_name], lambda name: work(by_name[name]), activity)

    def state(self, host: Host) -> HostState:
        """Query a host's state. Raises Failure if the host does not respond."""
        cluster = self.cluster
        sent_ms = wall_clock_ms()
        response = self.on(host).request(
            "describe",
            home=cluster.directory,
            cluster=cluster.id,
            files=relevant_files(cluster, host),
            directories=host.directories,
            formatted=FORMATTED,
            names=[peer.address for peer in cluster.hosts if peer is not host],
            user=cluster.user,
        )
        return parse_host_state(response, sent_ms, wall_clock_ms())

    def states(self, hosts: Sequence[Host]) -> tuple[dict[str, HostState], dict[str, Failure]]:
        """Return the state of each host that responds, and the failure of each host that does not."""
        return parallel.split_failures(self.each(hosts, self.state, "Querying"))

    def lock_cluster(self) -> None:
        """Lock the cluster against other operators while these sessions last. Raises Failure if it is already locked.

        The controllers' hosts are locked in order, so that one of two competing operators gets all locks.
        """
        approve_change(self.cluster)
        voters = self.cluster.voters
        operator = f"{getpass.getuser()}@{socket.gethostname()}: {options.command_path()}"
        began = time.strftime("%H:%M:%S")
        responding, _ = parallel.split_failures(
            self.each(voters, lambda host: self.on(host).request("ping"), "Querying")
        )
        for host in voters:
            if host.name not in responding:
                continue
            response = self.on(host).request("lock", home=self.cluster.directory, operator=f"{operator}, since {began}")
            if response["taken_by"] is not None:
                raise Failure(
                    f"Someone else is changing this cluster: {response['taken_by']}",
                    f"Wait until they have finished. If their machine is gone, release the lock on {host.name}: kill "
                    f"{response['pid']}",
                )

    def close(self) -> None:
        for session in self._by_host.values():
            session.close()


def approve_change(cluster: HostsCluster) -> None:
    """Get approval to change the hosts of this cluster. Raises ChangeNotAllowed."""
    protection.approve_cluster(cluster.id, connection(cluster).bootstrap)


@contextlib.contextmanager
def connect(cluster: HostsCluster) -> Iterator[Sessions]:
    """Sessions that are closed at the end of the block."""
    sessions = Sessions(cluster)
    try:
        yield sessions
    finally:
        sessions.close()
