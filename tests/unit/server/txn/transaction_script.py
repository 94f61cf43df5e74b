"""Transactions as text: one command per line, with its expected result after `->`.

    init t                    -> 1000/0
    add t 1000/0 a-0 a-1      -> ok
    commit t 1000/0           -> ok; markers COMMIT 1000/0 for a-0 a-1
    complete t                -> ok
    t                         -> CompleteCommit 1000/0

`commit2`, `abort2` and `add2` are sent by a client of transactions v2. `init t after 1000/0` sends the current producer
id and epoch. `wait MS` advances the clock, and `fire NAME` runs a timer. `failover` loads the log into a new shard;
with `failover t`, the id t then belongs to another partition.
"""

from kcli_protocol.errors import Rejected
from kcli_server.model.coordination import Decision, Entry, Now, Producer
from kcli_server.txn import add_partitions, end_transaction, init_producer_id
from kcli_server.txn.transaction_coordinator_shard import EXPIRED, OVERDUE, TransactionCoordinatorShard
from kcli_server.txn.transaction_metadata import TV2, TopicPartition
from kcli_server.txn.transaction_state_manager import SendMarkers, TransactionConfig

TIMERS = {"overdue": OVERDUE, "expired": EXPIRED}


class TransactionScript:
    def __init__(self, level: int = 2, config: TransactionConfig | None = None) -> None:
        self.level, self.configs = level, config or TransactionConfig()
        self.log: list[Entry] = []
        self.now_ms, self.next_id = 0, 1000
        self.sent: dict[str, SendMarkers] = {}
        self.shard = self._create_shard()

    def _create_shard(self, *elsewhere: str) -> TransactionCoordinatorShard:
        return TransactionCoordinatorShard(self.configs, lambda: self.level, lambda id_: id_ not in elsewhere)

    @property
    def now(self) -> Now:
        return Now(self.now_ms, self.now_ms)

    def run(self, text: str) -> None:
        """Run each line, and compare its result."""
        for line in text.strip().splitlines():
            command, _, expected = (part.strip() for part in line.partition("->"))
            if command:
                assert self.run_line(command) == expected, command

    def run_line(self, command: str) -> str:
        try:
            return self._run_command(*command.split())
        except Rejected as error:
            return error.code.name

    def _run_command(self, command: str, *arguments: str) -> str:
        match command:
            case "init":
                return self._init(*arguments)
            case "add" | "add2":
                version = TV2 if command == "add2" else 0
                partitions = [_parse_partition(argument) for argument in arguments[2:]]
                return self.apply(
                    add_partitions.add_partitions(
                        self.shard, self.now, arguments[0], _parse_producer(arguments[1]), partitions, version
                    )
                )
            case "verify":
                codes = add_partitions.verify_partitions(
                    self.shard,
                    arguments[0],
                    _parse_producer(arguments[1]),
                    [_parse_partition(argument) for argument in arguments[2:]],
                )
                return " ".join(code.name for code in codes.values())
            case "commit" | "abort" | "commit2" | "abort2":
                return self._end(command, *arguments)
            case "complete":
                sent = self.sent[arguments[0]]
                return self.apply(end_transaction.complete_transaction(self.shard, self.now, arguments[0], sent.txn))
            case "wait":
                self.now_ms += int(arguments[0])
                return ""
            case "fire":
                return self.apply(self.shard.on_timer(TIMERS[arguments[0]], self.now))
            case "failover":
                self.shard = self._create_shard(*arguments)
                for offset, entry in enumerate(self.log):
                    self.shard.replay(entry, offset, -1)
                return self.apply(self.shard.on_loaded(self.now))
            case "level":
                self.level = int(arguments[0])
                return ""
            case "epoch":  # as if the producer had reached this epoch
                txn = self.shard.transactions[arguments[0]]
                at = txn.initialize(txn.producer_id, int(arguments[1]), txn.timeout_ms, self.now_ms)
                return self.apply(self.shard.record_transition(arguments[0], at, None))
        return self._describe(command)

    def _init(self, transactional_id: str, *arguments: str) -> str:
        expected = _parse_producer(arguments[1]) if "after" in arguments else None
        timeout_ms = int(arguments[-1]) if "timeout" in arguments else 60_000
        request = init_producer_id.ProducerInit(transactional_id, timeout_ms, expected)
        decision = init_producer_id.init_producer_id(self.shard, self.now, request)
        if decision.response is None:
            self.next_id += 1
            decision = init_producer_id.init_producer_id(self.shard, self.now, request, self.next_id - 1)
        return self.apply(decision)

    def _end(self, command: str, transactional_id: str, producer: str) -> str:
        version = TV2 if command.endswith("2") else 0
        request = end_transaction.TransactionEnd(
            transactional_id, _parse_producer(producer), command.startswith("commit"), version
        )
        decision = end_transaction.end_transaction(self.shard, self.now, request)
        if decision.response is None:
            self.next_id += 1
            decision = end_transaction.end_transaction(self.shard, self.now, request, self.next_id - 1)
        return self.apply(decision)

    def apply(self, decision: Decision[object]) -> str:
        for entry in decision.records:
            self.log.append(entry)
            self.shard.replay(entry, len(self.log), -1)
        response = decision.response
        results = ["ok"]
        if isinstance(response, Producer) and response.id >= 0:
            results = [f"{response.id}/{response.epoch}"]
        elif response is not None and not isinstance(response, Producer):
            results = [getattr(response, "name", str(response))]
        for effect in decision.effects:
            if isinstance(effect, SendMarkers):
                self.sent[effect.transactional_id] = effect
                txn = effect.txn
                partitions = " ".join(f"{topic}-{index}" for topic, index in sorted(txn.partitions)) or "nothing"
                kind = "COMMIT" if txn.is_commit else "ABORT"
                results.append(f"markers {kind} {txn.producer_id}/{txn.producer_epoch} for {partitions}")
        return "; ".join(results)

    def _describe(self, transactional_id: str) -> str:
        txn = self.shard.transactions.get(transactional_id)
        if txn is None:
            return "unknown"
        partitions = "".join(f" {topic}-{index}" for topic, index in sorted(txn.partitions))
        return f"{txn.state.label} {txn.producer_id}/{txn.producer_epoch}{partitions}"


def _parse_producer(text: str) -> Producer:
    id_, _, epoch = text.partition("/")
    return Producer(int(id_), int(epoch))


def _parse_partition(text: str) -> TopicPartition:
    topic, _, index = text.rpartition("-")
    return TopicPartition(topic, int(index))
