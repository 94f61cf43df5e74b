"""The options that select offset ranges and records, and the confirmation prompt before a large read."""

from collections.abc import Sequence

import click

from kcli.clock import wall_clock_ms
from kcli.command_line import cluster_names, confirmation, options
from kcli.command_line.option_types import PAST_TIME, RATE_TEXT, TIME
from kcli.errors import ConfigurationError, UsageError
from kcli.printing import print_message
from kcli.records.ranges.offset_range import END_OF_TIME_MS, Bounds, Estimate, describe_size
from kcli.text import parse_timestamps as timestamps
from kcli.text.quantities import parse_rate

LARGE_BYTES = 1_000_000_000  # a user at a terminal must confirm a larger read
SINCE_WORDS = {"earliest": None, "latest": END_OF_TIME_MS}

since = click.option(
    "--since", type=PAST_TIME, help=f"Start at the first record at or after this time: {timestamps.EXAMPLES}."
)
until = click.option("--until", type=TIME, help="Stop before the first record at or after this time.")
last = click.option("--last", type=options.LONG, metavar="N", help="Only the last N records of each partition.")
bounds = options.together(since, until, last)
from_offset = click.option(
    "--from-offset", type=options.LONG, metavar="OFFSET", help="Start at this offset of each partition."
)
until_offset = click.option(
    "--until-offset", type=options.LONG, metavar="OFFSET", help="Stop before this offset of each partition."
)
offset_bounds = options.together(from_offset, until_offset)
filters = options.together(
    click.option("--key", metavar="TEXT", help="Only records with this key, raw or decoded."),
    click.option("--key-regex", metavar="REGEX", help="Only records whose entire key matches this regular expression."),
    click.option(
        "--grep",
        metavar="TEXT",
        multiple=True,
        help="Only records that contain this string in the key, value or a header, raw or decoded. "
        "If repeated, all must match.",
    ),
    click.option("--ignore-case", is_flag=True, help="Make --grep case-insensitive."),
    click.option(
        "--header",
        metavar="NAME=VALUE",
        multiple=True,
        help="Only records with this header; repeatable. Write binary data as a terminal shows it: 'id=\\x00\\x12g'.",
    ),
)
no_read_to_end = click.option(
    "--no-read-to-end", is_flag=True, help="Do not look for late records after --until, and never fail because of them."
)
read_to_end = click.option(
    "--read-to-end", is_flag=True, help="Select records by their timestamps, and look for them in the whole log."
)
limit_rate = click.option(
    "--limit-rate", type=RATE_TEXT, help="Limit throughput to this many bytes per second, such as 20MB."
)


def parse_bounds(
    since: str | None = None,
    until: str | None = None,
    last: int | None = None,
    *,
    changes: bool = False,
    offsets: tuple[int | None, int | None] | None = None,
) -> Bounds:
    """Parse the range options into Bounds. `changes` is passed on to `parse_time`. Raises ConfigurationError.

    offsets  the values of --from-offset and --until-offset; None: the command does not have these options
    """
    from_option, until_option = ("--from-offset", "--until-offset") if offsets else (None, None)
    since_word = "earliest" if since is None else since.strip().lower()
    until_ms = None
    if since_word in SINCE_WORDS:
        since_ms = SINCE_WORDS[since_word]
    else:
        since_ms = parse_time(since or "", changes=changes, offset_option=from_option)
    if until is not None and until.strip().lower() != "latest":
        until_ms = parse_time(until, changes=changes, offset_option=until_option, start=since)
    if since_ms is not None and until_ms is not None and since_ms >= until_ms:
        raise ConfigurationError(f"--since {since} is not before --until {until}", "The range is empty.")
    check_last(last)
    start, end = offsets or (None, None)
    for option, offset in ((from_option, start), (until_option, end)):
        if offset is not None and offset < 0:
            raise ConfigurationError(f"{option} {offset} is not an offset", "Offsets begin at 0.")
    if start is not None and end is not None and start >= end:
        advice = f"--until-offset is exclusive: for one record, use {start + 1}."
        raise ConfigurationError(f"--from-offset {start} is not before --until-offset {end}", advice)
    return Bounds(since_ms, until_ms, last, start, end)


def parse_read_to_end(*, read_to_end: bool, no_read_to_end: bool) -> bool | None:
    """Return the choice of these two options; None if there is none. Raises UsageError."""
    if read_to_end and no_read_to_end:
        raise UsageError("--read-to-end cannot be combined with --no-read-to-end.")
    return False if no_read_to_end else read_to_end or None


def note_case_sensitive_filters(
    key: str | None, key_regex: str | None, headers: Sequence[str], *, ignore_case: bool
) -> None:
    """Print a note if --ignore-case is combined with a filter to which it does not apply."""
    if ignore_case and (key or key_regex or headers):
        advice = " To ignore the case of a key, use --key-regex '(?i)KEY'." if key or key_regex else ""
        print_message(f"--ignore-case applies only to --grep.{advice}")


def check_last(count: int | None) -> None:
    """Raise ConfigurationError if the value of --last is negative."""
    if count is not None and count < 0:
        raise ConfigurationError(f"--last {count} is not a number of records", "Write it as --last 100.")


def parse_time(
    text: str,
    *,
    changes: bool = False,
    offset_option: str | None = None,
    start: str | None = None,
    alternative: str = "",
) -> int:
    """Parse a time, and print notes about it. Raises ConfigurationError.

    changes        whether the time decides what is written or deleted, so that a suspicious unit is an error
    offset_option  the option of the command that takes an offset instead
    start          the start of the range as it was typed, if this is its end
    alternative    further advice for a text that is not a time
    """
    now_ms = wall_clock_ms()
    start_time = timestamps.parse_timestamp(start, now_ms) if start else None
    moment = timestamps.parse_end(text, now_ms, start_time.ms if start_time else 0)
    if moment is None:
        raise ConfigurationError(f"{text} is not a time", f"Write it as {timestamps.EXAMPLES}. {alternative}".rstrip())
    options.check_timestamp(text, moment, changes=changes, offset_option=offset_option)
    return moment.ms


def parse_bytes(option: str, text: str | None) -> int | None:
    """The value of an option such as --limit-rate 20MB; None if it was not given. Raises ConfigurationError."""
    if text is None:
        return None
    try:
        count = parse_rate(text)
    except ValueError:
        count = 0
    if count <= 0:
        raise ConfigurationError(f"{option} {text} is not a number of bytes", "Write it as 500kB, 20MB or 2GiB.")
    return count


def confirm_size(estimate: Estimate, *, yes: bool, advice: Sequence[str] = ()) -> None:
    """Prompt a user at a terminal before more than LARGE_BYTES are read. `advice` says how to read less.

    Raises ConfigurationError if the user declines.
    """
    if estimate.bytes > LARGE_BYTES:
        # Passing `where` marks this as a prompt that is not about a change.
        question = f"Read {describe_size(estimate)}?"
        where = cluster_names.current()
        confirmation.confirm(confirmation.Prompt(advice, question, yes, is_warning=True, where=where))
