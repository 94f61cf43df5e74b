"""PeriodicTasks: what the active controller does without a request: elections, and removing delegation tokens.

Every leader.imbalance.check.interval.seconds leaders move back to the preferred replicas, if
auto.leader.rebalance.enable is set. Partitions without a leader get one by an unclean election if their topic allows
it: soon after such a config was changed, and every UNCLEAN_CHECK_MS, for changes that are not in the metadata, such as
in this node's own file. One batch is committed before the next one is decided, so that other requests are served in
between.

Expired tokens are removed every delegation.token.expiry.check.interval.ms.

Source: KIP-183, KIP-106, KIP-48; the intervals are Kafka's.
"""

import asyncio
import logging
from collections.abc import Callable

from kcli_protocol.errors import Rejected
from kcli_server.active_controller.controller import ActiveController
from kcli_server.config import NodeConfig
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller import delegation_tokens, elect_leaders
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType
from kcli_server.ports import Clock

logger = logging.getLogger(__name__)

UNCLEAN_CHECK_MS = 5 * 60_000
UNCLEAN = "unclean.leader.election.enable"
Elect = Callable[[Image, StaticConfigs], ControllerResult[bool]]


class PeriodicTasks:
    def __init__(self, config: NodeConfig, controller: ActiveController, clock: Clock) -> None:
        self._config = config
        self._controller = controller
        self._clock = clock
        self._timers: dict[Elect, asyncio.TimerHandle] = {}
        self._running: dict[Elect, asyncio.Task[None]] = {}
        self._due: set[Elect] = set()

    def lead(self) -> None:
        """Start the periodic tasks, because this node's controller has become active."""
        self.resign()
        if self._config.flag("auto.leader.rebalance.enable"):
            self._every(
                self._config.number("leader.imbalance.check.interval.seconds"), elect_leaders.elect_preferred_leaders
            )
        self._every(UNCLEAN_CHECK_MS / 1000, elect_leaders.elect_unclean_leaders)
        if self._config.values["delegation.token.secret.key"] is not None:
            self._every(
                self._config.number("delegation.token.expiry.check.interval.ms") / 1000, self._remove_expired_tokens
            )

    def _remove_expired_tokens(self, image: Image, _: StaticConfigs) -> ControllerResult[bool]:
        return delegation_tokens.remove_expired_tokens(image, self._clock.timestamp_ms())

    def resign(self) -> None:
        for timer in self._timers.values():
            timer.cancel()
        for task in self._running.values():
            task.cancel()
        self._timers.clear()
        self._running.clear()
        self._due.clear()

    def published(self, delta: Delta, image: Image) -> None:
        """Look for partitions without a leader if a changed config may allow an unclean election."""
        if not self._timers:
            return
        for resource in delta.configs_changed:
            if resource.type in (ResourceType.TOPIC, ResourceType.BROKER):
                before = delta.base.config(resource.type, resource.name).get(UNCLEAN)
                if image.config(resource.type, resource.name).get(UNCLEAN) != before:
                    self._start(elect_leaders.elect_unclean_leaders)
                    return

    def _every(self, seconds: float, elect: Elect) -> None:
        def run_and_repeat() -> None:
            self._every(seconds, elect)
            self._start(elect)

        self._timers[elect] = asyncio.get_running_loop().call_later(seconds, run_and_repeat)

    def _start(self, elect: Elect) -> None:
        self._due.add(elect)
        if elect not in self._running:
            task = self._running[elect] = asyncio.get_running_loop().create_task(self._run(elect))
            task.add_done_callback(lambda _: self._on_task_done(elect, task))

    def _on_task_done(self, elect: Elect, task: asyncio.Task[None]) -> None:
        if self._running.get(elect) is task:
            del self._running[elect]

    async def _run(self, elect: Elect) -> None:
        try:
            while elect in self._due:
                self._due.discard(elect)
                while await self._controller.decide(lambda image: elect(image, self._config.static)):
                    pass
        except Rejected as e:
            logger.info("elections will be retried later: %s", e)
