"""Reads a cluster's controller quorum from one of the simulated hosts."""

import json

from tests.support.machines.hosts import Host


def voters(admin: Host, at: str) -> set[int]:
    """Return the IDs of the current voters, or an empty set if the cluster does not respond."""
    result = admin.run(f"kcli metadata-quorum --bootstrap-server {at} describe --status --output json")
    return set() if result.returncode else {voter["id"] for voter in json.loads(result.stdout)["currentVoters"]}
