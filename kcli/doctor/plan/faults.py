"""The check for fault rules of a local cluster, so that nobody hunts a fault of their own making."""

from collections.abc import Iterator

from kcli.doctor.model import WARNING, Fact, Finding, Snapshot


def faults(snapshot: Snapshot) -> Iterator[Finding]:
    """The command is part of the advice, because it names the cluster by its folder and not by an address."""
    for fault in snapshot.faults:
        facts: dict[str, Fact] = {"fault": fault.id, "rule": fault.description, "command": fault.clear_command}
        yield Finding("faults", WARNING, "Fault {fault} is active: {rule}.", facts, "To clear it: {command}")
