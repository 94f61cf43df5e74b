"""The bugs for tests/sim/mutants.py: the changed text, the kind of simulation that must fail, and the consequence."""

import json
from pathlib import Path
from typing import NamedTuple

from tests.sim.planted_groups import GROUP_BUGS
from tests.sim.planted_readers import READER_BUGS

SEEDS_FILE = Path(__file__).with_name("recorded_seeds.json")
RECORDED_SEEDS: dict[str, int] = json.loads(SEEDS_FILE.read_text())


class Mutant(NamedTuple):
    name: str
    world: str
    file: str
    old: str
    new: str
    why: str  # how the bug loses data

    @property
    def seed(self) -> int:
        """The seed that catches the bug, as `make sim-seeds` has recorded it; 0 for a new bug."""
        return RECORDED_SEEDS.get(self.name, 0)


PRODUCE = "server/kcli_server/broker/partitions/delayed_produce.py"
FETCH, OFFSETS = "server/kcli_server/broker/requests/fetch_reader.py", "server/kcli_server/handlers/list_offsets.py"
LEADER, FOLLOWER = (
    "server/kcli_server/replication/partition_leader.py",
    "server/kcli_server/replication/partition_follower.py",
)
PARTITION, QUORUM, CONTROLLER = (
    "server/kcli_server/broker/partitions/partition.py",
    "server/kcli_server/quorum/metadata_quorum.py",
    "server/kcli_server/active_controller/controller.py",
)
APPENDING, PRODUCERS = "server/kcli_server/log/appendable_log.py", "server/kcli_server/log/producer_state_manager.py"
TRUNCATION = "server/kcli_server/log/truncation.py"
ELECTIONS, ISR = (
    "server/kcli_server/metadata/controller/leader_election.py",
    "server/kcli_server/metadata/controller/alter_partition.py",
)
VOTING, BOOKS, REPLICA = (
    "server/kcli_server/raft/voting.py",
    "server/kcli_server/raft/leader_state.py",
    "server/kcli_server/raft/replica_state.py",
)
FOLLOWING, LEADING, RAFT_LOG = (
    "server/kcli_server/raft/following.py",
    "server/kcli_server/raft/leading.py",
    "server/kcli_server/raft/log_view.py",
)
TXN_CORE, INIT, JOINING = (
    f"server/kcli_server/txn/{name}.py"
    for name in ("transaction_coordinator_shard", "init_producer_id", "add_partitions")
)
OFFSET_STORE, TXN_MARKERS = (
    "server/kcli_server/groups/offset_store.py",
    "server/kcli_server/broker/coordinators/txn_marker_sender.py",
)

MUTANTS = (
    Mutant(
        "slow-readers-do-not-notice-a-cut",
        "slow",
        "server/kcli_server/log/file_records.py",
        "if self._segment.truncation_count != self._truncation_count:",
        "if False:",
        "a reader gets the end of an old batch, and the midst of a new one behind it",
    ),
    Mutant(
        "sent-pages-cut-in-place",
        "slow",
        TRUNCATION,
        "if active.written < active.sent_up_to:",
        "if False:",
        "a socket sends zeros, or new batches, from pages that it got before the truncation",
    ),
    Mutant(
        "short-send-taken-for-whole",
        "slow",
        "server/kcli_server/net/send_queue.py",
        "self._count_sent(sent)",
        "self._count_sent(size)",
        "a reader misses the bytes that its socket had no room for",
    ),
    Mutant(
        "removed-segment-found-by-its-name",
        "slow",
        "server/kcli_server/log/log_segment.py",
        "if not self.is_removed:",
        "if True:",
        "a reader gets what another segment of the same name holds",
    ),
    Mutant(
        "acknowledge-before-replication",
        "replicated",
        PRODUCE,
        "elif leader.hw < next_offset:",
        "elif leader.hw < 0:",
        "the leader dies before a follower has the record",
    ),
    Mutant(
        "acknowledge-when-deposed",
        "replicated",
        PRODUCE,
        "return ErrorCode.NOT_LEADER_OR_FOLLOWER",
        "return ErrorCode.NONE",
        "a deposed leader answers for records that its successor may not have",
    ),
    Mutant(
        "hw-ignores-isr-in-flight",
        "replica",
        LEADER,
        "self._followers.items() if replica in self.maximal_isr]",
        "self._followers.items() if replica in self.isr]",
        "the controller has counted in a replica that the high watermark did not wait for",
    ),
    Mutant(
        "isr-shrinks-before-commit",
        "replica",
        LEADER,
        "self.maximal_isr = self.isr if self._proposed is None else self.isr | self._proposed",
        "self.maximal_isr = self._proposed or self.isr",
        "the controller still elects a replica that the high watermark waits for no more",
    ),
    Mutant(
        "truncate-to-hw",
        "replica",
        PARTITION,
        "            self.log.epochs.truncate_end(self.log.leo)\n",
        "            self.log.truncate_to(self._hw)\n",
        "records above the follower's high watermark may be committed",
    ),
    Mutant(
        "no-diverging-epoch",
        "replica",
        FETCH,
        "if epoch < requested.last_fetched_epoch or end < requested.fetch_offset:",
        "if False:",
        "a follower keeps what the leader never had",
    ),
    Mutant(
        "serve-above-hw",
        "replica",
        FETCH,
        "partition.leo if self.follows else partition.lso if self.committed else partition.hw",
        "partition.leo if self.follows else partition.lso if self.committed else partition.leo",
        "a consumer reads what a failover takes away",
    ),
    Mutant(
        "list-offsets-above-hw",
        "replica",
        OFFSETS,
        "if request.isolation_level == READ_COMMITTED else partition.hw",
        "if request.isolation_level == READ_COMMITTED else partition.leo",
        "the end that was told goes back at a failover",
    ),
    Mutant(
        "list-offsets-of-a-new-leader",
        "replica",
        OFFSETS,
        "if leader is not None and leader.epoch_start > end and not leader.caught_up:",
        "if False:",
        "a new leader tells an older high watermark than the last one (KIP-207)",
    ),
    Mutant(
        "sequence-not-checked",
        "replica",
        PRODUCERS,
        "elif origin is CLIENT and sequence != (producer.last_sequence + 1) & MAX_SEQUENCE:",
        "elif False:",
        "a batch that came twice is written twice",
    ),
    Mutant(
        "producers-forgotten-at-truncation",
        "replica",
        TRUNCATION,
        "    for _ in producer_state_replay.restore_recent_batches(log.segments, producers, start):\n"
        "        yield NOTHING_TO_SYNC\n",
        "",
        "a batch that came twice is not known again after a failover",
    ),
    Mutant(
        "follower-writes-no-epochs",
        "replica",
        APPENDING,
        "            if latest is None or head.partition_leader_epoch > latest:",
        "            if latest is None:",
        "where logs part is looked for in the wrong epoch",
    ),
    Mutant(
        "stale-answers-are-obeyed",
        "replica",
        FOLLOWER,
        'effects on the log."""\n        if position != self.position:',
        'effects on the log."""\n        if False:',
        "a late diverging epoch cuts off what came since",
    ),
    Mutant(
        "elect-from-outside-the-isr",
        "replica",
        ELECTIONS,
        "if replica in candidates and rules.can_lead(replica)",
        "if rules.can_lead(replica)",
        "a replica that lags leads, and the others follow it down",
    ),
    Mutant(
        "unclean-stop-stays-eligible",
        "replica",
        ELECTIONS,
        "candidates = {*partition.elr, *partition.isr} - {*isr} - rules.unclean_replicas",
        "candidates = {*partition.elr, *partition.isr} - {*isr}",
        "a broker that lost its page cache is elected as if it had all",
    ),
    Mutant(
        "hw-ignores-min-isr",
        "replica",
        LEADER,
        "if hw <= self.hw or self.below_min_isr:",
        "if hw <= self.hw:",
        "what one replica alone has is read, and an eligible one is elected without it",
    ),
    Mutant(
        "isr-grows-early",
        "replica",
        LEADER,
        "offset >= max(self.hw, self.epoch_start)",
        "offset >= self.hw",
        "a new leader's high watermark is old: who has that much may lack what is committed",
    ),
    Mutant(
        "fetch-of-a-former-life-counts",
        "replica",
        LEADER,
        "(broker_epoch == -1 or broker_epoch >= follower.broker_epoch)",
        "True",
        "the high watermark rests on records that a power cut has taken since",
    ),
    Mutant(
        "isr-takes-a-former-life",
        "replica",
        ISR,
        "broker.active and epoch in (ANY_EPOCH, broker.epoch)",
        "broker.active",
        "a replica is counted in for what it had before it lost power",
    ),
    Mutant(
        "isr-of-an-old-state-accepted",
        "replica",
        ISR,
        "if proposal.partition_epoch < partition.partition_epoch:",
        "if False:",
        "a proposal that comes twice takes in who has been dropped, and lags, since",
    ),
    Mutant(
        "refused-isr-may-come-late",
        "replica",
        ISR,
        "                    records.append(_outdate_proposals(topic, proposal.partition_index))\n",
        "",
        "a copy that was overtaken takes in a replica that the high watermark waits for no more",
    ),
    Mutant(
        "leader-epoch-not-compared",
        "replica",
        PARTITION,
        "if current_leader_epoch != ANY_EPOCH and current_leader_epoch != self.leader_epoch:",
        "if False:",
        "a fetch of an older epoch counts, though its sender has cut its log off since",
    ),
    Mutant(
        "producers-outlive-truncation",
        "replica",
        TRUNCATION,
        "    log.producers = producers\n",
        "",
        "a batch that was cut off is taken for written when it comes again",
    ),
    Mutant(
        "vote-not-persisted",
        "raft",
        REPLICA,
        "            self.state = state\n            self.emit(Persist(state))",
        "            self.state = state",
        "after a restart a voter votes again in the same epoch",
    ),
    Mutant(
        "vote-for-a-shorter-log",
        "raft",
        VOTING,
        "        return up_to_date\n",
        "        return True\n",
        "the leader lacks what is committed",
    ),
    Mutant(
        "vote-by-a-damaged-log",
        "raft",
        RAFT_LOG,
        "        return self.last if self.is_whole else self.promised\n",
        "        return self.last\n",
        "a voter that lost what was committed with it elects one that never had it",
    ),
    Mutant(
        "stand-with-a-damaged-log",
        "raft",
        REPLICA,
        "(self.log.is_whole or len(self.voters) == 1)",
        "True",
        "with its own vote it leads without what it lost",
    ),
    Mutant(
        "promise-after-the-fetch",
        "raft",
        FOLLOWING,
        "                    replica.promise(replica.log.last)\n",
        "                    pass\n",
        "damage to what was acknowledged does not show",
    ),
    Mutant(
        "leader-promises-nothing",
        "raft",
        LEADING,
        "            replica.promise(OffsetAndEpoch(promised_offset, replica.epoch))\n",
        "            pass\n",
        "damage to what a leader counted itself for does not show",
    ),
    Mutant(
        "commit-by-counting-old-epochs",
        "raft",
        BOOKS,
        "return offset if offset > self.start_offset else -1",
        "return offset",
        "another leader may still replace entries of older epochs",
    ),
    Mutant(
        "apply-uncommitted-metadata",
        "raft",
        FOLLOWING,
        "        hw = min(response.high_watermark, log.end_offset)\n",
        "        hw = log.end_offset\n",
        "a follower shows metadata that is then replaced",
    ),
    Mutant(
        "controller-answers-before-commit",
        "quorum",
        CONTROLLER,
        "        await self._wait_for_commit()\n        return decision.response",
        "        return decision.response",
        "a topic that was promised goes with the controller that promised it",
    ),
    Mutant(
        "raft-leader-counts-unsynced",
        "quorum",
        QUORUM,
        "            paths = [self.log.segments.active.log_path]\n",
        "            paths = []\n",
        "a power cut takes what a majority had only in memory",
    ),
    Mutant(
        "raft-follower-counts-unsynced",
        "raft",
        FOLLOWING,
        "not self._replica.stopping and log.flushed >= log.end_offset",
        "not self._replica.stopping",
        "a power cut takes what a majority had only in memory",
    ),
    Mutant(
        "a-new-producer-keeps-the-epoch",
        "txn",
        INIT,
        "producer=Producer(txn.producer_id, epoch + 1),\n            previous_epoch=NO_EPOCH,",
        "producer=Producer(txn.producer_id, epoch),\n            previous_epoch=NO_EPOCH,",
        "two producers write as one, and each commits what the other has copied",
    ),
    Mutant(
        "who-is-shut-out-joins",
        "txn",
        JOINING,
        "    if txn.producer_epoch != producer.epoch:",
        "    if False:",
        "a zombie adds partitions to a transaction that is not its own",
    ),
    Mutant(
        "markers-forgotten-at-failover",
        "txn",
        TXN_CORE,
        "for id_, txn in self.transactions.items() if txn.state in PREPARED]",
        "for id_, txn in self.transactions.items() if False]",
        "a transaction whose coordinator died between its decision and its markers hangs",
    ),
    Mutant(
        "markers-sent-once",
        "txn",
        TXN_MARKERS,
        "                self._retry_later(ending, partitions)\n            return\n",
        "                pass\n            return\n",
        "a transaction hangs where a leader did not answer when its marker came",
    ),
    Mutant(
        "overdue-transactions-stay-open",
        "txn",
        TXN_CORE,
        "return is_misplaced or txn.is_timed_out(timestamp_ms)",
        "return is_misplaced",
        "what a copier left open holds up readers for ever",
    ),
    Mutant(
        "aborted-transactions-not-told",
        "txn",
        "server/kcli_server/log/txn_index.py",
        "if entry.first_offset < end:",
        "if False:",
        "a reader takes for committed what was aborted",
    ),
    Mutant(
        "offsets-of-aborted-transactions-count",
        "txn",
        OFFSET_STORE,
        "            for topic, partitions in offsets.items() if committed else ():",
        "            for topic, partitions in offsets.items():",
        "a copier goes on behind records that nobody has copied",
    ),
    *(Mutant(*fields) for fields in (*GROUP_BUGS, *READER_BUGS)),
)
