"""The smallest history for each transaction anomaly, and a valid history."""

from tests.support.workloads.txn_history import Attempt, Outcome, Read, TxnHistory, check


def attempt(name: str, *records: int, commit_ns: int | None = 10, outcome: Outcome = "committed") -> Attempt:
    return Attempt(name, "s", records, commit_ns, outcome)


def anomalies(*attempts: Attempt, final: str = "", read: str = "", position: int = 2) -> set[str]:
    """Return the names of the anomalies.

    Values are written as index:attempt, in offset order; `read` happens at 20 ns.
    """
    final_reads = [Read("c", offset, f"s:{value}") for offset, value in enumerate(final.split())]
    reads = [Read("c", offset, f"s:{value}", 20) for offset, value in enumerate(read.split())]
    history = TxnHistory({txn.name: txn for txn in attempts}, reads, final_reads, {"s": position})
    return {anomaly.name for anomaly in check(history)}


def test_valid_transaction_history_has_no_anomalies() -> None:
    lost = attempt("b", 0, 1, commit_ns=5, outcome="unknown")
    assert anomalies(attempt("a", 0, 1), lost, final="0:a 1:a", read="0:a") == set()


def test_reading_an_aborted_or_uncommitted_transaction_is_an_anomaly() -> None:
    for bad in (attempt("a", 0, 1, outcome="aborted"), attempt("a", 0, 1, commit_ns=None, outcome="unknown")):
        assert anomalies(bad, final="0:a 1:a") == {"aborted-read"}


def test_read_before_the_commit_request_is_a_precommitted_read() -> None:
    assert anomalies(attempt("a", 0, 1, commit_ns=30), final="0:a 1:a", read="0:a") == {"precommitted-read"}


def test_partly_visible_transaction_is_a_torn_transaction() -> None:
    assert anomalies(attempt("a", 0, 1), final="0:a", position=1) == {"torn-transaction"}


def test_record_copied_by_two_committed_transactions_is_a_duplicate() -> None:
    assert anomalies(attempt("a", 0, 1), attempt("b", 0), final="0:a 1:a 0:b") == {"duplicate"}


def test_missing_committed_record_is_a_lost_write() -> None:
    assert anomalies(attempt("a", 0, 1), position=0) == {"lost-write"}
    assert anomalies(attempt("a", 0, 1), final="0:a 1:a", position=3) == {"lost-write"}


def test_transaction_that_commits_its_output_but_not_its_input_offset_is_an_anomaly() -> None:
    assert anomalies(attempt("a", 0, 1), final="0:a 1:a", position=1) == {"unread-offset"}


def test_losing_a_record_that_was_consumed_is_an_anomaly() -> None:
    sound = attempt("b", 0, outcome="unknown")
    assert anomalies(attempt("a", 0, 1), sound, final="0:a 1:a", read="0:b") == {"lost-read"}
