"""The effects of stopping nodes as text, and as data for --output json."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator

from kcli.brokers.plan.outages import LOSES_RECORDS, OFFLINE, REJECTS_WRITES, AffectedPartition, Outage
from kcli.errors import few_of
from kcli.text.tables import table_lines, wrapped_text
from kcli.text.units import count_of

HEADINGS = ("TOPIC", "PARTITIONS", "EFFECT", "WHY")
MAX_ROWS = 20
EFFECT_PHRASES = {
    LOSES_RECORDS: "may lose records in an unclean election",
    OFFLINE: "would be offline",
    REJECTS_WRITES: "would refuse writes with acks=all",
}
COORDINATOR_EFFECTS = {
    "__consumer_offsets": "Some groups could not commit offsets or rebalance",
    "__transaction_state": "Some transactional producers could not begin or end transactions",
    "__share_group_state": "Some share groups could not acknowledge records",
}


def node_names(nodes: Collection[int], noun: str = "node") -> str:
    """Format node ids for a sentence: "node 2", or "nodes 2, 3"."""
    return f"{noun}{'s' if len(nodes) > 1 else ''} {few_of(sorted(nodes), most=MAX_ROWS)}"


def summary(outage: Outage) -> str:
    """Summarize all effects of an outage as part of a sentence, or return "" if there are none."""
    counts = Counter(partition.effect for partition in outage.partitions)
    effects = [f"{count_of(count, 'partition')} {EFFECT_PHRASES[effect]}" for effect, count in counts.items()]
    if not outage.has_controller:
        effects.insert(0, "there is no active controller to elect other leaders")
    elif outage.quorum and not outage.quorum.survives:
        effects.insert(0, "the quorum would lose its majority")
    return "; ".join(effects)


def text(outage: Outage, subject: str, silent: Collection[int]) -> str:
    """Format whether the nodes can be stopped, and why.

    subject  what is to be stopped, such as "broker 2"
    silent   the brokers that count as down only because they are unreachable from this machine
    """
    if outage.is_harmless:
        lines = [f"Yes, {subject} can be stopped: no partition would go offline or refuse writes."]
    else:
        lines = [f"No, {subject} cannot be stopped{' now' if outage.can_recover else ''}: {summary(outage)}."]
    if outage.partitions:
        lines += ["", *_table(outage.partitions), ""]
    lines += [*_coordinator_lines(outage), *_quorum_lines(outage)]
    if silent:
        lines.append(f"Counted as down because unreachable from this machine: {node_names(silent, 'broker')}.")
    return wrapped_text(lines).rstrip("\n") + "\n"


def _table(partitions: Collection[AffectedPartition]) -> list[str]:
    indexes = defaultdict[tuple[str, str, str], list[int]](list)
    for partition in partitions:
        indexes[partition.topic, partition.effect, _cause(partition)].append(partition.partition)
    rows = [(topic, few_of(ids, ","), effect, cause) for (topic, effect, cause), ids in indexes.items()]
    more = [f"and {len(rows) - MAX_ROWS} more"] if rows[MAX_ROWS:] else []
    return [*table_lines(HEADINGS, rows[:MAX_ROWS]), *more]


def _cause(partition: AffectedPartition) -> str:
    if partition.can_recover:
        return f"not in sync on {node_names(partition.awaited, 'broker')}"
    if not partition.in_sync and not partition.awaited:
        return "no replica elsewhere"
    if partition.effect != REJECTS_WRITES:
        return f"no replica in sync; {node_names(partition.awaited, 'broker')} down or behind"
    return f"{count_of(len(partition.in_sync) + len(partition.awaited), 'replica')} left, {partition.min_isr} needed"


def _coordinator_lines(outage: Outage) -> Iterator[str]:
    counts = Counter(partition.topic for partition in outage.partitions)
    for topic, effect in COORDINATOR_EFFECTS.items():
        if counts[topic]:
            yield f"{effect}: their coordinators need {topic}."


def _quorum_lines(outage: Outage) -> Iterator[str]:
    if quorum := outage.quorum:
        verdict = "The quorum survives" if quorum.survives else "The quorum does not survive"
        remaining = f"{len(quorum.in_sync)} of {count_of(len(quorum.voters), 'controller')} would be left"
        yield f"{verdict}: {remaining}, and it needs {quorum.majority}."
        if quorum.awaited:
            yield f"Down or lagging behind: {node_names(quorum.awaited, 'controller')}."


def data(outage: Outage, silent: Collection[int]) -> object:
    quorum = outage.quorum
    return {
        "nodes": [*outage.nodes],
        "canStop": outage.is_harmless,
        "waitingCanHelp": outage.can_recover and not outage.is_harmless,
        "hasActiveController": outage.has_controller,
        "quorum": quorum
        and {
            "survives": quorum.survives,
            "voters": [*quorum.voters],
            "inSync": [*quorum.in_sync],
            "awaited": [*quorum.awaited],
        },
        "partitions": [
            {
                "topic": partition.topic,
                "partition": partition.partition,
                "effect": partition.effect,
                "replicas": [*partition.replicas],
                "minIsr": partition.min_isr,
                "inSync": [*partition.in_sync],
                "awaited": [*partition.awaited],
            }
            for partition in outage.partitions
        ],
        "silentBrokers": sorted(silent),
    }
