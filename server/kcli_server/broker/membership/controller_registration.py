"""ControllerRegistration: keeps this node's controller registered with the active controller.

Source: KIP-919.
"""

import asyncio
import logging
from collections.abc import Mapping
from uuid import UUID

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.controller_registration import ControllerRegistrationRequest, Feature, Listener
from kcli_server.broker.membership.controller_channel import ControllerChannel
from kcli_server.config import NodeConfig
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import EndPoint
from kcli_server.model.features import CONTROLLER_REGISTRATION_SINCE, SUPPORTED

logger = logging.getLogger(__name__)


class ControllerRegistration:
    def __init__(self, config: NodeConfig, channel: ControllerChannel, incarnation: UUID) -> None:
        """Prepare to register this node as a controller. `incarnation` is the unique id of this process."""
        self._config = config
        self._channel = channel
        self._incarnation = incarnation
        self._request: ControllerRegistrationRequest | None = None  # None until the first registration has ended
        self._waits_for_upgrade = False
        self._repetition: asyncio.Task[None] | None = None

    async def register(self, end_points: Mapping[str, EndPoint]) -> None:
        """Register the controller's listeners among `end_points`, as soon as a controller is active.

        Raises Rejected.
        """
        selected = (end_points[name] for name in self._config.controller_listener_names if name in end_points)
        request = ControllerRegistrationRequest(
            self._config.node_id,
            self._incarnation,
            listeners=[Listener(point.name, point.host, point.port, point.security_protocol) for point in selected],
            features=[Feature(name, *levels) for name, levels in SUPPORTED.items()],
        )
        try:
            await self._send(request)
        except Rejected as e:
            if e.code != ErrorCode.UNSUPPORTED_VERSION:
                raise
            logger.info("controller %d registers when metadata.version is upgraded: %s", request.controller_id, e)
            self._waits_for_upgrade = True
        self._request = request

    def metadata_changed(self, delta: Delta, image: Image) -> None:
        """Register again if this controller was unregistered while it runs, or the cluster was too old before."""
        if self._request is None or self._config.node_id in image.controllers:
            return
        is_due = self._config.node_id in delta.controllers_changed or self._waits_for_upgrade
        if is_due and image.metadata_version >= CONTROLLER_REGISTRATION_SINCE:
            self._waits_for_upgrade = False
            self.close()
            self._repetition = asyncio.get_running_loop().create_task(self._register_again(self._request))

    def close(self) -> None:
        if self._repetition is not None:
            self._repetition.cancel()

    async def _register_again(self, request: ControllerRegistrationRequest) -> None:
        try:
            await self._send(request)
        except Rejected as e:
            logger.warning("controller %d cannot register again: %s", request.controller_id, e)
        else:
            logger.info("controller %d registered again", request.controller_id)

    async def _send(self, request: ControllerRegistrationRequest) -> None:
        """Send the ControllerRegistration request, retrying until a controller is active. Raises Rejected."""
        last_warning = ""
        while True:
            try:
                await self._channel.request(ApiKey.CONTROLLER_REGISTRATION, request)
            except Rejected as e:
                if e.code != ErrorCode.NOT_CONTROLLER:
                    raise
                if str(e) != last_warning:  # log each reason once
                    logger.warning("node %d is waiting for a majority of the controllers: %s", request.controller_id, e)
                last_warning = str(e)
            else:
                return
