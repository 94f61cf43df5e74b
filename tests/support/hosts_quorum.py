"""Reads the controllers of a cluster from one of the hosts."""

import json

from tests.support.hosts import Host


def voters(admin: Host, at: str) -> set[int]:
    """The ids of the controllers; empty if the cluster does not answer at the moment."""
    result = admin.run(f"kcli metadata-quorum --bootstrap-server {at} describe --status --output json")
    return set() if result.returncode else {voter["id"] for voter in json.loads(result.stdout)["currentVoters"]}
