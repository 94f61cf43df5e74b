"""Change the controllers of a running cluster."""

from collections.abc import Sequence

from kcli.client import admin as admin_client
from kcli.client.model.nodes import LocalNode
from kcli.cluster import cluster_health, node_configs
from kcli.errors import Failure
from kcli.hosts.cluster_client import connection
from kcli.hosts.model import HostsCluster, VoterChanges
from kcli.hosts.plan import voters
from kcli.polling import Polling
from kcli.waits import Wait

DISCOVERY_S = 30.0  # how long controllers may take to find one another
POLL_S = 0.1


def enable_voter_changes(cluster: HostsCluster) -> None:
    """Upgrade kraft.version to 1 (dynamic quorum), so that controllers can be added and removed.

    Raises Failure if a controller is offline (all controllers must take part in this upgrade) or too old.
    """
    polling = Polling(DISCOVERY_S, POLL_S)
    with admin_client.connect(connection(cluster)) as admin:
        levels = {feature.name: feature.level for feature in admin.describe_features().features}
        while levels.get(voters.KRAFT_VERSION, 0) < voters.DYNAMIC:
            errors = admin.update_features({voters.KRAFT_VERSION: voters.DYNAMIC}, "upgrade")
            rejected = next(filter(None, errors.values()), None)
            if rejected is None:
                return
            quorum = admin.describe_quorum()
            if offline := sorted({voter.id for voter in quorum.voters} - voters.voters_in_sync(quorum)):
                raise Failure(
                    f"Controller {offline[0]} is offline, but all controllers must be running the first time that a "
                    "cluster changes them.",
                    "Start it or, if its host is permanently lost, give another machine its name (see "
                    "docs/guides/hosts.md, 'Replace a failed host'). Then:",
                    command=("hosts", "up"),
                )
            # A new active controller may not know yet what the others support.
            if not polling.pause():
                raise Failure(
                    f"The controllers of cluster {cluster.id} cannot be changed: {rejected.message}",
                    "That requires kcli's server, or Apache Kafka 4.1 or later.",
                )


def wait_for_address(nodes: Sequence[LocalNode], voter: int, address: tuple[str, int], timeout_s: int) -> None:
    """Wait until the quorum knows a restarted voter's address. Until then, no candidate can ask it for its vote.

    Raises Failure on timeout.
    """

    def is_known() -> bool:
        quorum = cluster_health.describe_quorum(nodes)
        return quorum is not None and not voters.has_old_address(quorum, voter, address)

    with Wait(f"the controllers to learn the address of node {voter}"):
        if not Polling(timeout_s, POLL_S).until(is_known):
            raise Failure(
                f"The controllers have not learned the new address of node {voter} after {timeout_s} s.",
                "No further nodes were restarted. Check its log, or increase --timeout.",
            )


def change_voters(cluster: HostsCluster, nodes: Sequence[LocalNode]) -> bool:
    """Add new controllers to the KRaft voters, then remove the departing voters. Return whether anything changed.

    nodes  the cluster's reachable nodes
    Raises Failure: a new controller has not discovered the quorum.
    """
    quorum = cluster_health.describe_quorum(nodes)
    polling = Polling(DISCOVERY_S, POLL_S)
    changes = voters.plan_voter_changes(cluster, quorum)
    if quorum is None or changes == VoterChanges():
        return False
    with Wait("the controllers to discover the new nodes"):
        while quorum is None or not {replica.id for replica in quorum.observers}.issuperset(changes.joining):
            if not polling.pause():
                raise Failure(
                    f"The controllers did not discover node {changes.joining[0]} within {DISCOVERY_S:.0f} s.",
                    "Check its log, then retry:",
                    command=("hosts", "up"),
                )
            quorum = cluster_health.describe_quorum(nodes)
    new_disks = {replica.id: replica.directory_id for replica in quorum.observers}
    old_disks = {replica.id: replica.directory_id for replica in quorum.voters}
    by_id = {node.id: node for node in cluster.nodes}
    with admin_client.connect(connection(cluster)) as admin:
        for node in changes.replaced:  # two voters cannot have the same id
            admin.remove_raft_voter(node, old_disks[node])
        for node in (*changes.replaced, *changes.joining):
            endpoint = (node_configs.CONTROLLER.upper(), by_id[node].host, by_id[node].controller_port or 0)
            admin.add_raft_voter(node, new_disks[node], [endpoint])
        for node in changes.leaving:
            admin.remove_raft_voter(node, old_disks[node])
    return True
