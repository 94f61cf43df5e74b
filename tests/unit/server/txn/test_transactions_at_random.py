"""Random requests from several producers, with failovers. These rules must always hold:

- A decided outcome never changes, and the markers have this outcome.
- A fenced producer cannot change anything.
- Two producers never get the same id and epoch, unless one of them repeats its request.
- A new shard that replays the log has the same state as the old one.
"""

from collections.abc import Callable

from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from kcli_protocol.errors import Rejected
from kcli_server.model.coordination import Decision, Producer
from kcli_server.txn import add_partitions, end_transaction, init_producer_id
from kcli_server.txn.transaction_metadata import (
    LAST_EPOCH,
    MAX_EPOCH,
    PREPARED,
    TV2,
    TopicPartition,
    TransactionMetadata,
    TransactionState,
)
from kcli_server.txn.transaction_state_manager import SendMarkers
from tests.support.thorough import tries
from tests.unit.server.txn.transaction_script import TransactionScript

IDS = st.sampled_from(["t", "u"])
PARTITIONS = st.frozensets(st.builds(TopicPartition, st.just("a"), st.integers(0, 2)), min_size=1)


class TransactionMachine(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.script = TransactionScript(level=2)
        self.producers: dict[str, list[Producer]] = {"t": [], "u": []}  # in the order in which clients received them
        self.outcomes: dict[tuple[str, Producer], bool] = {}  # id and the epoch of its markers -> commit?

    @initialize(level=st.sampled_from([0, 2]), near_the_end=st.booleans())
    def start(self, level: int, near_the_end: bool) -> None:
        self.script.level = level
        if near_the_end:
            self._init("t")
            self.script.run(f"epoch t {LAST_EPOCH - 1} -> ok")
            self.producers["t"].append(Producer(1000, LAST_EPOCH - 1))

    # requests of clients

    @rule(id_=IDS)
    def initializes(self, id_: str) -> None:
        producer = self._init(id_)
        if producer is not None:
            assert producer not in self.producers[id_], "two producers with the same epoch"
            self.producers[id_].append(producer)

    @rule(id_=IDS, draw=st.randoms(use_true_random=False))
    def reinitializes(self, id_: str, draw: object) -> None:
        previous = self._choose_producer(id_, draw)
        latest = self.producers[id_][-1:] == [previous]
        producer = self._init(id_, previous)
        if producer is not None and previous is not None and producer not in self.producers[id_]:
            assert latest or self._was_aborted(id_, previous), "a fenced producer continued"
            self.producers[id_].append(producer)

    @rule(id_=IDS, partitions=PARTITIONS, version=st.sampled_from([0, TV2]), draw=st.randoms(use_true_random=False))
    def adds_partitions(self, id_: str, partitions: frozenset[TopicPartition], version: int, draw: object) -> None:
        producer = self._choose_producer(id_, draw)
        if producer is None:
            return
        before = self.txn(id_)
        decision = self.attempt(
            lambda: add_partitions.add_partitions(
                self.script.shard, self.script.now, id_, producer, partitions, version
            )
        )
        if decision is not None:
            assert before is not None
            assert before.state not in PREPARED
            assert (before.producer_id, before.producer_epoch) == producer, "a fenced producer added a partition"

    @rule(id_=IDS, commit=st.booleans(), version=st.sampled_from([0, TV2]), draw=st.randoms(use_true_random=False))
    def ends_transaction(self, id_: str, commit: bool, version: int, draw: object) -> None:
        producer = self._choose_producer(id_, draw)
        if producer is None:
            return
        before = self.txn(id_)
        request = end_transaction.TransactionEnd(id_, producer, commit, version)
        decision = self.attempt(
            lambda: end_transaction.end_transaction(
                self.script.shard, self.script.now, request, self._next_producer_id()
            )
        )
        if decision is None:
            return
        assert before is not None
        # If the coordinator has aborted the transaction at the last epoch, the only change is a new producer id.
        if decision.records and not (before.producer_epoch == MAX_EPOCH and self.was_aborted_at(before, producer)):
            assert (before.producer_id, before.producer_epoch) == producer, "a fenced producer ended a transaction"
            assert not commit or before.state is TransactionState.ONGOING, "nothing was committed"
        if version >= TV2 and isinstance(decision.response, Producer) and decision.response not in self.producers[id_]:
            self.producers[id_].append(decision.response)

    @staticmethod
    def was_aborted_at(txn: TransactionMetadata, producer: Producer) -> bool:
        return txn.state is TransactionState.COMPLETE_ABORT and producer == (txn.producer_id, LAST_EPOCH)

    # actions of the coordinator

    @precondition(lambda self: self.script.sent)
    @rule(draw=st.randoms(use_true_random=False))
    def completes(self, draw: object) -> None:
        """The completion may also belong to an earlier transaction."""
        id_ = draw.choice(sorted(self.script.sent))  # type: ignore[attr-defined]
        sent = self.script.sent[id_]
        before = self.txn(id_)
        self.apply(end_transaction.complete_transaction(self.script.shard, self.script.now, id_, sent.txn))
        after = self.txn(id_)
        if after != before:
            assert before == sent.txn
            assert after is not None
            assert after.state is (
                TransactionState.COMPLETE_COMMIT if sent.txn.is_commit else TransactionState.COMPLETE_ABORT
            )

    @rule()
    def aborts_overdue_transactions(self) -> None:
        self.script.now_ms += 61_000
        self.script.run_line("fire overdue")
        self._record_outcomes()
        assert all(
            txn.state is not TransactionState.ONGOING or txn.started_ms + 60_000 >= self.script.now_ms
            for txn in self.transactions()
        )

    @rule()
    def fails_over(self) -> None:
        before = dict(self.script.shard.transactions)
        self.script.run_line("failover")
        self._record_outcomes()
        assert self.script.shard.transactions == before
        assert {id_ for id_, txn in before.items() if txn.state in PREPARED} <= set(self.script.sent)

    # rules

    @invariant()
    def no_client_has_the_highest_epoch(self) -> None:
        assert all(producer.epoch <= LAST_EPOCH for producers in self.producers.values() for producer in producers)

    # helpers

    def txn(self, id_: str) -> TransactionMetadata | None:
        return self.script.shard.transactions.get(id_)

    def transactions(self) -> list[TransactionMetadata]:
        return list(self.script.shard.transactions.values())

    def apply(self, decision: Decision[object]) -> None:
        self.script.apply(decision)
        self._record_outcomes(*(effect for effect in decision.effects if isinstance(effect, SendMarkers)))

    def _record_outcomes(self, *new: SendMarkers) -> None:
        for sent in new or tuple(self.script.sent.values()):
            key = sent.transactional_id, Producer(sent.txn.producer_id, sent.txn.producer_epoch)
            if sent.txn.version >= TV2:  # each epoch belongs to one transaction
                assert self.outcomes.setdefault(key, sent.txn.is_commit) == sent.txn.is_commit, (
                    "two outcomes of one transaction"
                )

    def attempt(self, decide: Callable[[], Decision[object]]) -> Decision[object] | None:
        try:
            decision = decide()
        except Rejected:
            return None
        self.apply(decision)
        return decision

    def _next_producer_id(self) -> int:
        self.script.next_id += 1
        return self.script.next_id

    def _init(self, id_: str, previous: Producer | None = None) -> Producer | None:
        request = init_producer_id.ProducerInit(id_, 60_000, previous)
        decision = self.attempt(
            lambda: init_producer_id.init_producer_id(
                self.script.shard, self.script.now, request, self._next_producer_id()
            )
        )
        return decision.response if decision is not None and isinstance(decision.response, Producer) else None

    def _choose_producer(self, id_: str, draw: object) -> Producer | None:
        """Choose the latest producer most of the time, otherwise an earlier one."""
        producers = self.producers[id_]
        if not producers:
            return None
        return producers[-1] if draw.random() < 0.6 else draw.choice(producers)  # type: ignore[attr-defined]

    def _was_aborted(self, id_: str, previous: Producer) -> bool:
        """Whether only the coordinator fenced the producer, because its transaction had timed out."""
        return self.producers[id_][-1] == previous or self.script.level == 2


TestTransactions = TransactionMachine.TestCase
TestTransactions.configs = settings(max_examples=tries(20, thorough=60), stateful_step_count=40, deadline=None)
