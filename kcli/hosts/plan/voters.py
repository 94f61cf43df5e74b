"""The voters of the controller quorum: the initial voters of a new cluster, and changes in a running cluster.

With `quorum: dynamic` the metadata log contains the list of voters, so that they can change; otherwise every node's
configs list them, and they stay the same. Source: KIP-853.
"""

import base64
import hashlib
from collections.abc import Mapping
from itertools import count

from kcli.client.model.nodes import Quorum
from kcli.cluster import node_configs
from kcli.hosts.model import Host, HostsCluster, HostState, VoterChanges

KRAFT_VERSION, DYNAMIC = "kraft.version", 1
MAX_LAG_MS = 5_000  # a voter that has lacked committed records for longer does not count for a majority


def first_voters(cluster: HostsCluster, states: Mapping[str, HostState]) -> dict[int, str]:
    """Return the directory id of each initial KRaft voter by node id; empty if the quorum is static or has run before.

    The ids are the same in every call, so that hosts which are formatted at different times agree.
    """
    if not cluster.dynamic or any(
        directory.metadata for state in states.values() for directory in state.directories.values()
    ):
        return {}
    addresses = _controller_addresses(cluster)
    return {node: _directory_id(f"{cluster.id} {addresses} {node}") for node in addresses}


def _directory_id(seed: str) -> str:
    """An id like those of `kcli.server_files.new_id`, from a seed."""
    for attempt in count():
        raw = bytearray(hashlib.sha256(f"{seed} {attempt}".encode()).digest()[:16])
        raw[6] = raw[6] & 0x0F | 0x40
        raw[8] = raw[8] & 0x3F | 0x80
        text = base64.urlsafe_b64encode(raw).rstrip(b"=").decode()
        if not text.startswith("-"):
            return text
    raise AssertionError


def _controller_addresses(cluster: HostsCluster) -> dict[int, str]:
    """The address of each controller as host:port, by its node id."""
    nodes = [host.members[0].node for host in cluster.voters]
    return {node.id: node_configs.bootstrap_servers([node._replace(port=node.controller_port)]) for node in nodes}


def initial_controllers(cluster: HostsCluster, voters: Mapping[int, str]) -> str:
    """The value of `storage format --initial-controllers`."""
    return ",".join(f"{node}@{address}:{voters[node]}" for node, address in _controller_addresses(cluster).items())


def plan_voter_changes(cluster: HostsCluster, quorum: Quorum | None) -> VoterChanges:
    """Return the KRaft voters to add, remove or replace so that the quorum matches the inventory.

    `quorum` is None if no node could describe it, for example because no node is running yet.
    """
    if quorum is None or not cluster.dynamic:
        return VoterChanges()
    described = {host.members[0].node.id for host in cluster.voters}
    current = {voter.id for voter in quorum.voters}
    replaced = {node for node in described & current if _has_new_disk(quorum, node)}
    return VoterChanges(tuple(sorted(described - current)), tuple(sorted(current - described)), tuple(sorted(replaced)))


def _has_new_disk(quorum: Quorum, node: int) -> bool:
    """Return whether a KRaft voter's disk was replaced.

    The node then fetches as an observer with a new directory id, while the voter set still has its old directory id.
    """
    (voter,) = (voter for voter in quorum.voters if voter.id == node)
    return any(
        observer.id == node
        and observer.directory_id != voter.directory_id
        and observer.last_fetch_timestamp_ms > voter.last_fetch_timestamp_ms  # the old disk is remembered for minutes
        for observer in quorum.observers
    )


def has_old_address(quorum: Quorum, node: int, address: tuple[str, int]) -> bool:
    """Whether the quorum lists a voter at another host or port than `address`, and the voter has yet to correct that.

    A follower reports its address after a fetch timeout. The leader does not, and neither does a node with a new disk.
    """
    listed = {(host.lower(), port) for voter in quorum.nodes if voter.id == node for _, host, port in voter.listeners}
    is_follower = node != quorum.leader and any(voter.id == node for voter in quorum.voters)
    is_listed = (address[0].lower(), address[1]) in listed  # Apache Kafka ignores the case of host names, too
    return is_follower and bool(listed) and not is_listed and not _has_new_disk(quorum, node)


def has_majority_without(quorum: Quorum, host: Host) -> bool:
    """Whether a majority of the voters is in sync without this host."""
    in_sync, own = voters_in_sync(quorum), {member.node.id for member in host.members}
    return own.isdisjoint(voter.id for voter in quorum.voters) or len(in_sync - own) * 2 > len(quorum.voters)


def voters_in_sync(quorum: Quorum) -> set[int]:
    """The voters that have the committed records."""
    newest = max(voter.last_caught_up_timestamp_ms for voter in quorum.voters)
    return {voter.id for voter in quorum.voters if voter.last_caught_up_timestamp_ms >= newest - MAX_LAG_MS}
