"""The check for active fault injection rules of a local cluster, so that users do not debug their own faults."""

from collections.abc import Iterator

from kcli.doctor.model import WARNING, Fact, Finding, Snapshot


def faults(snapshot: Snapshot) -> Iterator[Finding]:
    """Report the active fault injection rules of a local cluster.

    The command that clears a rule is part of the advice text, because it selects the cluster by directory, not address.
    """
    for fault in snapshot.faults:
        facts: dict[str, Fact] = {"fault": fault.id, "rule": fault.description, "command": fault.clear_command}
        yield Finding("faults", WARNING, "Fault {fault} is active: {rule}.", facts, "To clear it: {command}")
