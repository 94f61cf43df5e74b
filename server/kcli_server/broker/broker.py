"""Broker: the object that request handlers receive, with the metadata, replicas, coordinators and connections.

The parts are created here, in dependency order. Handlers use the parts, but never replace them.
"""

from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.ids import OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC, BrokerEpoch
from kcli_protocol.messages.allocate_producer_ids import AllocateProducerIdsRequest
from kcli_server.active_controller.broker_heartbeat_manager import BrokerHeartbeatManager
from kcli_server.active_controller.controller import ActiveController
from kcli_server.background.jobs import ProcessQueue
from kcli_server.background.loop_turns import LoopTurns
from kcli_server.broker.client_telemetry import ClientTelemetry
from kcli_server.broker.configs.authorizer import configured_authorizer
from kcli_server.broker.configs.client_quotas import ClientQuotas
from kcli_server.broker.configs.dynamic_broker_config import DynamicBrokerConfig
from kcli_server.broker.configs.listener_security import ListenerSecurity
from kcli_server.broker.coordinators import group_coordinator
from kcli_server.broker.coordinators.coordinator_runtime import CoordinatorRuntime
from kcli_server.broker.coordinators.producer_id_manager import ProducerIdManager
from kcli_server.broker.coordinators.regex_matcher import RegexMatcher
from kcli_server.broker.coordinators.regex_subscriptions import RegexSubscriptions
from kcli_server.broker.coordinators.share_coordinator import ShareCoordinator
from kcli_server.broker.coordinators.share_state_client import ShareStateClient
from kcli_server.broker.coordinators.txn_coordinator import TxnCoordinator
from kcli_server.broker.coordinators.txn_marker_writer import TxnMarkerWriter
from kcli_server.broker.coordinators.txn_verification import TxnVerification
from kcli_server.broker.environment import BrokerEnvironment
from kcli_server.broker.fast_path_hooks import FastPathHooks
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.broker.membership.broker_lifecycle import BrokerLifecycle
from kcli_server.broker.membership.controller_channel import ControllerChannel, HandleForwarded
from kcli_server.broker.membership.controller_registration import ControllerRegistration
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.preferred_read_replica import ReadReplicaSelector
from kcli_server.broker.partitions.rejected_batches import RejectedBatches
from kcli_server.broker.replica_manager import ReplicaManager
from kcli_server.broker.request_metrics import RequestMetrics
from kcli_server.broker.shares.dead_letter_writer import DeadLetterWriter
from kcli_server.broker.shares.share_group_configs import ShareGroupConfig
from kcli_server.broker.shares.share_partition_manager import SharePartitionManager
from kcli_server.broker.staged_writes import StagedWrites
from kcli_server.broker.topics.auto_topic_creation import AutoTopicCreation
from kcli_server.broker.topics.internal_topics import InternalTopics
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.metadata.loader import all_but_topics, some_topics
from kcli_server.model.configs.effective import BrokerConfig
from kcli_server.model.log_configs import LogConfig
from kcli_server.ports import Network, Rng
from kcli_server.replication.fetch_sessions import FetchSessions
from kcli_server.request_context import ClientConnection


class Broker:
    """The broker state that request handlers work with.

    On a controller-only node, the state has no replicas or log directories.

    controller          this node's controller, which knows the active controller; `members` tracks broker heartbeats
    controller_channel  sends requests to the active controller, on whichever node it is
    loop_turns          spreads long work over turns of the event loop
    request_turns       does the same for short requests, of which there may be hundreds at a time
    """

    def __init__(
        self,
        environment: BrokerEnvironment,
        controller: ActiveController,
        members: BrokerHeartbeatManager,
        handle_forwarded: Callable[[Broker, ClientConnection, memoryview], Awaitable[bytes]],
        rng: Rng,
        *,
        listener_security: ListenerSecurity,
        fast_path_hooks: FastPathHooks,
    ) -> None:
        """Create the broker's parts. On the active controller, `handle_forwarded` handles forwarded client requests."""
        self.config = config = environment.config
        self.cluster_id = environment.cluster_id
        self.node_id = environment.node_id
        self.logs = environment.logs
        self.metadata = environment.metadata
        self.clock = environment.clock
        self.rng = rng
        self.listener_security = listener_security
        self.controller = controller
        self.members = members
        self._configs = DynamicBrokerConfig(config, self.logs)
        self.authorizer = configured_authorizer(config, environment.image)
        self.quotas = ClientQuotas(config, self.image.quotas, self.clock)
        self.telemetry = ClientTelemetry(self.clock, config.number("telemetry.max.bytes"))
        self.stages_plain_batches = "plain-batches" not in config.words("fast.paths.off")
        self.request_metrics = RequestMetrics()
        self.loop_turns = LoopTurns()
        self.request_turns = LoopTurns()
        self._connect(environment, partial(handle_forwarded, self), listener_security.to_controllers)
        self._make_replicas(environment, fast_path_hooks)
        self._make_coordinators(environment)
        self._make_share_groups(environment)
        self.coordinators: dict[str, CoordinatorRuntime[Any]] = {  # by the topic that each writes to
            OFFSETS_TOPIC: self.group_coordinator,
            TRANSACTIONS_TOPIC: self.txn_coordinator.shards,
            SHARE_STATE_TOPIC: self.share_coordinator.shards,
        }

    def _connect(self, environment: BrokerEnvironment, handle_forwarded: HandleForwarded, network: Network) -> None:
        """Set up the channel to the controllers, which `network` reaches."""
        self.handle_forwarded = handle_forwarded
        self.controller_channel = ControllerChannel(
            controller=self.controller,
            local=self.members.local_handlers,
            handle_forwarded=handle_forwarded,
            network=network,
            clock=self.clock,
            node_id=self.node_id,
        )
        incarnation = self.rng.uuid()
        self.lifecycle = BrokerLifecycle(environment, self.controller_channel, lambda: self.applied_offset, incarnation)
        self.controller_registration = ControllerRegistration(self.config, self.controller_channel, incarnation)
        self.broker_connections = BrokerConnections(
            environment.network, f"broker-{self.node_id}", self.metadata.address_of
        )
        self.topic_creation = AutoTopicCreation(self.controller_channel, self.clock)
        self.internal_topics = InternalTopics(self.topic_creation, self.config)

    def _make_replicas(self, environment: BrokerEnvironment, hooks: FastPathHooks) -> None:
        self.staged_writes = StagedWrites()
        self.rejected_batches = RejectedBatches(self.clock)
        self.batch_checks = ProcessQueue(self.logs.workers, "check a batch")
        self.fetch_sessions = FetchSessions(self.config.number("max.incremental.fetch.session.cache.slots"))
        self.read_replicas = ReadReplicaSelector(self.config, self.clock, environment.image)
        self.replica_manager = ReplicaManager(
            environment,
            self._configs,
            lifecycle=self.lifecycle,
            channel=self.controller_channel,
            staged_writes=self.staged_writes,
            hooks=hooks,
            role_changed=self._role_changed,
        )
        self.partition = self.replica_manager.partition
        self.throttles = self.replica_manager.throttles
        self.moves = self.replica_manager.moves

    def _make_coordinators(self, environment: BrokerEnvironment) -> None:
        config = self.config
        image = environment.image
        matching = ProcessQueue(self.logs.workers, "match names against a regular expression")
        self.regex_matcher = RegexMatcher(matching, self.clock, lambda: self.image.topics)
        self._subscriptions = RegexSubscriptions(self.regex_matcher, self.loop_turns)
        self.group_configs = group_coordinator.group_configs(config)
        self._migration_connections = BrokerConnections(  # for old groups, whose records may be many
            environment.network, f"broker-{self.node_id}-groups", self.metadata.address_of
        )
        self.group_coordinator = group_coordinator.make_group_runtime(
            environment=environment,
            configs=self.group_configs,
            broker_configs=lambda: self.configs,
            find=self.partition,
            connections=self._migration_connections,
            resolve=self._subscriptions.resolve,
        )
        self.txn_marker_writer = TxnMarkerWriter(
            self.partition, self.group_coordinator, self.clock, config.number("request.timeout.ms")
        )
        self.producer_ids = ProducerIdManager(self._allocate_producer_ids)
        self.txn_coordinator = TxnCoordinator(
            config,
            image,
            peers=self.broker_connections,
            markers=self.txn_marker_writer,
            producer_ids=self.producer_ids,
            clock=self.clock,
        )
        self.txn_verification = TxnVerification(
            node_id=self.node_id,
            image=image,
            peers=self.broker_connections,
            coordinator=self.txn_coordinator,
            backoff_ms=config.number("add.partitions.to.txn.retry.backoff.ms"),
            patience_ms=config.number("add.partitions.to.txn.retry.backoff.max.ms"),
        )

    def _make_share_groups(self, environment: BrokerEnvironment) -> None:
        config = self.config
        image = environment.image
        self.share_coordinator = ShareCoordinator(config, image, self.clock)
        self.share_state_client = ShareStateClient(
            node_id=self.node_id,
            image=image,
            coordinator=self.share_coordinator,
            connections=self.broker_connections,
            clock=self.clock,
            create_topic=self._create_share_state_topic,
        )
        self.share_configs = ShareGroupConfig(config, image, self.logs, self.clock)
        self.dead_letters = DeadLetterWriter(environment, self.share_configs, self.topic_creation)
        self.share_partitions = SharePartitionManager(
            states=self.share_state_client,
            limits=self.share_configs.limits,
            first_offset=self.share_configs.first_offset,
            write_dead_letters=self.dead_letters.write,
            clock=self.clock,
            max_sessions=config.number("group.share.max.share.sessions"),
        )

    @property
    def image(self) -> Image:
        """The committed metadata that this broker has applied last."""
        return self.metadata.image

    @property
    def broker_epoch(self) -> BrokerEpoch:
        """The epoch of this broker's registration; -1 before it has registered."""
        return self.lifecycle.broker_epoch

    @property
    def configs(self) -> BrokerConfig:
        """This broker's effective configs, merged from static, cluster-wide dynamic and per-broker dynamic values."""
        return self._configs.current(self.image)

    def set_static_config(self, name: str, value: str) -> None:
        """Replace a static broker config with a value chosen at startup, such as the port actually bound."""
        self._configs.set_static(name, value)

    def log_configs(self, topic: str) -> LogConfig:
        """The configs of a topic's logs."""
        return self._configs.log_configs(self.image, topic)

    @property
    def applied_offset(self) -> int:
        """The last metadata offset whose changes this node has applied to its replicas."""
        return self.replica_manager.applied_offset

    # Metadata changes

    def open_replicas(self) -> Iterator[None]:
        """Open this broker's assigned replicas after the logs are loaded, yielding between groups of topics.

        Metadata changes are applied from the first step on, so each step uses the latest metadata.
        """
        self.replica_manager.set_aside_stray_logs()
        self._configs.apply(self.image)
        names = list(self.image.topics)
        self.publish(all_but_topics(self.image), self.image)
        while names:
            yield
            self.publish(some_topics(self.image, names), self.image)

    def publish(self, delta: Delta, image: Image) -> None:
        """Apply a metadata update to the replicas, coordinators and quotas.

        `delta` is the change that led to `image`.
        """
        before = self.metadata.image
        self.metadata.image = image
        if self.replica_manager.metadata_changed(before, delta, image):
            for shards in self.coordinators.values():
                shards.topic_changed(image.topics.get(shards.topic))
            group_coordinator.apply_topic_changes(self.group_coordinator, before, delta, image)
            self.share_coordinator.delete_states(delta)
        self.quotas.follow(image.quotas)
        self.lifecycle.metadata_changed(delta)
        self.controller_registration.metadata_changed(delta, image)

    def _role_changed(self, partition: Partition, removed: bool) -> None:
        """Notify coordinators and share partitions that a replica changed its role, failed, or was removed."""
        self.share_partitions.role_changed(partition, removed=removed)
        coordinator = self.coordinators.get(partition.topic)
        if coordinator is not None:
            if removed:
                coordinator.remove(partition.index)
            else:
                coordinator.role_changed(partition)

    async def _create_share_state_topic(self) -> None:
        live_brokers = sum(not node.fenced for node in self.image.brokers.values())
        await self.internal_topics.create(SHARE_STATE_TOPIC, live_brokers)

    async def _allocate_producer_ids(self) -> tuple[int, int]:
        request = AllocateProducerIdsRequest(self.node_id, self.broker_epoch)
        block = await self.controller_channel.request(ApiKey.ALLOCATE_PRODUCER_IDS, request)
        return block.producer_id_start, block.producer_id_len

    def close(self) -> None:
        """Stop replicating and serving; requests that wait are rejected."""
        self.topic_creation.close()
        self.share_partitions.close()
        self.dead_letters.close()
        self._subscriptions.close()
        self._migration_connections.close()
        self.txn_verification.close()
        self.txn_coordinator.close()
        for shards in self.coordinators.values():
            shards.close()
        self.broker_connections.close()
        self.replica_manager.close()
        self.controller_channel.close()
        self.controller_registration.close()
        self.lifecycle.close()
