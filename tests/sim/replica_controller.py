"""The controller of the simulated partition: production decision logic, with each decision committed immediately."""

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_protocol.messages.alter_partition import (
    AlterPartitionRequest,
    BrokerState,
    RequestPartitionData,
    RequestTopicData,
)
from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, Feature, Listener
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, TopicPartitions
from kcli_server.broker.partitions.partition import Partition
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import alter_partition, brokers, elect_leaders
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.metadata.image import Partition as Registration
from kcli_server.model.features import ELR_VERSION, LATEST_METADATA_VERSION, METADATA_VERSION
from kcli_server.replication.partition_leader import ProposeIsr
from tests.sim.replica_recovery import recovered

if TYPE_CHECKING:
    from tests.sim.replica_parts import Replica
    from tests.sim.replica_world import World

CLUSTER = "a-cluster-of-tests-abc"
TOPIC = TopicId(UUID(int=500))
NODES = tuple(map(NodeId, (1, 2, 3)))
MAX_LAG_MS = 120  # how long a replica may lag and stay in the ISR
STATIC = {"min.insync.replicas": "2"}
PREFERRED = 0


class Controller:
    def __init__(self, world: World) -> None:
        self.images = [Image()]
        self.elections = 0
        self._world = world
        self._incarnations = 0
        self._open: dict[NodeId, ProposeIsr] = {}  # the last proposal of each leader
        # Keyed by identity, because two distinct proposals can compare equal.
        self._rejected: dict[int, ProposeIsr] = {}
        self.commit(
            r.FeatureLevelRecord(METADATA_VERSION, LATEST_METADATA_VERSION),
            r.FeatureLevelRecord(ELR_VERSION, 1),
            r.ConfigRecord(2, "t", "min.insync.replicas", "2"),
        )

    @property
    def image(self) -> Image:
        return self.images[-1]

    @property
    def registration(self) -> Registration:
        partition = self.image.partition(TOPIC, 0)
        assert partition is not None
        return partition

    def commit(self, *records: r.Record) -> None:
        if not records:
            return
        before = self.image.partition(TOPIC, 0)
        self.images.append(replace(apply_records(self.image, records), offset=len(self.images)))
        now = self.image.partition(TOPIC, 0)
        if now is not None and now != before:
            self.elections += before is not None and before.leader != now.leader
            if now.leader >= 0:
                self._world.hot = now.leader
            self._world.tell(
                f"the controller: leader {now.leader}, epoch {now.leader_epoch}, isr {list(now.isr)}, "
                f"elr {list(now.elr)}, partition epoch {now.partition_epoch}"
            )

    def make_topic(self) -> None:
        record = r.PartitionRecord(
            0,
            TOPIC,
            NODES,
            NODES,
            leader=NODES[0],
            leader_epoch=LeaderEpoch(0),
            partition_epoch=0,
            directories=tuple(self._directory(node) for node in NODES),
        )
        self.commit(r.TopicRecord("t", TOPIC), record)

    @staticmethod
    def _directory(node: NodeId) -> DirectoryId:
        return DirectoryId(UUID(int=1000 + node))

    def register(self, replica: Replica) -> None:
        """Register a broker again; after a clean stop it sends the epoch of its last registration."""
        self._incarnations += 1
        request = BrokerRegistrationRequest(
            replica.node,
            CLUSTER,
            UUID(int=replica.node * 1_000_000 + self._incarnations),
            [Listener("PLAINTEXT", "localhost", 9092, 0)],
            [Feature(METADATA_VERSION, 7, LATEST_METADATA_VERSION), Feature(ELR_VERSION, 0, 1)],
            None,
            log_dirs=[self._directory(replica.node)],
            previous_broker_epoch=replica.clean,
        )
        epoch = BrokerEpoch(len(self.images))
        decision = brokers.register_broker(
            self.image, STATIC, request, cluster_id=CLUSTER, new_epoch=epoch, session_alive=False
        )
        self.commit(*decision.records)
        replica.epoch = BrokerEpoch(decision.response.broker_epoch)

    def fence(self, node: NodeId) -> None:
        self.commit(*brokers.fence_broker(self.image, STATIC, node).records)

    def unfence(self, replica: Replica) -> None:
        self.commit(*brokers.unfence_broker(self.image, STATIC, replica.node).records)

    def recover(self) -> None:
        """Run unclean recovery if no replica is known to have every record.

        Once all replicas have reported their logs, the one with the longest log is elected.
        """
        self.commit(*recovered(self.image, STATIC, TOPIC, self._world.replicas))

    def elect_preferred(self) -> None:
        request = ElectLeadersRequest(PREFERRED, [TopicPartitions("t", [0])])
        self.commit(*elect_leaders.elect_leaders(self.image, STATIC, request).records)

    def proposal(self, replica: Replica, partition: Partition, proposed: ProposeIsr) -> Callable[[], bool]:
        """Return a function that sends or resends the AlterPartition request.

        The function returns False once the proposal is obsolete.

        A response applies only to its own proposal, as on a single connection. Duplicate requests can arrive at any
        time, even after another copy was rejected.
        """
        world, leader = self._world, partition.leader
        assert leader is not None
        members = [
            BrokerState(node, replica.epoch if node == replica.node else leader.broker_epoch(node))
            for node in sorted(proposed.isr)
        ]
        partition_data = RequestPartitionData(0, leader.epoch, (), members, partition_epoch=proposed.partition_epoch)
        request = AlterPartitionRequest(replica.node, replica.epoch, [RequestTopicData(TOPIC, [partition_data])])
        self._open[replica.node] = proposed

        def handle_request() -> None:
            try:
                decision = alter_partition.alter_isr(self.image, STATIC, request)
            except Rejected:
                return
            self.commit(*decision.records)
            result = decision.response.topics[0].partitions[0]
            members, epoch = frozenset(map(NodeId, result.isr)), result.partition_epoch
            world.send("controller", replica.node, lambda: on_response(ErrorCode(result.error_code), members, epoch))

        def on_response(code: ErrorCode, members: frozenset[NodeId], epoch: int) -> None:
            if partition.leader is not leader or self._open[replica.node] is not proposed:
                return
            if code == ErrorCode.INELIGIBLE_REPLICA:
                self._rejected[id(proposed)] = proposed
                partition.proposal_rejected()
            elif code == ErrorCode.NONE:
                partition.isr_committed(members, epoch)

        def send_request() -> bool:
            is_current = partition.leader is leader and leader.partition_epoch == proposed.partition_epoch
            if is_current and self._open[replica.node] is proposed and id(proposed) not in self._rejected:
                leader.proposal_sent()
                world.send(replica.node, "controller", handle_request)
            return is_current

        return send_request
