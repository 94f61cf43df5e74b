"""Output messages of `reassign apply` and `reassign rollback`: the moves of a plan, and its progress."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.client.model.item_errors import without_java_object
from kcli.client.model.moves import PlanProgress
from kcli.errors import BrokerError, few_of
from kcli.reassignments.model import ReplicaMove
from kcli.reassignments.render import amount_to_copy
from kcli.reassignments.runs.decisions.reasons import Explanation, Reason
from kcli.reassignments.runs.decisions.waits import Wait
from kcli.text.joining import join_ids, join_lines
from kcli.text.tables import is_on_terminal, table_lines
from kcli.text.units import brokers_text, count_of, format_bar, format_duration, format_size
from kcli.topics.plan.internal_topics import is_internal

BAR_WIDTH = 30
MIN_BAR_WIDTH = 10
MAX_NAMED = 10  # partitions in a line
MAX_NAMED_PER_TOPIC = 3
MAX_ROWS = 20  # of a table or message with a line for each partition
MAX_TERMINAL_ROWS = 10  # a preview has to fit 24 lines
LISTING_ADVICE = "To list all, add '--dry-run | cat'."
REASON_TEXTS = {
    Reason.TOPIC_DELETED: "the topic does not exist",
    Reason.TOPIC_REPLACED: "the topic was deleted and created again",
    Reason.MOVE_VANISHED: "The reassignment was cancelled before it completed.",
    Reason.MOVED_BY_OTHERS: "Somebody else has changed the replicas or is reassigning them.",
    Reason.ONLY_ORDER_LEFT: "only the order of the replicas is left to change",
    Reason.MOVE_HAD_ENDED: "the reassignment had already finished",
    Reason.NO_SUCH_PARTITION: "the topic has no such partition",
}


def names(partitions: Sequence[TopicPartition]) -> str:
    """Format `partitions` as a short list for a message, counting those beyond the first MAX_NAMED."""
    return few_of([str(partition) for partition in partitions], most=MAX_NAMED)


def counted(partitions: Sequence[TopicPartition]) -> str:
    """Like `names`, for progress messages: a topic with more than a few of these partitions gets only their number."""
    counts = Counter(topic for topic, _ in partitions)
    items = [
        str(partition)
        if (count := counts[partition.topic]) <= MAX_NAMED_PER_TOPIC
        else f"{count} partitions of {partition.topic}"
        for partition in partitions
    ]
    return few_of([*dict.fromkeys(items)], most=MAX_NAMED)


def skipped(partitions: Sequence[TopicPartition]) -> tuple[str, ...]:
    """Return a line about the partitions that a plan skips because they have no leader, if there are any."""
    if not partitions:
        return ()
    return (
        f"{names(partitions)} cannot move: {'it has' if len(partitions) == 1 else 'they have'} no leader to copy from.",
    )


def moves(title: str, replica_moves: Sequence[ReplicaMove], listing_advice: str = LISTING_ADVICE) -> str:
    """Render a table of each partition's current and new replicas. `title` states the plan's purpose."""
    if not replica_moves:
        return f"{title}: Nothing has to move."
    new_replicas = sum(move.new_replicas for move in replica_moves)
    size = sum(move.copies * (move.size or 0) for move in replica_moves)
    unknown = sum(move.size is None and move.copies > 0 for move in replica_moves)
    to_copy = amount_to_copy(size, unknown)
    counts = f"{count_of(len(replica_moves), 'partition')} to change, {count_of(new_replicas, 'new replica')}"
    removed = sum(len({*move.before} - {*move.after}) for move in replica_moves)
    if removed not in (0, new_replicas):
        counts += f", {removed} to remove"
    summary = f"{title}: {counts}, {to_copy}."
    cells = {
        move.topic_partition: (
            join_ids(move.before),
            _places(move.after, move.log_dirs),
            "-" if not move.copies else "?" if move.size is None else format_size(move.copies * move.size),
        )
        for move in replica_moves
    }
    return "\n".join([summary, "", *partition_table(("FROM", "TO", "COPY"), cells, listing_advice), ""])


def partition_table(
    headings: Sequence[str], rows: Mapping[TopicPartition, Sequence[str]], listing_advice: str
) -> list[str]:
    """Return a table that fits a screen: the first rows, those of the user's topics first, and how to see the rest."""
    partitions = sorted(rows, key=lambda partition: is_internal(partition.topic))
    max_rows = MAX_TERMINAL_ROWS if is_on_terminal() else MAX_ROWS
    lines = table_lines(("PARTITION", *headings), [(str(tp), *rows[tp]) for tp in partitions[:max_rows]])
    return [*lines, f"and {len(rows) - max_rows} more. {listing_advice}"] if len(rows) > max_rows else lines


def submitted(partitions: Sequence[TopicPartition], remaining: int) -> str:
    return f"Moving {counted(partitions)}{f'; {remaining} to go after that' if remaining else ''}."


def resumed(done: int, moving: Sequence[TopicPartition]) -> list[str]:
    """Describe a resumed plan's progress: the partitions that are already in place or already moving."""
    lines = []
    if done:
        lines.append(f"{count_of(done, 'partition')} of the plan {'is' if done == 1 else 'are'} in place already.")
    if moving:
        lines.append(f"Waiting for {counted(moving)}, which {'is' if len(moving) == 1 else 'are'} moving already.")
    return lines


def progress(current: PlanProgress) -> str:
    percentage = f" ({_percentage(current)})" if current.total else ""
    return (
        f"{current.partitions} of {count_of(current.of_partitions, 'partition')}, "
        f"{format_size(current.copied)} of {format_size(current.total)} copied{percentage}{_rate(current)}"
    )


def _percentage(current: PlanProgress) -> str:
    """Format the progress, capped at 99% until all partitions are in place: a caught-up replica must join the ISR."""
    done, total = (current.copied, current.total) if current.total else (current.partitions, current.of_partitions)
    return f"{min(100 * done // max(total, 1), 100 if current.partitions == current.of_partitions else 99)}%"


def _rate(current: PlanProgress) -> str:
    rate = f", {format_size(current.rate)}/s" if current.rate is not None else ""
    if current.falling_behind:
        return f"{rate}, falling behind"
    return rate + (f", {format_duration(current.seconds)} left" if current.seconds else "")


def bar(current: PlanProgress, columns: int = 120) -> str:
    """Render a progress bar and its label in at most `columns` characters: a wrapped line could not be overwritten."""
    done, total = (current.copied, current.total) if current.total else (current.partitions, current.of_partitions)
    percentage = _percentage(current)
    texts = (
        progress(current),
        f"{current.partitions} of {current.of_partitions}, {percentage}{_rate(current)}",
        percentage,
    )
    text = next((text for text in texts if len(text) + MIN_BAR_WIDTH + 3 <= columns), percentage)
    width = max(min(BAR_WIDTH, columns - len(text) - 3), 0)
    return f"{format_bar(done, total, width)} {text}"[:columns]


def blocked(obstacles: Iterable[str]) -> str:
    return " ".join(("Not all moves can proceed.", *obstacles))


def falling_behind(partitions: Sequence[TopicPartition]) -> str:
    return f"the new replicas of {names(partitions)} are falling behind: data is produced faster than it is copied."


def stalled(partitions: Sequence[TopicPartition], window_ms: int) -> str:
    return f"the new replicas of {names(partitions)} have copied nothing for {format_duration(window_ms // 1000)}."


def auto_throttle_begins(rate: int) -> str:
    return f"The initial throttle is {format_size(rate)}/s."


def throttle_adjusted(rate: int, *, lagging: bool) -> str:
    return f"{('Other replicas lag. ' if lagging else '')}The throttle is now {format_size(rate)}/s."


def throttle_adopted(rate: int | None, *, was_auto: bool) -> str:
    change = "cleared" if rate is None else f"set to {format_size(rate)}/s"
    return f"The throttle was {change} by another command{(', and is no longer adjusted' if was_auto else '')}."


def throttle_restored(rate: int, command: str) -> str:
    return f"The throttle was cleared or raised, so it was set to {format_size(rate)}/s again. To change it: {command}"


def lower_throttles(rates: Mapping[int, int], command: str) -> str:
    lowest = format_size(min(rates.values()))
    return f"A lower throttle of {lowest}/s stays on {brokers_text(rates)}. To raise it: {command}"


def throttles_restored(rates: Mapping[int, int]) -> str:
    """Name the rates that brokers had before a run, and have again."""
    return "".join(
        f"The earlier throttle of {format_size(rate)}/s is in force again on "
        f"{brokers_text([broker for broker in rates if rates[broker] == rate])}.\n"
        for rate in sorted({*rates.values()})
    )


def unhealthy(under_replicated: Sequence[TopicPartition], dead: Sequence[int], *, is_stopping: bool) -> str:
    """Explain why under-replication pauses or stops the run. `dead` lists the brokers that died since it began."""
    cause = ""
    if dead:
        brokers = f"broker {dead[0]} is" if len(dead) == 1 else f"brokers {', '.join(map(str, dead))} are"
        cause = f"{brokers} no longer alive; "
    effect = "Stopped" if is_stopping else "Starting no more reassignments for now"
    return f"{effect}: {cause}under-replicated outside the plan: {names(under_replicated)}."


def newly_demoted(brokers: Sequence[int]) -> str:
    return f"Broker {few_of(brokers)} has been demoted, so this run makes it the last replica instead of a leader."


def below_min_isr(partitions: Sequence[TopicPartition]) -> str:
    return (
        f"cancelling discards new replicas that are in sync. {names(partitions)} may then have fewer than "
        "min.insync.replicas, and reject writes with acks=all."
    )


def waiting(wait: Wait, partitions: Sequence[TopicPartition]) -> str:
    timeout = format_duration(wait.limit_ms // 1000)
    return f"Waiting for {wait.subject}: {counted(sorted(partitions))}. The timeout is {timeout}."


def retrying(message: str, limit_ms: int) -> str:
    return f"Waiting for the cluster, for up to {format_duration(limit_ms // 1000)}: {message}"


def overflow(partition: TopicPartition, full_disk: str) -> str:
    return f"{names([partition])} no longer fits: {full_disk}."


def unmeasured(brokers: Sequence[int]) -> str:
    return f"Warning: the cluster does not report the free space of broker {few_of(brokers)}, so it is not checked."


def only_reassigned_left(*, is_rollback: bool) -> str:
    if is_rollback:
        return "The rest is rolled back. Only --force would also revert what another command has reassigned."
    return "Nothing is left to resume. Only --force would override what another command has reassigned."


def halted(moving: Sequence[TopicPartition], *, start: str, throttled: bool) -> str:
    """Describe which reassignments are still in progress after a run ended early. `start` prefixes the message."""
    if not moving:
        return f"{start}No reassignment from this plan is in progress."
    return f"{start}Still moving{', with the throttle' if throttled else ''}: {names(moving)}."


def explain(reason: Explanation) -> str:
    return REASON_TEXTS[reason] if isinstance(reason, Reason) else reason


def _by_reason(reasons: Mapping[TopicPartition, Explanation]) -> list[tuple[str, str]]:
    """Group partitions by reason, as (reason, formatted partition list) pairs."""
    partitions: dict[str, list[TopicPartition]] = {}
    for partition in sorted(reasons):
        partitions.setdefault(without_java_object(explain(reasons[partition])), []).append(partition)
    return [(reason, names(partitions[reason])) for reason in partitions]


def skipped_partitions(reasons: Mapping[TopicPartition, Explanation]) -> list[str]:
    return [f"Skipped {partitions}: {reason}." for reason, partitions in _by_reason(reasons)]


def not_elected(reasons: Mapping[TopicPartition, str]) -> list[str]:
    return [f"The leaders of {partitions} were not changed: {reason}" for reason, partitions in _by_reason(reasons)]


def cannot_lead(partitions: Iterable[TopicPartition]) -> list[str]:
    return not_elected(dict.fromkeys(partitions, "The preferred replica is offline or not in sync."))


def rejected_election(rejection: BrokerError) -> str:
    return f"The leader was not changed: {rejection.message}"


def failures(reasons: Mapping[TopicPartition, Explanation]) -> tuple[str, ...]:
    return tuple(f"{partitions}: {reason}" for reason, partitions in _by_reason(reasons))


def predicted_rejections(verb: str, rejections: Mapping[TopicPartition, BrokerError]) -> tuple[str, ...]:
    """Return a dry run's lines about the partitions that the command would fail to "cancel" or "reassign"."""
    reasons = {partition: rejection.message for partition, rejection in rejections.items()}
    return tuple(f"Cannot {verb} {line}" for line in failures(reasons))


def done(partitions: int, elected: int, *, throttles_cleared: bool) -> str:
    verb, pronoun = ("is", "it") if partitions == 1 else ("are", "them")
    lines = [f"{count_of(partitions, 'partition')} {verb} where the plan wants {pronoun}."] if partitions else []
    if elected:
        lines.append(f"The preferred replica leads {count_of(elected, 'more partition')}.")
    if throttles_cleared:
        lines.append("The throttles have been cleared.")
    return join_lines(lines)


def _places(brokers: Iterable[int], log_dirs: Mapping[int, str]) -> str:
    return ",".join(f"{broker}:{log_dirs[broker]}" if broker in log_dirs else str(broker) for broker in brokers)
