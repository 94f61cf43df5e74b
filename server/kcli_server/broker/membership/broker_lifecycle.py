"""BrokerLifecycle: registration of this broker, its heartbeats, and its controlled shutdown.

All requests go to the active controller through the controller channel, on this node or another.

Source: KIP-631 (registration, fencing, heartbeats), KIP-841 (shutdown), KIP-858 (directories), KIP-1066 (cordons).
"""

import asyncio
import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from uuid import UUID

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch, NodeId
from kcli_protocol.messages import broker_registration
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from kcli_server.broker.environment import BrokerEnvironment
from kcli_server.broker.membership.controller_channel import ControllerChannel
from kcli_server.log.log_dir import LogDir
from kcli_server.metadata.controller.configs import CORDONED
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import EndPoint
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.features import CORDONED_SINCE, SUPPORTED, unsupported_level

logger = logging.getLogger(__name__)

UNREGISTERED = BrokerEpoch(-1)
RETRY_MS = 50
CATCH_UP_MS = 10_000  # how long a rejected node reads the metadata to find the reason
SHUTDOWN_SEARCH_MS = 1_000  # how long a stopping node searches for an active controller
SHUTDOWN_RESPONSE_MS = 10_000  # response timeout: the controller may first elect thousands of leaders
SHUTDOWN_MS = 60_000  # how long a stopping node waits until other brokers lead its partitions
HEARTBEAT_MS = 3_000  # timeout of one heartbeat
# How long the response to a change of cordoned.log.dirs waits until the controller knows the directories.
CORDON_MS = 5_000
NOT_REGISTERED = (ErrorCode.STALE_BROKER_EPOCH, ErrorCode.BROKER_ID_NOT_REGISTERED)
RETRIABLE = (ErrorCode.NOT_CONTROLLER, ErrorCode.DUPLICATE_BROKER_REGISTRATION, ErrorCode.REQUEST_TIMED_OUT)


class BrokerLifecycle:
    """Registers this broker at startup. `broker_epoch` is the epoch of that registration, or UNREGISTERED."""

    def __init__(
        self,
        environment: BrokerEnvironment,
        channel: ControllerChannel,
        applied_offset: Callable[[], int],
        incarnation: UUID,
    ) -> None:
        """Set up the broker's lifecycle.

        applied_offset  the last metadata offset whose changes this node has applied to its replicas
        incarnation     identifies this process
        """
        self._config = environment.config
        self._cluster_id = environment.cluster_id
        self._logs = environment.logs
        self._metadata = environment.metadata
        self._clock = environment.clock
        self._node_id = environment.node_id
        self._channel = channel
        self._applied_offset = applied_offset
        self._incarnation = incarnation
        self._end_points: Mapping[str, EndPoint] = {}  # the endpoints that this node registered, by listener name
        self._new_metadata = asyncio.Event()
        self._heartbeat_due = asyncio.Event()  # set: send the next heartbeat at once
        self._heartbeats: asyncio.Task[None] | None = None
        self.broker_epoch = UNREGISTERED
        self._reported_offline: frozenset[UUID] = frozenset()  # failed directories that the controller knows
        self._warnings: set[str] = set()  # warnings logged since the last accepted heartbeat

    # Start

    async def register_broker(self, end_points: Mapping[str, EndPoint]) -> None:
        """Register this broker, still fenced, and wait until it has the metadata up to its registration.

        end_points: where this node can be reached, by listener name.

        Raises Rejected: the controller rejects this broker, or initial.broker.registration.timeout.ms is over.
        """
        self._end_points = end_points
        last_warning = ""
        deadline = self._clock.now_ms() + self._config.number("initial.broker.registration.timeout.ms")
        while True:
            try:
                await self._register()
                break
            except Rejected as e:
                if e.code == ErrorCode.UNSUPPORTED_VERSION:
                    raise Rejected(e.code, await self._describe_unsupported_level()) from e
                if e.code not in RETRIABLE:
                    raise
                reason = self._describe_rejection(e)
                if self._clock.now_ms() >= deadline:
                    raise Rejected(e.code, f"Broker {self._node_id} could not register in time: {reason}") from e
                if reason != last_warning:  # log each reason once
                    logger.warning("broker %d is not registered yet: %s", self._node_id, reason)
                last_warning = reason
            await asyncio.sleep(RETRY_MS / 1000)
        await self._wait_for_image(lambda image: image.offset >= self.broker_epoch)

    async def _describe_unsupported_level(self) -> str:
        """Explain why the controller rejected this node's registration with UNSUPPORTED_VERSION.

        The rejection has no message, so the reason is taken from the metadata that this node fetches meanwhile.
        """
        with suppress(TimeoutError):
            async with asyncio.timeout(CATCH_UP_MS / 1000):
                await self._wait_for_image(lambda image: unsupported_level(image.features) is not None)
        reason = unsupported_level(self._metadata.image.features)
        if reason is None:
            return (
                "The controller rejected this node's feature levels. `kcli features describe` shows those of the "
                "cluster."
            )
        return f"This node is too old for its cluster, whose {reason}"

    def _describe_rejection(self, rejected: Rejected) -> str:
        if rejected.code != ErrorCode.DUPLICATE_BROKER_REGISTRATION:
            return str(rejected)
        node_id = self._node_id
        registered = self._metadata.image.brokers.get(node_id)
        end_points = () if registered is None else registered.end_points
        address = "".join(f", at {end_point.host}:{end_point.port}" for end_point in end_points[:1])
        return (
            f"a broker {node_id} is registered{address}, and alive. If that was this node before a crash, its session "
            "expires within broker.session.timeout.ms; otherwise, give each node a unique node.id."
        )

    async def _register(self) -> None:
        """Register this broker with the active controller. Raises Rejected."""
        names = [listener.name for listener in self._config.advertised_listeners]
        request = broker_registration.BrokerRegistrationRequest(
            broker_id=self._node_id,
            cluster_id=self._cluster_id,
            incarnation_id=self._incarnation,
            listeners=[
                broker_registration.Listener(
                    end_point.name, end_point.host, end_point.port, end_point.security_protocol
                )
                for end_point in _select(self._end_points, names)
            ],
            features=[broker_registration.Feature(name, *levels) for name, levels in SUPPORTED.items()],
            rack=self._config.rack,
            log_dirs=[directory.directory_id for directory in self._logs.dirs if directory.directory_id is not None],
            previous_broker_epoch=self._logs.clean_epoch,
        )
        response = await self._channel.request(ApiKey.BROKER_REGISTRATION, request)
        self.broker_epoch = BrokerEpoch(response.broker_epoch)

    async def unfence(self) -> None:
        """Send heartbeats until the controller unfences this broker, and this node has that metadata.

        Raises Rejected: the controller rejects this broker. While no controller is active, it retries.
        """
        while await self._is_fenced():
            with suppress(TimeoutError):  # the broker may have to replay more metadata first
                async with asyncio.timeout(RETRY_MS / 1000):
                    await self._new_metadata.wait()
        self._heartbeats = asyncio.get_running_loop().create_task(self._send_heartbeats())
        await self._wait_for_image(
            lambda image: self._node_id in image.brokers and not image.brokers[self._node_id].fenced
        )

    async def _is_fenced(self) -> bool:
        try:
            return (await self._heartbeat()).is_fenced
        except Rejected as e:
            if e.code not in RETRIABLE:
                raise
            self._warn_once(f"broker {self._node_id} is not unfenced yet", e)
            return True

    async def _wait_for_image(self, condition: Callable[[Image], bool]) -> None:
        """Wait until the metadata image satisfies a condition."""
        while not condition(self._metadata.image):
            await self._new_metadata.wait()

    def metadata_changed(self, delta: Delta) -> None:
        """Wake tasks that wait for metadata, and send a heartbeat early if the change requires one.

        A broker in controlled shutdown waits until this node reports the new metadata offset. Newly cordoned
        directories are also reported at once, because the controller places new replicas there until it knows.
        """
        self._new_metadata.set()
        self._new_metadata = asyncio.Event()
        if delta.brokers_changed:
            self._heartbeat_if_broker_is_stopping(delta.brokers_changed)
        if (delta.configs_changed or delta.features_changed) and self._has_unreported_cordons(self._metadata.image):
            self.heartbeat_now()

    def metadata_applied(self) -> None:
        """After applying the image, send a heartbeat at once if a broker in controlled shutdown is waiting for it."""
        brokers = self._metadata.image.brokers
        self._heartbeat_if_broker_is_stopping([node for node in brokers if not brokers[node].fenced])

    def _heartbeat_if_broker_is_stopping(self, changed: Iterable[NodeId]) -> None:
        brokers = self._metadata.image.brokers
        if any(node in brokers and brokers[node].in_controlled_shutdown for node in changed):
            self.heartbeat_now()

    # Heartbeats

    def heartbeat_now(self) -> None:
        """Send the next heartbeat at once, for example to report a failed directory or to contact a new controller."""
        self._heartbeat_due.set()

    async def _send_heartbeats(self) -> None:
        interval_s = self._config.number("broker.heartbeat.interval.ms") / 1000
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(interval_s):
                    await self._heartbeat_due.wait()
            self._heartbeat_due.clear()
            try:
                await self._heartbeat()
                if self._warnings:
                    logger.info("the controller accepts the heartbeats of broker %d again", self._node_id)
                self._warnings.clear()
            except Rejected as e:
                if e.code in NOT_REGISTERED:
                    self._warn_once(f"broker {self._node_id} has lost its registration; restart it to register", e)
                else:
                    self._warn_once(
                        f"the controller does not accept the heartbeats of broker {self._node_id}, and will fence it", e
                    )

    async def restore_registration(self) -> None:
        """Register this broker again if it was removed with UnregisterBroker. Raises Rejected.

        This is part of resetting the cluster.
        """
        if self._node_id not in self._metadata.image.brokers:
            await self._register()
            self.heartbeat_now()

    def _warn_once(self, what: str, error: Rejected) -> None:
        """Log `what` and the error as a warning, unless an earlier heartbeat has already logged the same text."""
        text = f"{what}: {error}"
        if text not in self._warnings:
            logger.warning("%s", text)
        self._warnings.add(text)

    # Shutdown

    async def shut_down(self) -> None:
        """Run a controlled shutdown: move partition leaderships to other brokers, so that clients need no timeout."""
        self.close()
        if not self._config.flag("controlled.shutdown.enable"):
            return
        deadline = self._clock.now_ms() + SHUTDOWN_MS
        try:
            while not (await self._heartbeat(want_shut_down=True)).should_shut_down:
                if self._clock.now_ms() >= deadline:
                    logger.warning(
                        "stopping although other brokers have not taken over all partitions within %d s",
                        SHUTDOWN_MS // 1000,
                    )
                    return
                await asyncio.sleep(RETRY_MS / 1000)
        except Rejected as e:
            logger.warning("broker %d stops without handing over its partitions: %s", self._node_id, e)

    def close(self) -> None:
        if self._heartbeats is not None:
            self._heartbeats.cancel()
            self._heartbeats = None

    async def _heartbeat(self, *, want_shut_down: bool = False) -> BrokerHeartbeatResponse:
        request = BrokerHeartbeatRequest(
            self._node_id,
            self.broker_epoch,
            self._applied_offset(),
            want_shut_down=want_shut_down,
            offline_log_dirs=self._offline_directories(),
            cordoned_log_dirs=self._cordoned_directories(),
        )
        timeout_ms = SHUTDOWN_SEARCH_MS if want_shut_down else HEARTBEAT_MS
        response: BrokerHeartbeatResponse = await self._channel.request(
            ApiKey.BROKER_HEARTBEAT,
            request,
            timeout_ms=timeout_ms,
            response_ms=SHUTDOWN_RESPONSE_MS if want_shut_down else None,
        )
        self._reported_offline = frozenset(request.offline_log_dirs)
        return response

    def has_reported_failed(self, directory: LogDir) -> bool:
        """Whether the controller knows that this directory has failed."""
        return directory.directory_id in self._reported_offline

    def _offline_directories(self) -> Sequence[UUID]:
        dirs = self._logs.dirs
        return [
            directory.directory_id
            for directory in dirs
            if directory.offline is not None and directory.directory_id is not None
        ]

    async def wait_for_cordons(self, value: str | None) -> None:
        """Wait until this broker has the new value of cordoned.log.dirs, and the controller knows these directories.

        The wait ends after CORDON_MS in any case: the value is stored, and later heartbeats report it.
        """

        def is_in_effect(image: Image) -> bool:
            has_value = image.config(ResourceType.BROKER, str(self._node_id)).get(CORDONED) == value
            return has_value and not self._has_unreported_cordons(image)

        with suppress(TimeoutError):
            async with asyncio.timeout(CORDON_MS / 1000):
                await self._wait_for_image(is_in_effect)

    def _has_unreported_cordons(self, image: Image) -> bool:
        registration = image.brokers.get(self._node_id)
        if registration is None or image.metadata_version < CORDONED_SINCE:
            return False
        return set(registration.cordoned_directories) != set(self._cordoned_directories())

    def _cordoned_directories(self) -> Sequence[UUID]:
        logs = self._logs
        return [
            directory.directory_id
            for directory in logs.dirs
            if directory.path in logs.cordoned and directory.directory_id is not None
        ]


def _select(end_points: Mapping[str, EndPoint], names: Sequence[str]) -> list[EndPoint]:
    return [end_points[name] for name in names if name in end_points]
