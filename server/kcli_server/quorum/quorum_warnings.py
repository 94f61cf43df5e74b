"""QuorumWarnings: logs where the state of the quorum contradicts this node's configuration, in one line each.

No such contradiction stops a node, which follows the quorum where it can. So each is logged once, with advice, and
again only if it changed in between.

Source: KIP-595 (LeaderChangeMessage), KIP-853 (directory ids).
"""

import logging
from collections.abc import Collection

from kcli_protocol.ids import NodeId, uuid_text
from kcli_protocol.records import control
from kcli_server.raft.voters import ReplicaKey, Voter

logger = logging.getLogger(__name__)


class QuorumWarnings:
    def __init__(self, me: ReplicaKey) -> None:
        self._me = me
        self._last_messages: dict[str, str] = {}  # subject -> the last message about it
        # The last two replicas that fetched with this id, the latest last.
        self._seen: dict[NodeId, tuple[ReplicaKey, ...]] = {}

    def led(self, change: control.LeaderChange, configured: Collection[NodeId]) -> None:
        """Warn if a LeaderChange record's voters differ from `configured`, the voters of controller.quorum.voters."""
        actual = sorted(NodeId(voter.voter_id) for voter in change.voters)
        if actual == sorted(configured):
            self._last_messages.pop("voters", None)
            return
        self._log_once(
            "voters",
            f"controller.quorum.voters of node {self._me.id} lists {_listed(configured)}, but the quorum leader, node "
            f"{change.leader_id}, has {_listed(actual)}: make it the same on all nodes, and restart those that were "
            "wrong.",
        )

    def elected(self, electorate: Collection[NodeId], configured: Collection[NodeId]) -> None:
        """Warn if controller.quorum.voters differs from the voters that elected the metadata log's last leader.

        `electorate` is empty if those voters are unknown.
        """
        if electorate and sorted(electorate) != sorted(configured):
            logger.warning(
                "controller.quorum.voters of node %d lists %s, but %s elected the last leader of its metadata log: a "
                "leader now needs a majority of both sets, so start enough nodes of each.",
                self._me.id,
                _listed(configured),
                _listed(electorate),
            )

    def began(self, leader: NodeId, configured: Collection[NodeId]) -> None:
        """Warn if a BeginQuorumEpoch request comes from a leader that is not among the configured voters."""
        if leader not in configured and "voters" not in self._last_messages:
            self._log_once(
                "voters",
                f"controller.quorum.voters of node {self._me.id} lists {_listed(configured)}, but not the quorum "
                f"leader, node {leader}: make it the same on all nodes, and restart those that were wrong.",
            )

    def voters(self, registered: Voter | None) -> None:
        """Warn if the quorum's voter with this node's id, `registered`, has a different directory id than this node."""
        if registered is None or registered.key == self._me:
            self._last_messages.pop("directory", None)
            return
        voter = uuid_text(registered.key.directory_id)
        own = uuid_text(self._me.directory_id)
        self._log_once(
            "directory",
            f"The voter {self._me.id} of this quorum has the directory {voter}, but this node has {own}: it was "
            "reformatted, and is only an observer. Make it a voter with `kcli metadata-quorum remove-controller "
            f"--controller-id {self._me.id} --controller-directory-id {voter}` and then add-controller.",
        )

    def fetched(self, replica: ReplicaKey) -> None:
        """Note a replica's fetch, and warn if two directory ids alternate for one node id, which means two nodes."""
        latest = self._seen.get(replica.id, ())
        if latest and latest[-1] == replica:
            return
        if len(latest) > 1 and latest[0] == replica:
            two = " and ".join(sorted(uuid_text(replica.directory_id) for replica in latest))
            self._log_once(
                f"twins {replica.id}",
                f"Two nodes claim to be node {replica.id}, with the directories {two}; the first one is the voter. "
                "Stop one of them; if you need both, reformat it with a unique node.id.",
            )
        self._seen[replica.id] = (*latest[-1:], replica)

    def _log_once(self, subject: str, text: str) -> None:
        if self._last_messages.get(subject) != text:
            self._last_messages[subject] = text
            logger.error("%s", text)


def _listed(ids: Collection[int]) -> str:
    return ", ".join(map(str, sorted(ids)))
