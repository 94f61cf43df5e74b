"""Metrics of the controller and its quorum.

Only the active controller has the metrics of the whole cluster, so that dashboards can add up all nodes. In Apache
Kafka every controller has them, and such a sum counts an offline partition once per controller.
"""

from collections.abc import Iterator

from kcli_protocol.ids import NO_LEADER
from kcli_server.active_controller.broker_heartbeat_manager import BrokerHeartbeatManager
from kcli_server.active_controller.controller import ActiveController
from kcli_server.active_controller.election_counts import ElectionCounts
from kcli_server.metadata.image import Broker, Image
from kcli_server.metrics.metric import NO_TAGS, Metric, counter, gauge
from kcli_server.metrics.rates import Rates
from kcli_server.quorum.metadata_quorum import MetadataQuorum

CONTROLLER = "kafka.controller:type=KafkaController"
STATS = "kafka.controller:type=ControllerStats"
RAFT = "kafka.server:type=raft-metrics"
CHANNEL = "kafka.server:type=raft-channel-metrics"
METADATA = "kafka.server:type=broker-metadata-metrics"
NO_ERRORS = "Always 0: a node that cannot read or apply its metadata shuts down."
# The values of BrokerRegistrationState.
FENCED = 10
LEAVING = 20
ACTIVE = 30

A_PORTION = 2_000


def of_metadata(quorum: MetadataQuorum, image: Image, timestamp_ms: int) -> Iterator[Metric]:
    """Yield metrics of how current this node's metadata is. An idle controller writes a no-op record periodically."""
    for attribute, help_, value in (
        ("last-applied-record-offset", "The offset of the last metadata record that this node has.", image.offset),
        (
            "last-applied-record-timestamp",
            "The timestamp of the last metadata record, in milliseconds since the epoch.",
            image.timestamp_ms,
        ),
        (
            "last-applied-record-lag-ms",
            "Milliseconds since the last metadata record was written.",
            max(timestamp_ms - image.timestamp_ms, 0),
        ),
        ("metadata-load-error-count", NO_ERRORS, 0),
        ("metadata-apply-error-count", NO_ERRORS, 0),
    ):
        yield gauge(METADATA, help_, value, attribute)
    leader = quorum.core.leader_id
    for name, help_, value in (
        (
            "CurrentControllerId",
            "The id of the active controller; -1: unknown.",
            NO_LEADER if leader is None else leader,
        ),
        ("CurrentMetadataVersion", "The level of metadata.version.", image.metadata_version),
    ):
        yield gauge(f"kafka.server:type=MetadataLoader,name={name}", help_, value)


def of_controller(
    controller: ActiveController, elected: ElectionCounts, members: BrokerHeartbeatManager, image: Image
) -> Iterator[Metric | None]:
    yield gauge(f"{CONTROLLER},name=ActiveControllerCount", "1 on the active controller.", int(controller.active))
    yield counter(f"{STATS},name=UncleanLeaderElectionsPerSec", "Unclean leader elections.", elected.unclean)
    yield counter(
        f"{STATS},name=ElectionFromEligibleLeaderReplicasPerSec",
        "Elections of leaders from the eligible leader replicas.",
        elected.eligible,
    )
    yield counter(
        "kcli:type=Controller,name=ElectionsPerSec",
        "Elections of new leaders, without the first one of each partition.",
        elected.leaders,
    )
    yield counter(
        "kcli:type=Controller,name=DecisionsPerSec", "Metadata changes of this controller.", controller.appends
    )
    yield gauge(f"{CONTROLLER},name=MetadataErrorCount", NO_ERRORS, 0)
    yield gauge(
        f"{CONTROLLER},name=TimedOutBrokerHeartbeatCount",
        "Brokers that this controller fenced after a missing heartbeat.",
        members.timed_out,
    )
    if controller.active:
        yield from _of_brokers(members, image)
        yield from _of_cluster(image)


def _of_brokers(members: BrokerHeartbeatManager, image: Image) -> Iterator[Metric]:
    def registration(broker: Broker) -> int:
        return FENCED if broker.fenced else LEAVING if broker.in_controlled_shutdown else ACTIVE

    states = [((("broker", str(broker.broker_id)),), registration(broker)) for broker in image.brokers.values()]
    yield Metric(
        f"{CONTROLLER},name=BrokerRegistrationState", "30 active, 20 in controlled shutdown, 10 fenced.", states
    )
    silence = [((("broker", str(broker_id)),), ms) for broker_id, ms in members.silence_ms().items()]
    yield Metric(
        f"{CONTROLLER},name=TimeSinceLastHeartbeatReceivedMs", "Milliseconds since a broker's last heartbeat.", silence
    )


def _of_cluster(image: Image) -> Iterator[Metric | None]:
    partitions = offline = imbalanced = 0
    for _, _, partition in image.all_partitions():
        partitions += 1
        offline += partition.leader == NO_LEADER
        imbalanced += partition.leader != partition.replicas[0]
        if partitions % A_PORTION == 0:
            yield None
    fenced = sum(broker.fenced for broker in image.brokers.values())
    leaving = sum(broker.in_controlled_shutdown for broker in image.brokers.values())
    for name, help_, value in (
        ("ActiveBrokerCount", "Active brokers.", len(image.brokers) - fenced),
        ("FencedBrokerCount", "Registered brokers that are fenced.", fenced),
        ("ControlledShutdownBrokerCount", "Brokers in controlled shutdown, or stopped by one.", leaving),
        ("GlobalTopicCount", "Topics of the cluster.", len(image.topics)),
        ("GlobalPartitionCount", "Partitions of the cluster.", partitions),
        ("OfflinePartitionsCount", "Offline partitions, which have no leader.", offline),
        ("PreferredReplicaImbalanceCount", "Partitions whose leader is not their preferred replica.", imbalanced),
    ):
        yield gauge(f"{CONTROLLER},name={name}", help_, value)


def of_quorum(quorum: MetadataQuorum, controller: ActiveController, rates: Rates, now_ms: int) -> Iterator[Metric]:
    core = quorum.core
    traffic = quorum.traffic
    end = core.log.end_offset
    rate = rates.per_second("metadata records", end, now_ms)
    commits = controller.commits.summary(controller.appends, now_ms)
    leader = core.leader_id
    voted = core.voted
    for attribute, help_, value in (
        (
            "current-leader",
            "The leader of the quorum; -1: unknown.",
            NO_LEADER if leader is None else leader,
        ),
        (
            "current-vote",
            "The node that this one has voted for in this epoch; -1: none.",
            -1 if voted is None else voted.id,
        ),
        ("current-epoch", "The quorum's epoch.", core.epoch),
        ("current-state", "The role of this node in the quorum.", core.role),
        ("high-watermark", "The offset below which the metadata is committed.", core.high_watermark),
        ("log-end-offset", "The end of this node's metadata log.", end),
        ("number-of-voters", "The number of voters.", len(core.voters.ids)),
        (
            "append-records-rate",
            "Records per second that this node appends as leader.",
            rate if core.is_leader else 0.0,
        ),
        (
            "fetch-records-rate",
            "Records per second that this node fetches as follower.",
            0.0 if core.is_leader else rate,
        ),
        ("commit-latency-avg", "Milliseconds from an append to its commit.", commits.mean),
    ):
        yield gauge(RAFT, help_, value, attribute)
    for attribute, help_, value in (
        ("request-total", "Requests to other nodes of the quorum.", traffic.requests),
        ("response-total", "Responses from other nodes of the quorum.", traffic.responses),
        ("outgoing-byte-total", "Bytes of requests to other nodes of the quorum.", traffic.bytes_out),
        ("incoming-byte-total", "Bytes of responses from other nodes of the quorum.", traffic.bytes_in),
    ):
        yield Metric(CHANNEL, help_, [(NO_TAGS, value)], attribute)
