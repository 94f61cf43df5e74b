"""kcli reassign throttle: change the rate of the moves in progress, whoever has started them."""

import time
from collections.abc import Collection

import click

from kcli.client.admin import Admin
from kcli.command_line import dry_runs, options
from kcli.errors import Failure
from kcli.reassignments import queries, throttles
from kcli.reassignments.log_dir_moves import log_dir_moves_in_progress
from kcli.reassignments.plan.throttles import replication_routes, topic_throttles
from kcli.report import Report
from kcli.text.quantities import parse_rate
from kcli.text.units import count_of, format_size

# A run with --throttle auto notices a new rate before it sets its own, except in the moment between the two requests.
# So the rate is read again after this time, and set again if it has been overwritten.
CONFIRM_S = 0.2
ATTEMPTS = 10


@click.command(cls=options.Tool, examples="kcli reassign throttle 80MB")
@click.argument("rate", metavar="BYTES/S")
@options.dry_run
@options.connection
@options.output
def throttle(admin: Admin, rate: str, dry_run: bool) -> Report:
    """Change the limit for copying of the reassignments in progress: 5000000, 50MB, 1GiB/s.

    A running 'apply' keeps the new rate, also with --throttle auto, and clears it at its end.
    """
    bytes_per_s = _parse_positive_rate(rate)
    moves = admin.list_partition_reassignments()
    relocating = {replica[:2] for replica in log_dir_moves_in_progress(admin)}
    count = len(relocating | {(move.topic, move.partition) for move in moves})
    # A run has moments in which its last moves have ended, and the next have not begun.
    if not count and not throttles.find_throttles(admin).topics:
        raise Failure("No reassignment is in progress", "To throttle a new one, start it with --throttle.")
    if dry_run:
        moving = count_of(count, "moving partition")
        return dry_runs.report([f"set the throttle to {format_size(bytes_per_s)}/s, for {moving}"])
    routes = replication_routes(moves, (), {})
    queries.change_settings(admin, topic_throttles(routes))
    # All brokers get the rate, since the later moves of a run may use any of them.
    alive = {broker.id for broker in admin.describe_cluster().brokers}
    brokers = _set_and_confirm(admin, alive, bytes_per_s, log_dirs=bool(relocating) or not moves)
    throttles.warn_of_write_rates(admin, routes, bytes_per_s)
    text = f"The throttle is {format_size(bytes_per_s)}/s now, for {count_of(count, 'moving partition')}.\n"
    data = {"action": "throttle", "throttle": bytes_per_s, "brokers": sorted(brokers), "partitions": count}
    return Report(text, data)


def _parse_positive_rate(text: str) -> int:
    try:
        rate = parse_rate(text)
    except ValueError as error:
        advice = "Only the command that carries out a plan can adjust the rate: --throttle auto."
        raise Failure(f"'{text}' is not a rate", advice if text == "auto" else throttles.RATE_ADVICE) from error
    if rate <= 0:
        raise Failure(
            "The rate must be above 0", "To copy without a limit:", command=("reassign", "unthrottle", "--force")
        )
    return rate


def _set_and_confirm(admin: Admin, alive: Collection[int], bytes_per_s: int, *, log_dirs: bool) -> frozenset[int]:
    """Returns the brokers that have the rate."""
    for _ in range(ATTEMPTS):
        brokers = throttles.set_rates(admin, alive, bytes_per_s, alive, log_dirs=log_dirs)
        time.sleep(CONFIRM_S)
        others = sorted(broker for broker, rate in throttles.query_rates(admin, brokers).items() if rate != bytes_per_s)
        if not others:
            return brokers
    raise Failure(
        f"Broker {others[0]} does not show the new rate",
        "Something else may be changing the throttle, or the broker is behind. Repeat the command.",
    )
