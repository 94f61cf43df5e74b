"""The check for active fault injection rules of a local cluster, so that users do not debug their own faults."""

from collections.abc import Iterator

from kcli.doctor.model import WARNING, Fact, Finding, Snapshot


def faults(snapshot: Snapshot) -> Iterator[Finding]:
    """Report active fault rules.

    The clear command is advice text, as it selects the cluster by directory, not address.
    """
    for fault in snapshot.faults:
        facts: dict[str, Fact] = {"fault": fault.id, "rule": fault.description, "command": fault.clear_command}
        yield Finding("faults", WARNING, "Fault {fault} is active: {rule}.", facts, "To clear it: {command}")
