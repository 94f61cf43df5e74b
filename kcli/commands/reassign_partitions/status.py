"""kcli reassign status: what is going on, and whether the next step of a maintenance may begin."""

import time
from collections.abc import Iterator
from itertools import chain

import click

from kcli.access.hidden import HIDDEN_TOPICS, has_hidden_topics
from kcli.client.admin import Admin
from kcli.client.model.moves import PlanProgress
from kcli.client.model.results import successes
from kcli.clock import monotonic_ms
from kcli.command_line import options, suggestions
from kcli.errors import Failure, few_of
from kcli.presentation import Presentation
from kcli.printing import print_message, print_result
from kcli.reassignments import queries, render
from kcli.reassignments.layout import build_layout
from kcli.reassignments.rules.broker_health import brokers_text
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.runs import journal, live_entry, policy, render_runs, throttles
from kcli.reassignments.runs.decisions.next_batch import BROKER_TIMEOUT_MS
from kcli.reassignments.runs.decisions.status import ClusterReading, State, Status, StatusMeter
from kcli.reassignments.runs.output import ProgressBar
from kcli.report import Report
from kcli.text.tables import wrapped_text
from kcli.text.units import count_of, format_size

POLL_S = 2.0
EXAMPLES = """
    kcli reassign status
    kcli reassign status --watch
    kcli reassign status --json
"""
UNKNOWN_THROTTLE = "Throttle: unknown, because the configs of some brokers cannot be read."
VERDICTS = {
    State.IDLE: "Nothing is moving, and all replicas are in sync.",
    State.IN_PROGRESS: "Wait: replicas are being copied.",
    State.BROKER_DOWN: "A broker with replicas is down. Start it, or drain it.",
    State.INTERRUPTED: "Nothing is moving, but the last run is not finished.",
    State.UNKNOWN: "Whether all replicas are in sync is unknown.",
}


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.option("--watch", is_flag=True, help="Wait until nothing is copied, and up to five minutes for a dead broker.")
@options.connection
@options.output
@options.presented
def status(admin: Admin, watch: bool, presentation: Presentation) -> Report:
    """Show the progress of reassignments, the throttles, and brokers that are drained, demoted or catching up.

    A run that was started on this machine is shown as a whole. With --watch, the exit code is 0 when all moves are done
    and all replicas are in sync.
    """
    meter = StatusMeter()
    reading = _read(admin)
    current = meter.status(reading)
    if reading.has_hidden_topics:
        print_message(f"Warning: these results are incomplete. {HIDDEN_TOPICS}.")
    if current.rates is None and not presentation.is_text:
        print_message(UNKNOWN_THROTTLE)
    if watch and current.state in (State.IN_PROGRESS, State.BROKER_DOWN):
        if presentation.is_text:
            print_result(wrapped_text(_lines(current)))
        current = _watch(admin, meter, current)
    elif current.state is State.IN_PROGRESS and not current.rates:
        time.sleep(POLL_S)  # without a throttle, only the speed tells how much time is left
        current = meter.status(_read(admin))
    return Report(wrapped_text(_lines(current)), _data(current), failed=watch and current.state is not State.IDLE)


def _read(admin: Admin) -> ClusterReading:
    moves = {move.topic_partition: move for move in admin.list_partition_reassignments()}
    cluster = admin.describe_cluster()
    alive = [broker.id for broker in cluster.brokers]
    partitions = partitions_of(admin.describe_topics())
    log_dirs = dict(successes(admin.describe_log_dirs(alive)))
    topics = {topic for topic, _ in partitions}
    configs, _ = throttles.read_throttles(admin, alive, topics)
    entries = journal.recent_entries(cluster.id)
    running = [entry for entry in entries if live_entry.is_running(entry.id)]
    unfinished = [entry for entry in entries[:1] if entry.outcome in (None, "interrupted") and not entry.ended]
    return ClusterReading(
        time_ms=monotonic_ms(),
        layout=policy.with_maintenance(build_layout(cluster.brokers, partitions, log_dirs), cluster.id),
        leaders={partition: state.leader for partition, state in partitions.items()},
        log_dirs=log_dirs,
        moves=moves,
        configs=configs,
        run=next(iter(running or unfinished), None),
        is_running=bool(running),
        has_hidden_topics=has_hidden_topics(admin, [*chain(*log_dirs.values())], topics),
    )


def _watch(admin: Admin, meter: StatusMeter, current: Status) -> Status:
    deadline_ms = monotonic_ms() + BROKER_TIMEOUT_MS
    with ProgressBar() as bar:
        while current.state in (State.IN_PROGRESS, State.BROKER_DOWN) and monotonic_ms() < deadline_ms:
            if progress := current.progress or next(
                (broker.refill for broker in current.brokers if broker.refill), None
            ):
                bar.update(progress, monotonic_ms())
            time.sleep(POLL_S)
            try:
                current = meter.status(_read(admin))
            except Failure as failure:
                if not queries.is_transient(failure) or monotonic_ms() >= deadline_ms:
                    raise
            else:
                if current.state is State.IN_PROGRESS:
                    deadline_ms = monotonic_ms() + BROKER_TIMEOUT_MS
    return current


def _lines(current: Status) -> Iterator[str]:
    progress = f": {render_runs.progress(current.progress)}" if current.progress else ""
    if current.moving and not progress:
        progress = ": the bytes are unknown"
    if run := current.run:
        yield f"Run {run.id} ({run.planner or run.action}){progress}; {current.moving} moving."
        if not current.is_running and run.action != "execute":
            yield f"It was interrupted. Resume with: {suggestions.suggest_command('reassign', 'apply', run.id)}"
    elif current.moving:
        yield f"{count_of(current.moving, 'move')} in flight, perhaps one batch of a larger plan{progress}."
    if current.slowest:
        yield f"Slowest: {', '.join(f'{partition} ({format_size(size)} left)' for partition, size in current.slowest)}."
    yield from _throttle_lines(current)
    for broker, states, refill in current.brokers:
        yield f"Broker {broker} is {' and '.join(states)}{f': {render_runs.progress(refill)}' if refill else ''}."
    yield VERDICTS[current.state]


def _throttle_lines(current: Status) -> Iterator[str]:
    rates = current.rates or {}
    for rate in sorted({*rates.values()}):
        throttled = [broker for broker in rates if rates[broker] == rate]
        yield f"Throttle: {format_size(rate)}/s on {brokers_text(throttled)}."
    if current.rates is None:
        yield UNKNOWN_THROTTLE
    elif current.moving and not rates:
        yield "Throttle: none."
    brokers, topics = current.unused_throttles
    if places := [*(f"broker {broker}" for broker in brokers), *(f"topic {topic}" for topic in topics)]:
        yield f"Throttles that no copy uses: {few_of(places, most=render_runs.MAX_NAMED)}."
        if current.state is State.IDLE:
            yield f"Unless they are permanent, clear them: {suggestions.suggest_command('reassign', 'unthrottle')}"


def _data(current: Status) -> dict[str, object]:
    run = current.run
    rates = [{"broker": broker, "rate": rate} for broker, rate in sorted((current.rates or {}).items())]
    return {
        "action": "status",
        "state": current.state.value,
        "run": run and {"id": run.id, "command": run.planner or run.action, "active": current.is_running},
        "moving": current.moving,
        "progress": _progress_data(current.progress),
        "slowest": [render.partition_data(partition, bytesLeft=size) for partition, size in current.slowest],
        "throttles": None if current.rates is None else rates,
        "unusedThrottles": {kind: [*names] for kind, names in current.unused_throttles._asdict().items()},
        "brokers": [
            {"broker": broker, "states": [*states], "refill": _progress_data(refill)}
            for broker, states, refill in current.brokers
        ],
    }


def _progress_data(progress: PlanProgress | None) -> dict[str, object] | None:
    return progress and {
        "partitions": progress.of_partitions,
        "partitionsDone": progress.partitions,
        "bytes": progress.total,
        "bytesLeft": progress.total - progress.copied,
        "bytesPerSecond": progress.rate,
        "secondsLeft": progress.seconds,
    }
