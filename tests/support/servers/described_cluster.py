"""A cluster of processes, whose state tests read with kcli."""

import json

from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster


class DescribedCluster(Cluster):
    """A cluster, described by kcli."""

    def kcli(self, *args: str, via: int | None = None) -> str:
        """Run kcli, bootstrapping from one node if given, and return its output. Raises AssertionError if it fails."""
        bootstrap = self.bootstrap if via is None else self.nodes[via].bootstrap
        tool, *rest = args
        result = kcli(tool, "--bootstrap-server", bootstrap, *rest)
        assert result.returncode == 0, f"{args}: {result.stderr.decode()}"
        return result.stdout.decode()

    def leader(self, via: int) -> int:
        status = json.loads(self.kcli("metadata-quorum", "describe", "--status", "--output", "json", via=via))
        return int(status["leaderId"])

    def leaders(self, topic: str, via: int) -> list[int]:
        """Return the leader of each partition according to one node; -1 if there is none."""
        rows = self.kcli("topics", "--describe", "--topic", topic, via=via).splitlines()[1:]
        leaders = [row.split("Leader: ")[1].split("\t")[0] for row in rows]
        return [-1 if leader == "none" else int(leader) for leader in leaders]
