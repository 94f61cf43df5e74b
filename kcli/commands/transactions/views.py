"""kcli's own views of transactional IDs: the columns of their list, and the description of one."""

from collections.abc import Callable
from typing import NamedTuple

from kcli.client.model.transactions import Transaction, TransactionListing
from kcli.groups.plan.groups import by_topic
from kcli.groups.render.group_list import topics_cell
from kcli.report import printable
from kcli.text.columns import DURATION, ID, NAME, NAMES, UNKNOWN, Column, Value
from kcli.text.fitting import draw
from kcli.text.joining import join_lines
from kcli.text.listing import Listing
from kcli.text.tables import is_on_terminal, labelled_lines
from kcli.text.units import format_config_duration, format_duration

# In these states, no transaction is open.
CLOSED_STATES = ("Empty", "CompleteCommit", "CompleteAbort", "Dead")
# The read of the columns about an open transaction.
DETAILS = "details"


class TransactionRow(NamedTuple):
    """A transactional ID in a list. `described` is None if it is unknown, or if no transaction is open."""

    listed: TransactionListing
    described: Transaction | None
    now_ms: int


def open_ms(transaction: Transaction, now_ms: int) -> int | None:
    """Return how long a transaction has been open; None if none is. A broker's clock may be ahead."""
    if transaction.start_ms is None or transaction.state in CLOSED_STATES:
        return None
    return max(0, now_ms - transaction.start_ms)


def _if_open(value: Callable[[Transaction, int], Value]) -> Callable[[TransactionRow], Value]:
    def of_row(row: TransactionRow) -> Value:
        if row.listed.state in CLOSED_STATES:
            return None
        return UNKNOWN if row.described is None else value(row.described, row.now_ms)

    return of_row


def _open_cell(row: TransactionRow) -> str | None:
    duration_ms = open_ms(row.described, row.now_ms) if row.described else None
    return format_duration(duration_ms / 1000) if duration_ms is not None and is_on_terminal() else None


def _topics_cell(row: TransactionRow) -> str | None:
    return topics_cell([*by_topic(row.described.partitions)]) if row.described else None


TRANSACTIONS = Listing[TransactionRow](
    "transactional ID",
    [
        Column("transactional-id", lambda row: row.listed.id, NAME),
        Column("state", lambda row: row.listed.state),
        Column("open-for", _if_open(open_ms), DURATION, text=_open_cell, priority=4, reads=[DETAILS]),
        Column("producer-id", lambda row: row.listed.producer_id, ID, priority=2),
        Column("coordinator", lambda row: row.listed.coordinator, ID, priority=1),
        Column(
            "topics",
            _if_open(lambda transaction, _: tuple(by_topic(transaction.partitions))),
            NAMES,
            text=_topics_cell,
            priority=3,
            reads=[DETAILS],
        ),
        Column(
            "timeout",
            _if_open(lambda transaction, _: transaction.timeout_ms),
            DURATION,
            reads=[DETAILS],
            is_default=False,
        ),
    ],
)


def description(transaction: Transaction, now_ms: int) -> str:
    state = transaction.state
    if (duration_ms := open_ms(transaction, now_ms)) is not None:
        state += f", open for {format_duration(duration_ms / 1000)}"
    details = (
        f"Producer ID {transaction.producer_id}, epoch {transaction.producer_epoch}, "
        f"coordinator {transaction.coordinator}, timeout {format_config_duration(transaction.timeout_ms)}"
    )
    lines = [
        *labelled_lines("", f"Transactional ID {printable(transaction.id)}: {state}"),
        *labelled_lines("", details),
    ]
    if topics := by_topic(sorted(transaction.partitions)):
        columns: list[Column[str]] = [
            Column("topic", lambda topic: topic, NAME),
            Column("partitions", lambda topic: ",".join(str(index) for _, index in topics[topic])),
        ]
        lines += ["", *draw(columns, [*topics])]
    return join_lines(lines)
