"""Metrics of the groups and transactions that this node coordinates."""

from collections import Counter
from collections.abc import Iterator
from operator import attrgetter

from kcli_server.broker.broker import Broker
from kcli_server.groups.classic.classic_group import ClassicGroupState
from kcli_server.groups.streams.topology_description import DescriptionUse
from kcli_server.metrics.metric import COUNT, Metric, counter, gauge
from kcli_server.txn.transaction_metadata import TransactionState as TxnState

CLASSIC = "kafka.coordinator.group:type=GroupMetadataManager"
GROUPS = "kafka.server:type=group-coordinator-metrics"
TRANSACTIONS = "kcli:type=Transactions"
DEAD_LETTERS = "kafka.server:type=ShareGroupMetrics,name=DeadLetterQueue"
SHARES = "kcli:type=ShareGroups"
PROTOCOLS = ("classic", "consumer", "share", "streams")
DESCRIPTIONS = "streams-group-topology-description"
STATES = {  # of groups, for each protocol
    "classic": (*map(str, ClassicGroupState), "Dead"),
    "consumer": ("Empty", "Assigning", "Reconciling", "Stable", "Dead"),
    "share": ("Empty", "Stable", "Dead"),
    "streams": ("Empty", "NotReady", "Assigning", "Reconciling", "Stable", "Dead"),
}
REBALANCES = {"classic": "group-completed"}  # the others: by the protocol's name
A_PORTION = 1_000


def of_groups(broker: Broker) -> Iterator[Metric | None]:
    states = Counter[tuple[str, str]]()
    members = Counter[str]()
    offsets = 0
    visited = 0
    for shard in broker.group_coordinator:
        for group in list(shard.core.groups.values()):
            states[group.group_type, group.state_name] += 1
            members[group.group_type] += len(group.members)
            offsets += sum(map(len, shard.core.offsets.offsets_of(group.group_id).values()))
            visited += 1
            if visited % A_PORTION == 0:
                yield None
    count = {protocol: sum(n for (kind, _), n in states.items() if kind == protocol) for protocol in PROTOCOLS}
    yield gauge(f"{CLASSIC},name=NumGroups", "Groups of the classic protocol.", count["classic"])
    for state in ClassicGroupState:
        help_ = f"Groups of the classic protocol in state {state}."
        yield gauge(f"{CLASSIC},name=NumGroups{state}", help_, states["classic", state])
    yield gauge(f"{CLASSIC},name=NumOffsets", "Committed offsets of groups.", offsets)
    yield gauge(GROUPS, "Committed offsets of groups.", offsets, "offset-count")
    by_protocol = [((("protocol", protocol),), number) for protocol, number in count.items()]
    yield Metric(GROUPS, "Groups by protocol.", by_protocol, "group-count")
    for protocol, state_names in STATES.items():
        by_state = [((("state", state),), states[protocol, state]) for state in state_names]
        yield Metric(GROUPS, f"Groups of the protocol {protocol} by state.", by_state, f"{protocol}-group-count")
    member_samples = [((("protocol", protocol),), members[protocol]) for protocol in PROTOCOLS]
    yield Metric("kcli:type=Groups,name=Members", "Members of groups by protocol.", member_samples)
    counts = broker.group_coordinator.counts
    for protocol in PROTOCOLS:
        attribute = f"{REBALANCES.get(protocol, f'{protocol}-group')}-rebalance-count"
        yield gauge(GROUPS, f"Rebalances of {protocol} groups since the start.", counts[protocol], attribute)
    for use in DescriptionUse:
        yield gauge(GROUPS, f"{use.words} since the start.", counts[use], f"{DESCRIPTIONS}-{use}-count")


def of_dead_letters(broker: Broker) -> Iterator[Metric]:
    """Yield dead-letter queue metrics for each share group that has had a dead-letter record.

    Lost records are also counted in total, so that alerts see the first loss.
    """
    by_group = [((("group", group_id),), counts) for group_id, counts in broker.dead_letters.counts.items()]
    for bean, help_, number in (
        (f"{DEAD_LETTERS}RecordCount", "Records written to a dead-letter queue (DLQ).", attrgetter("written")),
        (f"{DEAD_LETTERS}TotalProduceRequestsPerSec", "Produce requests to a DLQ.", attrgetter("requests")),
        (
            f"{DEAD_LETTERS}FailedProduceRequestsPerSec",
            "Failed produce requests to a DLQ.",
            attrgetter("failed_requests"),
        ),
        (
            f"{SHARES},name=DeadLettersLostByGroupPerSec",
            "Records that could not be written to a DLQ.",
            attrgetter("lost"),
        ),
    ):
        yield Metric(bean, help_, [(tags, number(counts)) for tags, counts in by_group], COUNT)
    lost = broker.dead_letters.lost
    yield counter(
        f"{SHARES},name=DeadLettersLostPerSec", "Records of all groups that could not be written to a DLQ.", lost
    )


def of_transactions(broker: Broker) -> Iterator[Metric | None]:
    states = Counter[str]()
    oldest_ms = None
    visited = 0
    for shard in broker.txn_coordinator.shards:
        for _, txn in list(shard.core.list_transactions()):
            states[txn.state.label] += 1
            if txn.state is TxnState.ONGOING:
                oldest_ms = txn.started_ms if oldest_ms is None else min(oldest_ms, txn.started_ms)
            visited += 1
            if visited % A_PORTION == 0:
                yield None
    labels = [state.label for state in TxnState if state not in (TxnState.DEAD, TxnState.PREPARE_EPOCH_FENCE)]
    samples = [((("state", label),), states[label]) for label in labels]
    yield Metric(f"{TRANSACTIONS},name=Ids", "Transactional ids by state; Ongoing: the transaction is open.", samples)
    age_ms = 0 if oldest_ms is None else max(broker.clock.timestamp_ms() - oldest_ms, 0)
    yield gauge(f"{TRANSACTIONS},name=OldestOpenMs", "Age of the oldest open transaction; 0: none is open.", age_ms)
    counts = broker.txn_coordinator.shards.counts
    ended = [((("result", label),), counts[label]) for label in ("CompleteCommit", "CompleteAbort")]
    yield Metric(f"{TRANSACTIONS},name=EndedPerSec", "Completed transactions.", ended, COUNT)
    yield counter(f"{TRANSACTIONS},name=AbortedPerSec", "Aborted transactions.", counts["CompleteAbort"])
