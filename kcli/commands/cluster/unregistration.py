"""What unregistering a broker would harm, and the prompt of `kcli cluster unregister`."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from kcli.brokers.plan.outages import late_voters
from kcli.changes.optional_reads import Unknown, if_available, may_hide_topics
from kcli.client.admin import Admin
from kcli.client.model import Topic
from kcli.command_line import confirmation, suggestions
from kcli.errors import few_of
from kcli.text.units import count_of

# The default of broker.session.timeout.ms, after which the controller fences a silent broker.
SESSION_TIMEOUT_MS = 9_000
MAX_NAMED = 20


class Risks(NamedTuple):
    """The warnings about a broker. `needs_consent` is false if it is stopped, and is not known to have replicas."""

    lines: Sequence[str]
    needs_consent: bool


def find_risks(admin: Admin, broker: int, at_controller: bool) -> Risks:
    """Read whether a broker runs or has replicas. Raises Failure if the cluster does not list its brokers."""
    if at_controller:
        return _risks_at_controller(admin, broker)
    live = {node.id for node in admin.describe_cluster().brokers}
    topics = if_available(admin, admin.describe_topics, is_preview=False)
    lines = [f"Broker {broker} is running."] if broker in live else []
    if not isinstance(topics, Unknown):
        lines += _replica_lines(broker, topics, live)
    needs_consent = bool(lines)
    if isinstance(topics, Unknown) or may_hide_topics(admin):
        lines.append(f"Broker {broker} may have replicas of topics that could not be read.")
    return Risks(lines, needs_consent)


def _risks_at_controller(admin: Admin, broker: int) -> Risks:
    """A controller lists neither brokers nor topics, but each running broker fetches its metadata log."""
    unknown_replicas = (
        f"A controller does not report the replicas of broker {broker}. To check them, use --bootstrap-server."
    )
    quorum = if_available(admin, admin.describe_quorum, is_preview=False)
    if isinstance(quorum, Unknown):
        return Risks([f"Broker {broker} may be running: {quorum.failure.message}", unknown_replicas], True)
    nodes = (*quorum.voters, *quorum.observers)
    silent = late_voters(quorum._replace(voters=nodes), SESSION_TIMEOUT_MS)
    # A broker with a new disk is listed twice.
    if [node.id for node in nodes].count(broker) > silent.count(broker):
        return Risks([f"Broker {broker} is running, or has only just stopped.", unknown_replicas], True)
    return Risks([unknown_replicas], False)


def _replica_lines(broker: int, topics: Sequence[Topic], live: Collection[int]) -> list[str]:
    hosted = {
        f"{topic.name}-{partition.id}": partition
        for topic in topics
        for partition in topic.partitions
        if broker in partition.replicas
    }
    if not hosted:
        return []
    lines = [f"Broker {broker} has {count_of(len(hosted), 'replica')}: {few_of(hosted)}."]
    if offline := [
        name
        for name, partition in hosted.items()
        if not any(other != broker and other in live for other in (*partition.isr, *(partition.elr or ())))
    ]:
        effect = f"{count_of(len(offline), 'partition')} would {'go' if broker in live else 'stay'} offline"
        lines.append(f"{effect}, because no other replica is in sync: {few_of(offline, most=MAX_NAMED)}.")
    return [*lines, f"To move its replicas first: {suggestions.suggest_command('reassign', 'drain', str(broker))}"]


def confirm(risks: Risks, broker: int) -> None:
    """Ask about any risk. Where kcli cannot ask, a known risk needs --yes. Raises Failure."""
    question = f"Unregister broker {broker}?"
    if risks.needs_consent:
        confirmation.require_confirmation(risks.lines, question, yes=False)
    elif risks.lines:
        confirmation.confirm(confirmation.Prompt(risks.lines, question, yes=False))
