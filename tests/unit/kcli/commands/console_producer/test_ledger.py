"""What the events of a run say about its records, and about the lines that must be sent again."""

import pytest

from kcli.commands.console_producer.ledger import LineLedger, QueuedLines
from kcli.commands.console_producer.render import Outcome


def five_lines(*, delivered):
    """Return a ledger after five lines, of which the third was skipped."""
    ledger = LineLedger()
    lines = QueuedLines([1, 2, 4, 5], queued_ms=0)
    ledger.on_read(5)
    ledger.on_left_out(1)
    ledger.on_queued(lines, next_line=6)
    ledger.on_delivered(len(delivered), [(lines, [lines.numbers.index(number) for number in delivered])])
    return ledger


def test_the_rest_of_the_input_is_open_until_its_end_is_read():
    ledger = five_lines(delivered=[1, 2, 4, 5])
    assert ledger.outcome(can_repeat_input=True) == Outcome(4, open_lines=[(6, None)])
    ledger.on_end_of_input()
    assert ledger.outcome(can_repeat_input=True) == Outcome(4, open_lines=[])


def test_failed_lines_stay_open_and_skipped_lines_do_not():
    ledger = five_lines(delivered=[1, 4])
    ledger.on_failed(ledger.pending, unconfirmed=1)
    outcome = ledger.outcome(can_repeat_input=True)
    assert outcome == Outcome(2, not_sent=1, unconfirmed=1, open_lines=[(2, 2), (5, None)])


@pytest.mark.parametrize(
    ("is_committed", "outcome"), [(True, Outcome(4)), (False, Outcome(not_sent=4)), (None, Outcome(unconfirmed=4))]
)
def test_a_transaction_decides_the_outcome_of_all_records(is_committed, outcome):
    ledger = five_lines(delivered=[1, 2, 4, 5])
    ledger.on_transaction(is_committed=is_committed)
    assert ledger.outcome(can_repeat_input=False) == outcome
