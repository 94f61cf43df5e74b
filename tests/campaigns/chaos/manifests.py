"""`kcli manifest apply` and `undo` are killed at random moments, and repeated.

Usage: python -m tests.campaigns.chaos.manifests

Each round applies a random manifest with --prune, and in every other round undoes it. Afterwards the cluster has to
equal the manifest, or be as before; no throttle is left; and the journal has one entry for the whole run.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from random import Random

from tests.campaigns.chaos.moving import admin_of
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import OPEN_WITH_ACLS
from tests.support.workloads.clients import produce

TOPICS, USERS, MAX_KILLS, SECONDS = 12, 6, 6, 600
PACE = ("--yes", "--throttle", "1MB", "--batch-size", "4", "--interval", "50")


def random_manifest(rng: Random) -> dict:
    """Generate a random manifest. Partition counts and passwords are fixed, since changing them cannot be undone."""
    users = [f"user-{number}" for number in range(USERS)]
    sentences = [f"{start} t{number}*" for start in ("read", "write", "deny delete") for number in range(TOPICS)]
    return {
        "manages": {"topics": ["t*"], "users": ["user-*"], "groups": ["*"]},
        "topics": {
            f"t{number}": {"partitions": 2, "replicas": rng.randint(1, 3), "segment.ms": rng.choice(["1h", "2h", None])}
            for number in rng.sample(range(TOPICS), TOPICS * 2 // 3)
        },
        "acls": {user: rng.sample(sentences, 5) for user in rng.sample(users, USERS // 2)},
        "quotas": {user: {"producer": rng.randint(1, 3) * 10**6} for user in rng.sample(users, USERS // 2)},
        "groups": {f"g{rng.randrange(3)}": {"consumer.session.timeout.ms": f"{rng.randint(45, 60)}s"}},
        "users": {user: {"scram-sha-512": "${PASSWORD}"} for user in users},
    }


class Campaign:
    def __init__(self, cluster: Cluster, directory: Path, seed: int) -> None:
        self.cluster, self.directory, self.rng = cluster, directory, Random(seed)
        self.bootstrap = ",".join(node.bootstrap for node in cluster.brokers)
        self.environment = os.environ | {
            "XDG_STATE_HOME": str(directory),
            "XDG_CONFIG_HOME": str(directory),
            "KCLI_BOOTSTRAP_SERVER": self.bootstrap,
            "PASSWORD": "sesame",
        }
        self.kills = 0

    def start(self, *words: str) -> subprocess.Popen:
        command = [sys.executable, "-m", "kcli", *words]
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return subprocess.Popen(command, cwd=self.directory, env=self.environment, text=True, **streams)

    def kcli(self, *words: str) -> str:
        process = self.start(*words)
        output, error = process.communicate(timeout=SECONDS)
        assert process.returncode == 0, f"{' '.join(words)}: exit {process.returncode}\n{output}{error}"
        return output

    def history(self) -> list[dict]:
        return json.loads(self.kcli("manifest", "history", "--output", "json"))["changes"]

    def run_with_kills(self, *words: str) -> None:
        """Kill a kcli command several times, then let it finish, and check that it left nothing behind.

        Kills are timed by the command's progress output, so that they hit the same steps on a slow machine.
        """
        entries = len(self.history())
        for _ in range(self.rng.randint(1, MAX_KILLS)):
            with self.start(*words) as process:
                progress = "".join(process.stderr.readline() for _ in range(self.rng.randint(1, 4)))
                try:
                    assert process.wait(self.rng.uniform(0, 0.05)) == 0, progress + process.stderr.read()
                except subprocess.TimeoutExpired:
                    process.kill()
                    self.kills += 1
        self.kcli(*words)
        assert [entry["outcome"] for entry in self.history()[entries:]] == ["done"]
        with admin_of(self.cluster) as admin:
            assert not admin.list_partition_reassignments()
        cleared = json.loads(self.kcli("reassign", "unthrottle", "--output", "json"))
        assert (cleared["brokers"], cleared["topics"]) == ([], []), f"throttles were left: {cleared}"

    def round(self, *, undo: bool) -> None:
        manifest, before = random_manifest(self.rng), self.kcli("manifest", "export")
        (self.directory / "kafka.json").write_text(json.dumps(manifest))
        self.run_with_kills("manifest", "apply", "kafka.json", "--prune", *PACE)
        self.kcli("manifest", "diff", "kafka.json")
        produce(self.bootstrap, next(iter(manifest["topics"])), [b"x" * 10_000] * 50)
        if undo:
            self.run_with_kills("manifest", "undo", "--prune", *PACE)
            assert self.kcli("manifest", "export") == before


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.chaos.manifests", description=__doc__)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    with (
        tempfile.TemporaryDirectory(prefix="kcli-manifests-") as directory,
        Cluster(Path(directory), properties=OPEN_WITH_ACLS) as cluster,
    ):
        campaign = Campaign(cluster, Path(directory), args.seed)
        for number in range(1, args.rounds + 1):
            campaign.round(undo=number % 2 == 0)
            sys.stdout.write(f"Round {number} is right, after {campaign.kills} kills so far.\n")
            sys.stdout.flush()
    return 0


if __name__ == "__main__":
    sys.exit(main())
