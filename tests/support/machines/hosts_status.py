"""The cluster on three hosts, and what `kcli hosts status` says about it."""

import json

from tests.support import ROOT
from tests.support.machines.hosts import Host
from tests.support.project.schemas import validate

SCHEMA = json.loads((ROOT / "schemas/output/hosts.schema.json").read_text())
NAMES = ["h1", "h2", "h3"]
BROKERS = "h1:9092,h2:9092,h3:9092"


def status(admin: Host, field: str) -> dict[str, object]:
    """Return one field of `kcli hosts status`, by host name."""
    output = json.loads(admin.run("kcli hosts status --output json").stdout)
    validate(output, SCHEMA)
    return {host["name"]: host[field] for host in output["hosts"]}


def states(admin: Host) -> dict[str, object]:
    return status(admin, "state")
