"""The controllers' quorum in the format of kafka-metadata-quorum.sh, and as data for --output json."""

from collections.abc import Iterable, Sequence

from kcli.client.model import ZERO_ID
from kcli.client.model.nodes import Quorum, QuorumReplica

LABEL_WIDTH = 24
HEADINGS = (
    "NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status",
)  # fmt: skip
LEADER, FOLLOWER, OBSERVER = "Leader", "Follower", "Observer"


def status(quorum: Quorum, cluster_id: str | None, lag: int, lag_ms: int) -> str:
    lines = [
        ("ClusterId", cluster_id or ""),
        ("LeaderId", quorum.leader),
        ("LeaderEpoch", quorum.leader_epoch),
        ("HighWatermark", quorum.high_watermark),
        ("MaxFollowerLag", lag),
        ("MaxFollowerLagTimeMs", lag_ms),
        ("CurrentVoters", _members(quorum, quorum.voters)),
        ("CurrentObservers", _members(quorum, quorum.observers)),
    ]
    return "".join(f"{f'{label}:':<{LABEL_WIDTH}}{value}\n" for label, value in lines)


def status_data(quorum: Quorum, cluster_id: str | None, lag: int, lag_ms: int) -> object:
    return {
        "clusterId": cluster_id,
        "leaderId": quorum.leader,
        "leaderEpoch": quorum.leader_epoch,
        "highWatermark": quorum.high_watermark,
        "maxFollowerLag": lag,
        "maxFollowerLagTimeMs": lag_ms,
        "currentVoters": [_member_data(quorum, replica) for replica in quorum.voters],
        "currentObservers": [_member_data(quorum, replica) for replica in quorum.observers],
    }


def replication(quorum: Quorum, leader: QuorumReplica, ages: Sequence[tuple[int, int]] | None) -> str:
    """Format the replication table of the quorum; every cell is followed by a tab.

    ages  for each of `members`, the ms since its last fetch and since it was last caught up; -1 if unknown
    """
    rows = [HEADINGS]
    for index, (replica, kind) in enumerate(members(quorum)):
        times: tuple[str, ...]
        if ages is None:
            times = (str(replica.last_fetch_timestamp_ms), str(replica.last_caught_up_timestamp_ms))
        else:
            times = tuple("-1" if age == -1 else f"{age} ms ago" for age in ages[index])
        lag = leader.log_end_offset - replica.log_end_offset
        rows.append(
            (str(replica.id), replica.directory_id, str(replica.log_end_offset), str(lag), times[0], times[1], kind)
        )
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "".join(
        "".join(f"{cell:<{width}}\t" for cell, width in zip(row, widths, strict=True)) + "\n" for row in rows
    )


def replication_data(quorum: Quorum, leader: QuorumReplica) -> object:
    return {
        "replicas": [
            {
                "nodeId": replica.id,
                "directoryId": _directory(replica),
                "logEndOffset": replica.log_end_offset,
                "lag": leader.log_end_offset - replica.log_end_offset,
                "lastFetchTimestampMs": replica.last_fetch_timestamp_ms,
                "lastCaughtUpTimestampMs": replica.last_caught_up_timestamp_ms,
                "status": kind,
            }
            for replica, kind in members(quorum)
        ]
    }


def added(
    node: int, directory_id: str, listeners: Iterable[tuple[str, str, int]], *, dry_run: bool
) -> tuple[str, object]:
    """Return the text and JSON output of add-controller. Each listener is (name, host, port)."""
    addresses = endpoints(listeners)
    action = "DRY RUN of adding" if dry_run else "Added"
    text = f"{action} controller {node} with directory id {directory_id} and endpoints: {', '.join(addresses)}\n"
    return text, {"controllerId": node, "directoryId": directory_id, "endpoints": addresses, "dryRun": dry_run}


def removed(node: int, directory_id: str, *, dry_run: bool, unregistered: bool) -> tuple[str, object]:
    """The result of remove-controller, as text and data."""
    action = "DRY RUN of removing" if dry_run else "Removed"
    text = f"{action} KRaft controller {node} with directory id {directory_id}\n"
    if unregistered:
        text += f"{'DRY RUN of unregistering' if dry_run else 'Unregistered'} KRaft controller {node}\n"
    return text, {"controllerId": node, "directoryId": directory_id, "dryRun": dry_run, "unregistered": unregistered}


def not_unregistered(step: str, node: int, reason: str) -> str:
    """Kafka's message if a step of remove-controller --unregister fails."""
    command = f"kafka-cluster.sh unregister-controller --id {node}"
    return f"Failed to {step} {node}: {reason}. To unregister the controller from the cluster, run `{command}`."


def members(quorum: Quorum) -> list[tuple[QuorumReplica, str]]:
    """Return (replica, role) for each member of the KRaft quorum: leader, then followers, then observers."""
    voters = sorted(quorum.voters, key=lambda replica: replica.id != quorum.leader)
    kinds = [(replica, LEADER if replica.id == quorum.leader else FOLLOWER) for replica in voters]
    return kinds + [(replica, OBSERVER) for replica in quorum.observers]


def endpoints(listeners: Iterable[tuple[str, str, int]]) -> list[str]:
    return [f"{name}://{f'[{host}]' if ':' in host else host}:{port}" for name, host, port in listeners]


def _members(quorum: Quorum, replicas: Sequence[QuorumReplica]) -> str:
    return f"[{', '.join(_member(quorum, member) for member in replicas)}]"


def _member(quorum: Quorum, replica: QuorumReplica) -> str:
    fields = [f'"id": {replica.id}']
    if replica.directory_id != ZERO_ID:  # a static quorum has no directory ids
        fields.append(f'"directoryId": "{replica.directory_id}"')
    addresses = _addresses(quorum, replica)
    if addresses:
        quoted = ", ".join(f'"{place}"' for place in addresses)
        fields.append(f'"endpoints": [{quoted}]')
    return f"{{{', '.join(fields)}}}"


def _member_data(quorum: Quorum, replica: QuorumReplica) -> object:
    return {"id": replica.id, "directoryId": _directory(replica), "endpoints": _addresses(quorum, replica)}


def _addresses(quorum: Quorum, replica: QuorumReplica) -> list[str]:
    return next((endpoints(node.listeners) for node in quorum.nodes if node.id == replica.id), [])


def _directory(replica: QuorumReplica) -> str | None:
    return None if replica.directory_id == ZERO_ID else replica.directory_id
