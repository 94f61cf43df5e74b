"""The options of commands that carry out reassignments: throttle, batches, and when to stop."""

import math
from collections.abc import Callable
from functools import wraps

import click

from kcli.client.model.moves import RunLimits
from kcli.command_line.option_types import BYTE_RATE_TEXT, SIZE_TEXT, Duration
from kcli.command_line.options import together
from kcli.errors import UsageError
from kcli.reassignments.journal import AUTO
from kcli.reassignments.model import MAX_DISK
from kcli.reassignments.rules.copies import MOVES_PER_BROKER
from kcli.reassignments.runs.apply_options import NO_THROTTLE, ApplyOptions, parse_rate_option, parse_throttle
from kcli.reassignments.runs.decisions.next_batch import BATCH_SIZE, BROKER_TIMEOUT_MS, NEVER, UNDER_REPLICATED
from kcli.text.quantities import parse_share

INTERVAL_MS = 1000


def number_callback[Number: (int, float)](
    parse: Callable[[str], Number], *, minimum: float, maximum: float = math.inf, expected: str, examples: str
) -> Callable[[click.Context, click.Parameter, str | None], Number | None]:
    """The callback of an option whose value is a number in a range. `expected` and `examples` go into its error."""

    def callback(context: click.Context, parameter: click.Parameter, text: str | None) -> Number | None:
        if text is None:
            return None
        usage = UsageError(f"{parameter.opts[0]} {text} is not {expected}", f"Expected a value such as {examples}.")
        try:
            number = parse(text)
        except ValueError as error:
            raise usage from error
        if not minimum <= number <= maximum:
            raise usage
        return number

    return callback


PACE_OPTIONS = (
    click.option(
        "--throttle",
        type=BYTE_RATE_TEXT,
        help=f"Replication throttle, such as 5000000 or 50MB; '{AUTO}' adapts to replica lag; '{NO_THROTTLE}'.",
    ),
    click.option(
        "--moves-per-broker",
        type=click.IntRange(1),
        metavar="N",
        help=f"Maximum concurrent reassignments (1 MB or larger) per broker. Default: {MOVES_PER_BROKER}.",
    ),
    click.option(
        "--batch-size",
        type=click.IntRange(1),
        metavar="N",
        help=f"Maximum concurrent reassignments in the cluster. Default: {BATCH_SIZE}.",
    ),
    click.option(
        "--max-moving-bytes",
        type=SIZE_TEXT,
        metavar="BYTES",
        help="Maximum total size of concurrent reassignments, such as 10GiB. A larger partition moves alone.",
    ),
    click.option(
        "--max-disk",
        metavar="PERCENT",
        callback=number_callback(
            parse_share, minimum=0.01, maximum=1, expected="a percentage from 1% to 100%", examples="80%"
        ),
        help=f"Never fill a disk beyond this percentage, even temporarily. Default: {MAX_DISK:.0%}.",
    ),
    click.option(
        "--abort-on",
        type=click.Choice([UNDER_REPLICATED, NEVER]),
        help="If other partitions become under-replicated: cancel the run, or ignore it. Default: pause the run.",
    ),
    click.option(
        "--broker-timeout",
        type=Duration("ms", click.IntRange(1)),
        help=f"How long a reassignment may wait for a broker, the cluster or disk space. Default: {BROKER_TIMEOUT_MS}.",
    ),
    click.option(
        "--interval",
        type=Duration("ms", click.IntRange(1)),
        default=INTERVAL_MS,
        help=f"How often to poll the cluster. Default: {INTERVAL_MS}.",
    ),
)
OTHER_OPTIONS = (
    click.option("--watch", is_flag=True, help="Print the progress from the start, even without a terminal."),
    click.option("--no-elections", is_flag=True, help="Skip the preferred leader election after each reassignment."),
    click.option("--force", is_flag=True, help="Proceed even if the plan is outdated or for another cluster."),
)


def with_apply_options[Result](function: Callable[..., Result]) -> Callable[..., Result]:
    """Add PACE_OPTIONS and OTHER_OPTIONS to a command; the function gets them as `apply_options`, an ApplyOptions."""

    @wraps(function)
    def run(apply_options: ApplyOptions, watch: bool, no_elections: bool, force: bool, **values: object) -> Result:
        return function(
            apply_options=apply_options._replace(watch=watch, elect=not no_elections, force=force), **values
        )

    return with_pace_options(together(*OTHER_OPTIONS)(run))


def with_pace_options[Result](function: Callable[..., Result]) -> Callable[..., Result]:
    """Add PACE_OPTIONS; the function gets them as `apply_options`, an ApplyOptions."""

    @wraps(function)
    def run(
        *,
        throttle: str | None = None,
        moves_per_broker: int | None = None,
        batch_size: int | None,
        max_moving_bytes: str | None = None,
        max_disk: float | None = None,
        abort_on: str | None,
        broker_timeout: int | None,
        interval: int,
        **values: object,
    ) -> Result:
        limits = RunLimits()
        if batch_size is not None:
            limits["batch_size"] = batch_size
        if max_moving_bytes is not None:
            limits["max_moving_bytes"] = parse_rate_option("max-moving-bytes", max_moving_bytes)
        if abort_on is not None:
            limits["abort_on"] = abort_on
        if broker_timeout is not None:
            limits["broker_timeout_ms"] = broker_timeout
        if moves_per_broker is not None:
            limits["moves_per_broker"] = moves_per_broker
        rate = None if throttle is None else parse_throttle(throttle)
        arguments = {
            "--throttle": throttle,
            "--moves-per-broker": moves_per_broker,
            "--batch-size": batch_size,
            "--max-moving-bytes": max_moving_bytes,
            "--max-disk": max_disk and f"{100 * max_disk:g}%",
            "--abort-on": abort_on,
            "--broker-timeout": broker_timeout,
        }
        typed_limits = {option: str(value) for option, value in arguments.items() if value is not None}
        apply_options = ApplyOptions(limits, rate, disk_limit=max_disk, interval_ms=interval, typed_limits=typed_limits)
        return function(apply_options=apply_options, **values)

    decorated: Callable[..., Result] = together(*PACE_OPTIONS)(run)
    return decorated
