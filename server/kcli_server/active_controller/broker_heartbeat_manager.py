"""BrokerHeartbeatManager: the active controller's in-memory state about brokers, and its handlers for their requests.

The metadata log says which brokers are registered and fenced. When a broker sent its last heartbeat, how far it has
replayed the metadata, and whether its connection is open is known only to the active controller, and forgotten when it
resigns.

A broker without a heartbeat for broker.session.timeout.ms is fenced. If its connection to this controller breaks, it is
checked sooner: if its host reports, after broker.gone.grace.ms, that nothing listens on its port, the process has ended
and is not only slow, and the broker is fenced at once. A new controller checks every broker in this way, since brokers
that stopped together with the last controller have no connection that could break. Paused brokers and broken links are
fenced after the session timeout.

Source: KIP-631 (sessions), KIP-841 (controlled shutdown).
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping
from dataclasses import dataclass
from itertools import chain
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import Rejected
from kcli_protocol.ids import BrokerEpoch, NodeId
from kcli_protocol.messages.allocate_producer_ids import AllocateProducerIdsRequest, AllocateProducerIdsResponse
from kcli_protocol.messages.alter_partition import AlterPartitionRequest, AlterPartitionResponse
from kcli_protocol.messages.assign_replicas_to_dirs import AssignReplicasToDirsRequest, AssignReplicasToDirsResponse
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, BrokerRegistrationResponse
from kcli_protocol.messages.controller_registration import ControllerRegistrationRequest, ControllerRegistrationResponse
from kcli_protocol.messages.create_topics import CreateTopicsRequest, CreateTopicsResponse
from kcli_server.active_controller.controller import ActiveController
from kcli_server.active_controller.periodic_tasks import PeriodicTasks
from kcli_server.active_controller.topic_creation import create_topics
from kcli_server.config import NodeConfig
from kcli_server.metadata.controller import alter_partition, brokers, controllers, producer_ids, replica_directories
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Broker, Image
from kcli_server.ports import Clock, Network, Rng
from kcli_server.request_context import ClientConnection

logger = logging.getLogger(__name__)

FIRST_CONTACT_MS = 500  # how long a new controller assumes that a broker is alive
FENCING_CHECK_MS = 250
CONNECT_TIMEOUT_MS = 1_000


@dataclass(slots=True)
class BrokerState:
    """What the active controller knows of a broker beyond the metadata.

    last_contact_ms  its last heartbeat, or when this controller became active
    client           the broker's connection
    """

    last_contact_ms: int
    has_contacted: bool = False
    is_local: bool = False
    client: ClientConnection | None = None
    offset: int = -1  # offset of the last metadata record that the broker has replayed
    leaving_offset: int | None = None  # in a controlled shutdown: the offset that moved its last leadership


class BrokerHeartbeatManager:
    def __init__(
        self,
        config: NodeConfig,
        cluster_id: str,
        controller: ActiveController,
        network: Network,
        clock: Clock,
        rng: Rng,
    ) -> None:
        self._config = config
        self._cluster_id = cluster_id
        self._controller = controller
        self._network = network
        self._clock = clock
        self._rng = rng
        self._periodic_tasks = PeriodicTasks(config, controller, clock)
        self._brokers: dict[NodeId, BrokerState] = {}
        self.timed_out = 0  # brokers fenced because of missing heartbeats, since the start
        self._fencing_timer: asyncio.TimerHandle | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    # Becoming active, resigning

    def lead(self) -> None:
        """Restart every broker's session, because this node's controller has become active."""
        self.resign()
        now_ms = self._clock.now_ms()
        for broker in self._controller.image.brokers.values():
            self._brokers[broker.broker_id] = BrokerState(now_ms)
            if not broker.fenced and broker.broker_id != self._config.node_id:
                self._start_task(self._fence_if_stopped(broker.broker_id))
        self._schedule_fencing()
        self._periodic_tasks.lead()

    def resign(self) -> None:
        if self._fencing_timer is not None:
            self._fencing_timer.cancel()
            self._fencing_timer = None
        for task in self._tasks:
            task.cancel()
        self._brokers.clear()
        self._periodic_tasks.resign()

    def silence_ms(self) -> dict[NodeId, int]:
        """Return the time since each broker's last heartbeat. The result is empty if this controller is not active."""
        now_ms = self._clock.now_ms()
        return {broker_id: now_ms - state.last_contact_ms for broker_id, state in self._brokers.items()}

    def published(self, delta: Delta, image: Image) -> None:
        """Notify the periodic tasks that the committed metadata changed."""
        self._periodic_tasks.published(delta, image)

    def _start_task(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _schedule_fencing(self) -> None:
        self._fencing_timer = asyncio.get_running_loop().call_later(FENCING_CHECK_MS / 1000, self._fence_silent_brokers)

    def _fence_silent_brokers(self) -> None:
        self._schedule_fencing()
        now_ms = self._clock.now_ms()
        session_ms = self._config.number("broker.session.timeout.ms")
        for broker in self._controller.image.brokers.values():
            state = self._brokers.setdefault(broker.broker_id, BrokerState(now_ms))
            if not broker.fenced and now_ms - state.last_contact_ms >= session_ms:
                state.last_contact_ms = now_ms  # do not fence it again in the meantime
                self.timed_out += 1
                self._start_task(self._fence(broker.broker_id, f"no heartbeat for {session_ms} ms"))

    async def _fence(self, broker_id: NodeId, why: str) -> None:
        logger.warning("fencing broker %d: %s", broker_id, why)
        static = self._config.static
        try:
            pieces = brokers.prepare_fencing(self._controller.image, static, broker_id)[:-1]
            pieces.append(lambda image: brokers.fence_broker(image, static, broker_id))  # with the remaining partitions
            await self._controller.decide_in_turns(pieces)
        except Rejected as e:
            logger.warning("broker %d is not fenced: %s", broker_id, e)

    # Brokers that have stopped

    def _on_connection_lost(self, broker_id: NodeId, client: ClientConnection) -> None:
        state = self._brokers.get(broker_id)
        if state is not None and state.client is client:
            state.client = None
            self._start_task(self._fence_if_stopped(broker_id))

    async def _fence_if_stopped(self, broker_id: NodeId) -> None:
        """Fence a broker that has no connection to this controller, and whose port refuses connections."""
        await asyncio.sleep(self._config.number("broker.gone.grace.ms") / 1000)
        broker = self._controller.image.brokers.get(broker_id)
        if (
            broker is None
            or broker.fenced
            or self._is_connected(broker_id)
            or not await self._refuses_connections(broker)
        ):
            return
        if not self._is_connected(broker_id):
            await self._fence(broker_id, "its connection was lost, and nothing listens on its port")

    def _is_connected(self, broker_id: NodeId) -> bool:
        state = self._brokers.get(broker_id)
        return state is not None and (state.is_local or state.client is not None)

    async def _refuses_connections(self, broker: Broker) -> bool:
        """Return whether the broker's port refuses connections, which means that nothing listens on it."""
        for end_point in broker.end_points[:1]:
            try:
                async with asyncio.timeout(CONNECT_TIMEOUT_MS / 1000):
                    connection = await self._network.dial(ConnectionTest, end_point.host, end_point.port)
            except ConnectionRefusedError:
                return True
            except OSError, TimeoutError:
                return False
            connection.close()
        return False

    # Requests of brokers and controllers

    @property
    def local_handlers(self) -> Mapping[int, Callable[[Any], Awaitable[Any]]]:
        """Return, by API key, the handlers for the requests that this node sends to the active controller.

        They are called directly when this node is the active controller itself.
        """
        return {
            ApiKey.CREATE_TOPICS: self.create_topics,
            ApiKey.ALTER_PARTITION: self.alter_partition,
            ApiKey.BROKER_REGISTRATION: self.register,
            ApiKey.BROKER_HEARTBEAT: self.heartbeat,
            ApiKey.ALLOCATE_PRODUCER_IDS: self.allocate_producer_ids,
            ApiKey.CONTROLLER_REGISTRATION: self.register_controller,
            ApiKey.ASSIGN_REPLICAS_TO_DIRS: self.assign_directories,
        }

    async def register(
        self, request: BrokerRegistrationRequest, client: ClientConnection | None = None
    ) -> BrokerRegistrationResponse:
        """Register a broker. `client` is its connection, or None for this node's own broker. Raises Rejected."""
        broker_id = NodeId(request.broker_id)
        alive = client is not None and self._is_alive(broker_id)

        static = self._config.static
        cluster = self._cluster_id
        image = self._controller.image
        await self._prepare(brokers.prepare_restart(image, static, request, cluster_id=cluster, session_alive=alive))
        response = await self._controller.decide(
            lambda image: brokers.register_broker(
                image,
                static,
                request,
                cluster_id=cluster,
                new_epoch=BrokerEpoch(image.offset + 1),
                session_alive=alive,
            )
        )
        self._record_contact(broker_id, client)
        return response

    async def _prepare(self, pieces: list[Callable[[Image], ControllerResult[None]]]) -> None:
        """Commit, in batches, the partition changes that precede the state change of a broker with many replicas.

        Batching keeps the event loop responsive.
        """
        if pieces:
            await self._controller.decide_in_turns(pieces)

    def _is_alive(self, broker_id: NodeId) -> bool:
        """Return whether a registered broker may still be running.

        Such a broker is connected, or has had no time to connect yet.
        """
        state = self._brokers.get(broker_id)
        broker = self._controller.image.brokers.get(broker_id)
        if state is None or broker is None or broker.fenced:
            return False
        silent_ms = self._clock.now_ms() - state.last_contact_ms
        if not state.has_contacted:
            return silent_ms < FIRST_CONTACT_MS
        return self._is_connected(broker_id) and silent_ms < self._config.number("broker.session.timeout.ms")

    async def heartbeat(
        self, request: BrokerHeartbeatRequest, client: ClientConnection | None = None
    ) -> BrokerHeartbeatResponse:
        """Process a BrokerHeartbeat request, and return the response. Raises Rejected."""
        broker_id = NodeId(request.broker_id)
        caught_up = self._others_caught_up(broker_id)
        state: BrokerState

        def decide(image: Image) -> ControllerResult[BrokerHeartbeatResponse]:
            nonlocal state
            decision = brokers.broker_heartbeat(image, self._config.static, request, others_caught_up=caught_up)
            state = self._record_contact(broker_id, client)  # it is alive now, even if the commit takes a while
            return decision

        if request.want_shut_down:
            response: BrokerHeartbeatResponse
            response, *_ = await self._controller.decide_in_turns(chain([decide], self._shutdown_steps(broker_id)))
        else:
            await self._prepare(brokers.prepare_unfencing(self._controller.image, self._config.static, request))
            response = await self._controller.decide(decide)
        state.offset = request.current_metadata_offset
        if request.want_shut_down and state.leaving_offset is None:
            state.leaving_offset = self._controller.image.offset
        return response

    def _shutdown_steps(self, broker_id: NodeId) -> Iterator[Callable[[Image], ControllerResult[Any]]]:
        """Yield controller operations that move the remaining leaderships off a broker in controlled shutdown."""
        yield from brokers.prepare_fencing(self._controller.image, self._config.static, broker_id)

    def _record_contact(self, broker_id: NodeId, client: ClientConnection | None) -> BrokerState:
        now_ms = self._clock.now_ms()
        state = self._brokers.setdefault(broker_id, BrokerState(now_ms))
        state.last_contact_ms = now_ms
        state.has_contacted = True
        state.is_local = client is None
        if client is not None and state.client is not client:
            state.client = client
            client.on_disconnect.append(lambda: self._on_connection_lost(broker_id, client))
        return state

    def _others_caught_up(self, broker_id: NodeId) -> bool:
        """Return whether all other active brokers have caught up with a stopping broker's loss of leaderships.

        A broker has caught up once it has replayed the metadata log up to that point.
        """
        leaving = self._brokers.get(broker_id)
        others = [
            self._brokers.get(broker.broker_id)
            for broker in self._controller.image.brokers.values()
            if broker.active and broker.broker_id != broker_id
        ]
        if not others:
            return True
        if leaving is None or leaving.leaving_offset is None:
            return False
        return all(state is not None and state.offset >= leaving.leaving_offset for state in others)

    async def register_controller(self, request: ControllerRegistrationRequest) -> ControllerRegistrationResponse:
        return await self._controller.decide(lambda image: controllers.register_controller(image, request))

    async def allocate_producer_ids(self, request: AllocateProducerIdsRequest) -> AllocateProducerIdsResponse:
        return await self._controller.decide(lambda image: producer_ids.allocate_producer_ids(image, request))

    async def alter_partition(self, request: AlterPartitionRequest) -> AlterPartitionResponse:
        return await self._controller.decide(
            lambda image: alter_partition.alter_isr(image, self._config.static, request)
        )

    async def assign_directories(self, request: AssignReplicasToDirsRequest) -> AssignReplicasToDirsResponse:
        return await self._controller.decide(
            lambda image: replica_directories.assign_directories(image, self._config.static, request)
        )

    async def create_topics(self, request: CreateTopicsRequest) -> CreateTopicsResponse:
        return await create_topics(self._controller, self._config.static, self._rng, request)

    def image(self) -> Image:
        return self._controller.image


class ConnectionTest(asyncio.Protocol):
    """A connection that only tests whether a port accepts connections."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport

    def close(self) -> None:
        self._transport.close()
