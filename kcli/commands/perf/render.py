"""Tables and plots of measured runs, for which Kafka has no format."""

from collections.abc import Mapping, Sequence
from typing import Any

from kcli.commands.perf.plan import UNCERTAIN, ComparedMeasure
from kcli.commands.perf.ranking import CLOSE_SHARE, REACHED_SHARE, Combination, Ranking
from kcli.perf.latency_kinds import main_latency
from kcli.perf.render import decimal
from kcli.perf.render_summary import duration
from kcli.text.joining import join_lines
from kcli.text.quantities import config_with_unit
from kcli.text.tables import is_on_terminal, on_terminal, table_text, wrapped_text
from kcli.text.wrapping import wrap_sentence

WIDTH, HEIGHT = 60, 12
TIME_STEPS = 4  # the labels on the axis of time, after the zero
BLOCKS = " ▁▂▃▄▅▆▇█"
MISSED_MARK = "*"
MISSED_NOTE = (
    f"{MISSED_MARK} Below {REACHED_SHARE:.0%} of --throughput, so this row cannot be the best. A run includes the wait "
    "for its last acknowledgements, which matters less with a longer --duration."
)


def table(rows: Sequence[Sequence[str]], headings: Sequence[str]) -> str:
    return table_text(headings, rows, right=range(1, len(headings)), spacious=True)


def number(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.0f}" if abs(value) >= 1000 else decimal(value, 2)


def comparison(
    rows: Sequence[ComparedMeasure],
    differences: Sequence[tuple[str, str, str]],
    cautions: Sequence[str],
    names: tuple[str, str],
    columns: int | None = None,
) -> str:
    """Format the table in which `kcli perf compare` shows two benchmark results side by side.

    If the table is wider than `columns`, long names and verdicts are moved out of it into notes.
    """
    with on_terminal(None):
        text = _comparison_tables(rows, differences, names)
    notes = list(cautions)
    if columns is not None and max(map(len, text.splitlines())) > columns:
        short_rows = [row._replace(verdict="?") if row.verdict == UNCERTAIN else row for row in rows]
        text = f"first: {names[0]}\nsecond: {names[1]}\n\n"
        text += _comparison_tables(short_rows, differences, ("first", "second"))
        notes += [f"?: {UNCERTAIN}."] if any(row.verdict == UNCERTAIN for row in rows) else []
    return (
        text + "".join(f"\n{line}" for note in notes for line in wrap_sentence(note, columns)) + ("\n" if notes else "")
    )


def _comparison_tables(
    rows: Sequence[ComparedMeasure], differences: Sequence[tuple[str, str, str]], names: tuple[str, str]
) -> str:
    body = [
        (
            label,
            number(first),
            number(second),
            "-" if ratio is None else f"{decimal(ratio, 2)}x",
            "-" if noise is None else f"± {decimal(100 * noise, 1)} %",
            verdict,
        )
        for _, first, second, ratio, noise, verdict, label in rows
    ]
    text = table(body, ("", *names, "ratio", "noise", "second is"))
    if differences:
        text += "\nWhat differs:\n" + table(differences, ("", *names))
    return text


def has_missed_throughput(row: Mapping[str, Any]) -> bool:
    return row.get("reached_throughput") is False


def sweep(rows: Sequence[Mapping[str, Any]], *, has_lingers: bool = False) -> str:
    """The table of `kcli perf sweep`, in the order of the runs."""
    body = [
        (
            row["compression"],
            row["acks"],
            config_with_unit("batch.size", str(row["batch_size"])) if is_on_terminal() else f"{row['batch_size']:,}",
            *([str(row["linger_ms"])] if has_lingers else []),
            (MISSED_MARK if has_missed_throughput(row) else "") + number(row["records_per_s"]),
            number(row["mb_per_s"]),
            *(number(row[main_latency("perf sweep", row).field][name]) for name in ("avg", "p50", "p99", "max")),
            number(row["stored_bytes_per_record"]),
            f"{row['failed']:,}" if row["failed"] else "",
        )
        for row in rows
    ]
    headings = (
        *("compression", "acks", "batch.size", *(["linger.ms"] if has_lingers else [])),
        *("records/s", "MiB/s", "avg ms", "p50 ms", "p99 ms", "max ms", "stored B/record", "failed"),
    )
    optional = [headings.index(heading) for heading in ("MiB/s", "avg ms", "max ms")]
    return table_text(headings, body, right=range(1, len(headings)), spacious=True, optional=optional)


def sweep_verdict(
    combinations: Sequence[Combination], winners: Ranking | None, notes: Sequence[str], *, is_paced: bool
) -> str:
    """The text after the table of `kcli perf sweep`. It ends with the best row, as client properties."""
    lines = ["", *notes]
    if winners is None:
        goal = "reached --throughput" if is_paced else "finished"
        return wrapped_text([*lines, f"No run has {goal} without failures and within its limits, so none is the best."])
    best = combinations[winners.best]
    if winners.close_runner_up is not None:
        lines.append(f"The runner-up is within {CLOSE_SHARE:.0%} of the best: {combinations[winners.close_runner_up]}.")
    if best.acks in ("0", "1"):
        lines.append(f"With acks={best.acks}, a broker failure can lose records. To rule that out, specify --acks all.")
    lines.append("The lowest p99 at this throughput:" if is_paced else "The highest throughput:")
    return wrapped_text([*lines, *(f"{name}={value}" for name, value in best.configs.items())])


def plot(columns: Sequence[float], title: str, unit: str, elapsed_ms: float) -> str:
    """A plot of values over time; each of the `columns` stands for the same share of `elapsed_ms`."""
    top = max(columns)
    lines = [title]
    for level in range(HEIGHT, 0, -1):
        label = number(top * level / HEIGHT) if level in (HEIGHT, HEIGHT // 2) else ""
        cells = "".join(_cell(value, top, level) for value in columns)
        lines.append(f"{label:>10} |{cells}".rstrip())
    step = len(columns) // TIME_STEPS
    times_ms = [elapsed_ms * index / TIME_STEPS for index in range(1, TIME_STEPS + 1)]
    times = [f"{time_ms / 1000:.3g} s" if time_ms < 100_000 else duration(time_ms) for time_ms in times_ms]
    lines.append(f"{unit:>10} +{'+'.rjust(step, '-') * TIME_STEPS}")
    lines.append(f"{0:>12}{''.join(time.rjust(step) for time in times)}")
    return join_lines(lines)


def bars(values: Mapping[str, float], title: str) -> str:
    """Format a horizontal bar chart as text, with one labeled bar for each item in `values`."""
    top = max(values.values(), default=0.0)
    width = max(map(len, values), default=0)
    lines = [title]
    for name, value in values.items():
        length = round(WIDTH * value / top) if value > 0 else 0
        lines.append(f"  {name:<{width}}  {'█' * length} {decimal(value, 2)}")
    return join_lines(lines)


def _cell(value: float, top: float, level: int) -> str:
    height = HEIGHT * value / top - (level - 1) if top else 0.0
    lowest = level == 1 and value > 0  # only an outage is empty
    return BLOCKS[min(max(int(height * 8 + 0.5), lowest), 8)]
