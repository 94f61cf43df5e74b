"""Decides what it means if a partition's leader has an older epoch than the offset that a group has committed.

Either the metadata is stale, because it comes from a former leader that is cut off from the controller. That broker
lacks the newest records, so its answers must not move the group. Or the offset comes from another cluster, whose epochs
mean nothing here. A cut-off broker still lists the brokers that have replaced it, so all listed brokers are asked. Two
that agree prove nothing: they may be cut off together.
Source: KIP-320.
"""

from collections.abc import Sequence
from functools import partial

from kcli.client.consumer.partition_index import PartitionState
from kcli.client.model import TopicPartition
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.second_opinions import ClusterView
from kcli.errors import Failure, few_of
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic, MetadataResponse

NOTICE_AFTER_MS = 3_000.0  # metadata that only lags has caught up by then


class StaleLeader(Failure):
    """It has remained unknown whether these partitions have newer leaders, or their offsets are another cluster's."""

    def __init__(self, partitions: Sequence[TopicPartition], brokers: Sequence[int]) -> None:
        super().__init__(f"{_describe(partitions, brokers)}, so the leader may be cut off from its cluster.")
        self.partitions = partitions


def _describe(partitions: Sequence[TopicPartition], brokers: Sequence[int]) -> str:
    names = few_of([*map(str, partitions)])
    silent = f"broker {brokers[0]} has" if len(brokers) == 1 else f"the brokers {few_of([*map(str, brokers)])} have"
    return f"The leader of {names} has an older epoch than the committed offset, and {silent} not confirmed it"


class LeaderSurvey:
    """Asks all brokers about the partitions whose leaders are older than their commits."""

    def __init__(self, network: Network, timeout_ms: float) -> None:
        self._network = network
        self._timeout_ms = timeout_ms
        self._nodes_in_flight: set[int] = set()
        self._has_noticed = False

    def ask(self, states: Sequence[PartitionState]) -> StaleLeader | None:
        """Continue the survey for partitions that have just been delayed, and return a failure if it has timed out.

        Only those delays count as waiting, since an application whose output is blocked asks nobody.
        """
        network = self._network
        now_ms = network.now_ms()
        network.refresh_metadata()
        states_by_node: dict[int, list[PartitionState]] = {}
        waited_ms = 0.0
        for state in states:
            missing_nodes = network.topology.nodes.keys() - state.witnesses
            for node in missing_nodes:
                states_by_node.setdefault(node, []).append(state)
            if missing_nodes:
                waited_ms = max(waited_ms, state.doubted_ms)
                state.doubted_ms += max(state.wait_until_ms - now_ms, 1)
            else:
                state.has_foreign_epoch = True
        partitions = sorted(state.topic_partition for state in states if not state.has_foreign_epoch)
        nodes = sorted(states_by_node)
        if waited_ms >= self._timeout_ms:
            return StaleLeader(partitions, nodes)
        if waited_ms >= NOTICE_AFTER_MS and not self._has_noticed:
            self._has_noticed = True
            network.notice(f"{_describe(partitions, nodes)}; waiting for a newer leader")
        for node in nodes:
            if node not in self._nodes_in_flight and (connection := network.connection_to(node)):
                self._request(node, connection, states_by_node[node])
        return None

    def _request(self, node: int, connection: BrokerConnection, states: Sequence[PartitionState]) -> None:
        self._nodes_in_flight.add(node)
        names = sorted({state.topic_partition.topic for state in states})
        connection.request(
            ApiKey.METADATA,
            MetadataRequest([MetadataRequestTopic(name=name) for name in names], allow_auto_topic_creation=False),
            self._network.now_ms() + self._network.configs.request_timeout_ms,
            partial(self._on_response, node, connection, states),
        )

    def _on_response(
        self,
        node: int,
        connection: BrokerConnection,
        states: Sequence[PartitionState],
        response: MetadataResponse | None,
    ) -> None:
        self._nodes_in_flight.remove(node)
        if response is None:
            return
        opinions = ClusterView.of(response).topics
        has_newer_leader = False
        for state in states:
            name, index = state.topic_partition
            view = self._network.topology.topics.get(name)
            opinion = opinions.get(name)
            # A broker that has just started, or that has another topic of this name, knows nothing of this leader.
            if not (view and opinion and opinion.topic == view.topic):
                continue
            if index not in view.leaders or index not in opinion.leaders:
                continue
            if opinion.leaders[index].epoch > view.leaders[index].epoch:
                has_newer_leader = True
            else:
                state.witnesses |= {node}
        if has_newer_leader:
            self._network.refresh_metadata_from(connection)
