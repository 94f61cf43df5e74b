"""Transactions of each kind of client, as scripts (see transaction_script.py)."""

from kcli_server.txn.transaction_state_manager import TransactionConfig
from tests.unit.server.txn.transaction_script import TransactionScript


def run_script(text: str, *, level: int = 2, config: TransactionConfig | None = None) -> None:
    TransactionScript(level, config).run(text)


def test_transaction_goes_from_ongoing_through_prepare_to_complete_on_commit_or_abort() -> None:
    """KIP-98: the Prepare state decides the outcome. Complete only means that the markers are written."""
    run_script("""
        init t                      -> 1000/0
        t                           -> Empty 1000/0
        add t 1000/0 a-0            -> ok
        add t 1000/0 b-1 a-0        -> ok
        t                           -> Ongoing 1000/0 a-0 b-1
        commit t 1000/0             -> ok; markers COMMIT 1000/0 for a-0 b-1
        t                           -> PrepareCommit 1000/0 a-0 b-1
        commit t 1000/0             -> CONCURRENT_TRANSACTIONS
        abort t 1000/0              -> INVALID_TXN_STATE
        add t 1000/0 a-0            -> CONCURRENT_TRANSACTIONS
        init t                      -> CONCURRENT_TRANSACTIONS
        complete t                  -> ok
        t                           -> CompleteCommit 1000/0
        commit t 1000/0             -> ok
        abort t 1000/0              -> INVALID_TXN_STATE
        complete t                  -> ok
        add t 1000/0 c-2            -> ok
        t                           -> Ongoing 1000/0 c-2
        abort t 1000/0              -> ok; markers ABORT 1000/0 for c-2
        complete t                  -> ok
        t                           -> CompleteAbort 1000/0
        abort t 1000/0              -> ok
        commit t 1000/0             -> INVALID_TXN_STATE
    """)


def test_transaction_v2_bumps_the_producer_epoch_when_it_ends() -> None:
    """KIP-890."""
    run_script("""
        init t                      -> 1000/0
        add2 t 1000/0 a-0           -> ok
        commit2 t 1000/0            -> 1000/1; markers COMMIT 1000/1 for a-0
        commit2 t 1000/0            -> CONCURRENT_TRANSACTIONS
        abort2 t 1000/1             -> CONCURRENT_TRANSACTIONS
        add2 t 1000/1 a-0           -> CONCURRENT_TRANSACTIONS
        add2 t 1000/0 a-0           -> PRODUCER_FENCED
        complete t                  -> ok
        t                           -> CompleteCommit 1000/1
        commit2 t 1000/0            -> 1000/1
        abort2 t 1000/0             -> INVALID_TXN_STATE
        commit2 t 1000/1            -> INVALID_TXN_STATE
        add2 t 1000/1 a-1           -> ok
        abort2 t 1000/1             -> 1000/2; markers ABORT 1000/2 for a-1
        complete t                  -> ok
        abort2 t 1000/1             -> 1000/2
        commit2 t 1000/1            -> INVALID_TXN_STATE
    """)


def test_a_late_end_txn_of_the_previous_epoch_does_not_end_the_next_transaction() -> None:
    run_script("""
        init t                      -> 1000/0
        add2 t 1000/0 a-0           -> ok
        commit2 t 1000/0            -> 1000/1; markers COMMIT 1000/1 for a-0
        complete t                  -> ok
        add2 t 1000/1 a-0           -> ok
        commit2 t 1000/0            -> PRODUCER_FENCED
        abort2 t 1000/0             -> PRODUCER_FENCED
        t                           -> Ongoing 1000/1 a-0
    """)


def test_a_producer_that_missed_the_response_to_end_txn_gets_its_new_epoch() -> None:
    run_script("""
        init t                      -> 1000/0
        add2 t 1000/0 a-0           -> ok
        commit2 t 1000/0            -> 1000/1; markers COMMIT 1000/1 for a-0
        complete t                  -> ok
        init t after 1000/0         -> 1000/1
    """)


def test_transaction_v2_can_abort_a_transaction_that_has_not_begun() -> None:
    """KIP-890: the coordinator may not know about the writes that the producer attempted."""
    run_script("""
        init t                      -> 1000/0
        commit2 t 1000/0            -> INVALID_TXN_STATE
        abort2 t 1000/0             -> 1000/1; markers ABORT 1000/1 for nothing
        complete t                  -> ok
        abort2 t 1000/1             -> 1000/2; markers ABORT 1000/2 for nothing
        complete t                  -> ok
        t                           -> CompleteAbort 1000/2
    """)


def test_transaction_v1_cannot_end_a_transaction_that_has_not_begun() -> None:
    run_script("""
        init t                      -> 1000/0
        commit t 1000/0             -> INVALID_TXN_STATE
        abort t 1000/0              -> INVALID_TXN_STATE
    """)


def test_a_new_producer_fences_the_old_one() -> None:
    run_script("""
        init t                      -> 1000/0
        init t                      -> 1000/1
        add t 1000/0 a-0            -> PRODUCER_FENCED
        commit t 1000/0             -> PRODUCER_FENCED
        verify t 1000/0 a-0         -> PRODUCER_FENCED
        add t 1000/1 a-0            -> ok
    """)


def test_a_new_producer_first_aborts_the_open_transaction() -> None:
    """KIP-98; as in Apache Kafka 4.3.1, one epoch fences the old producer, and the next one is for the new producer."""
    run_script("""
        init t                      -> 1000/0
        add t 1000/0 a-0            -> ok
        init t                      -> CONCURRENT_TRANSACTIONS; markers ABORT 1000/1 for a-0
        init t                      -> CONCURRENT_TRANSACTIONS
        complete t                  -> ok
        init t                      -> 1000/2
        commit t 1000/0             -> PRODUCER_FENCED
    """)


def test_unknown_transactional_ids_and_producers_are_rejected() -> None:
    run_script("""
        add t 1000/0 a-0            -> INVALID_PRODUCER_ID_MAPPING
        commit t 1000/0             -> INVALID_PRODUCER_ID_MAPPING
        verify t 1000/0 a-0         -> INVALID_PRODUCER_ID_MAPPING
        init t                      -> 1000/0
        add t 7/0 a-0               -> INVALID_PRODUCER_ID_MAPPING
        commit2 t 7/0               -> INVALID_PRODUCER_ID_MAPPING
    """)


def test_out_of_range_timeout_gets_invalid_transaction_timeout() -> None:
    run_script("""
        init t timeout 0            -> INVALID_TRANSACTION_TIMEOUT
        init t timeout 900001       -> INVALID_TRANSACTION_TIMEOUT
        init t timeout 900000       -> 1000/0
    """)


def test_init_producer_id_with_the_current_epoch_bumps_it_idempotently() -> None:
    """KIP-360: after an error, the producer sends its id and epoch, and a repeated request changes nothing."""
    run_script("""
        init t                      -> 1000/0
        init t after 1000/0         -> 1000/1
        init t after 1000/0         -> 1000/1
        init t after 1000/1         -> 1000/2
        init t after 1000/0         -> PRODUCER_FENCED
        init t after 7/2            -> PRODUCER_FENCED
        init t                      -> 1000/3
        init t after 1000/2         -> PRODUCER_FENCED
        failover                    -> ok
        init t after 1000/3         -> 1000/4
        failover                    -> ok
        init t after 1000/3         -> PRODUCER_FENCED
    """)


def test_an_expired_transactional_id_gets_a_new_producer_id() -> None:
    """The coordinator has deleted the expired transactional id."""
    run_script("""
        init t after 7/3            -> 1000/0
    """)


def test_exhausted_producer_epoch_leads_to_a_new_producer_id() -> None:
    """KIP-360: the highest epoch is reserved for fencing a producer."""
    run_script("""
        init t                      -> 1000/0
        epoch t 32765               -> ok
        init t after 1000/32765     -> 1000/32766
        init t after 1000/32766     -> 1001/0
        init t after 1000/32766     -> 1001/0
        init t                      -> 1001/1
        init t after 1000/32766     -> PRODUCER_FENCED
    """)


def test_transaction_v2_ending_at_the_last_epoch_gets_a_new_producer_id() -> None:
    """KIP-890: the marker has the highest epoch, which is never given to a client."""
    run_script("""
        init t                      -> 1000/0
        epoch t 32766               -> ok
        add2 t 1000/32766 a-0       -> ok
        commit2 t 1000/32766        -> 1001/0; markers COMMIT 1000/32767 for a-0
        failover                    -> ok; markers COMMIT 1000/32767 for a-0
        complete t                  -> ok
        t                           -> CompleteCommit 1001/0
        commit2 t 1000/32766        -> 1001/0
        add2 t 1001/0 a-0           -> ok
    """)


def test_producer_id_issued_at_epoch_overflow_is_usable_only_after_the_commit_completes() -> None:
    run_script("""
        init t                      -> 1000/0
        epoch t 32766               -> ok
        add2 t 1000/32766 a-0       -> ok
        commit2 t 1000/32766        -> 1001/0; markers COMMIT 1000/32767 for a-0
        add2 t 1001/0 a-0           -> CONCURRENT_TRANSACTIONS
        abort2 t 1001/0             -> CONCURRENT_TRANSACTIONS
        init t after 1001/0         -> CONCURRENT_TRANSACTIONS
        complete t                  -> ok
        add2 t 1001/0 a-0           -> ok
    """)


def test_fencing_at_the_last_epoch_changes_the_producer_id() -> None:
    run_script("""
        init t                      -> 1000/0
        epoch t 32766               -> ok
        add2 t 1000/32766 a-0       -> ok
        init t                      -> CONCURRENT_TRANSACTIONS; markers ABORT 1000/32767 for a-0
        complete t                  -> ok
        init t                      -> 1001/0
    """)


def test_a_producer_aborted_at_its_last_epoch_continues_with_a_new_id() -> None:
    aborted = """
        init t timeout 1000         -> 1000/0
        epoch t 32766               -> ok
        add2 t 1000/32766 a-0       -> ok
        wait 1001                   ->
        fire overdue                -> ok; markers ABORT 1000/32767 for a-0
        complete t                  -> ok
    """
    run_script(f"""{aborted}
        abort2 t 1000/32766         -> 1001/0
        abort2 t 1000/32766         -> 1001/0
        add2 t 1001/0 a-0           -> ok
        commit2 t 1001/0            -> 1001/1; markers COMMIT 1001/1 for a-0
    """)
    run_script(f"""{aborted}
        abort2 t 1000/32766         -> 1001/0
        init t after 1000/32766     -> 1001/0
    """)
    run_script(f"""{aborted}
        init t after 1000/32765     -> PRODUCER_FENCED
        init t after 1000/32766     -> 1001/0
        init t after 1000/32766     -> 1001/0
    """)


def test_a_transaction_is_aborted_after_its_timeout() -> None:
    run_script("""
        init t timeout 1000         -> 1000/0
        init u timeout 5000         -> 1001/0
        wait 3000                   ->
        add2 t 1000/0 a-0           -> ok
        add2 u 1001/0 a-0           -> ok
        wait 1000                   ->
        fire overdue                -> ok
        wait 1                      ->
        fire overdue                -> ok; markers ABORT 1000/1 for a-0
        add2 t 1000/0 a-1           -> PRODUCER_FENCED
        complete t                  -> ok
        abort2 t 1000/0             -> 1000/1
        t                           -> CompleteAbort 1000/1
        u                           -> Ongoing 1001/0 a-0
    """)


def test_coordinator_aborts_and_expires_transactional_ids_that_map_to_another_partition() -> None:
    """Its client uses another coordinator, which does not have this transaction and cannot end it."""
    run_script("""
        init t                      -> 1000/0
        init u                      -> 1001/0
        init v                      -> 1002/0
        add t 1000/0 a-0            -> ok
        add u 1001/0 a-0            -> ok
        failover t v                -> ok
        fire overdue                -> ok; markers ABORT 1000/1 for a-0
        fire expired                -> ok
        v                           -> unknown
        complete t                  -> ok
        fire expired                -> ok
        t                           -> unknown
        u                           -> Ongoing 1001/0 a-0
    """)


def test_adding_partitions_does_not_extend_the_transaction_timeout() -> None:
    run_script("""
        init t timeout 1000         -> 1000/0
        add t 1000/0 a-0            -> ok
        wait 900                    ->
        add t 1000/0 a-1            -> ok
        wait 101                    ->
        fire overdue                -> ok; markers ABORT 1000/1 for a-0 a-1
    """)


def test_an_unused_transactional_id_expires() -> None:
    run_script(
        """
        init t                      -> 1000/0
        init u                      -> 1001/0
        add u 1001/0 a-0            -> ok
        wait 99                     ->
        fire expired                -> ok
        t                           -> Empty 1000/0
        wait 1                      ->
        fire expired                -> ok
        t                           -> unknown
        u                           -> Ongoing 1001/0 a-0
        failover                    -> ok
        t                           -> unknown
        init t                      -> 1002/0
    """,
        config=TransactionConfig(expiration_ms=100),
    )


def test_a_prepared_transaction_survives_a_failover() -> None:
    run_script("""
        init t                      -> 1000/0
        add t 1000/0 a-0 b-3        -> ok
        failover                    -> ok
        t                           -> Ongoing 1000/0 a-0 b-3
        commit t 1000/0             -> ok; markers COMMIT 1000/0 for a-0 b-3
        failover                    -> ok; markers COMMIT 1000/0 for a-0 b-3
        complete t                  -> ok
        failover                    -> ok
        t                           -> CompleteCommit 1000/0
    """)


def test_late_completion_of_an_earlier_transaction_has_no_effect() -> None:
    """The completed markers belong to an earlier transaction than the current one."""
    script = TransactionScript()
    script.run("""
        init t                      -> 1000/0
        add2 t 1000/0 a-0           -> ok
        commit2 t 1000/0            -> 1000/1; markers COMMIT 1000/1 for a-0
    """)
    first = script.sent["t"]
    script.run("""
        complete t                  -> ok
        add2 t 1000/1 a-0           -> ok
        abort2 t 1000/1             -> 1000/2; markers ABORT 1000/2 for a-0
    """)
    script.sent["t"] = first
    script.run("""
        complete t                  -> ok
        t                           -> PrepareAbort 1000/2 a-0
    """)


def test_brokers_can_verify_that_a_partition_is_in_the_transaction() -> None:
    """KIP-890, for clients of transactions v1."""
    run_script("""
        init t                      -> 1000/0
        verify t 1000/0 a-0         -> TRANSACTION_ABORTABLE
        add t 1000/0 a-0            -> ok
        verify t 1000/0 a-0 a-1     -> NONE TRANSACTION_ABORTABLE
        verify t 1001/0 a-0         -> INVALID_PRODUCER_ID_MAPPING
        commit t 1000/0             -> ok; markers COMMIT 1000/0 for a-0
        verify t 1000/0 a-0         -> CONCURRENT_TRANSACTIONS
        complete t                  -> ok
        verify t 1000/0 a-0         -> TRANSACTION_ABORTABLE
    """)


def test_init_producer_id_fences_the_old_producer_at_transaction_version_0() -> None:
    run_script(
        """
        init t                      -> 1000/0
        add t 1000/0 a-0            -> ok
        init t                      -> CONCURRENT_TRANSACTIONS; markers ABORT 1000/1 for a-0
        complete t                  -> ok
        init t after 1000/0         -> PRODUCER_FENCED
        init t                      -> 1000/2
    """,
        level=0,
    )
