"""Leader changes caused by a random fault rule. The active controller makes them, as in a preferred election.

A coordinator is the leader of a partition of an internal topic, so groups and transactions move in the same way.
"""

import asyncio
import logging
from collections.abc import Iterable
from functools import partial
from itertools import count

from kcli_protocol.errors import Rejected
from kcli_server.broker.broker import Broker
from kcli_server.interception import random_faults
from kcli_server.interception.selector import Selector
from kcli_server.local_control.active_rules import ActiveRule
from kcli_server.metadata.controller.elect_leaders import elect_next_leaders

log = logging.getLogger(__name__)


class LeaderChanges:
    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._tasks: dict[ActiveRule, asyncio.Task[None]] = {}

    def follow(self, rules: Iterable[ActiveRule]) -> None:
        """Start a task that moves partition leaders for each random fault rule in `rules`.

        The tasks of ended rules are cancelled.

        Rules that filter by anything but topic are skipped, because a leader change affects all clients of a topic.
        """
        random_rules = [
            active for active in rules if active.rule.random and active.rule.selector._replace(topic=None) == Selector()
        ]
        for active in self._tasks.keys() - random_rules:
            self._tasks.pop(active).cancel()
        for active in random_rules:
            if active not in self._tasks:
                self._tasks[active] = asyncio.create_task(self._run(active))

    async def _run(self, active: ActiveRule) -> None:
        rule, controller = active.rule, self._broker.controller
        for number in count():
            await asyncio.sleep(random_faults.seconds_until_leader_change(rule.seed, number))
            topics = sorted(name for name in self._broker.image.topics if rule.selector.topic in (None, name))
            if not controller.active or not topics:
                continue
            topic = random_faults.choose(topics, rule.seed, "topic", number)
            try:
                changed = await controller.decide(
                    partial(elect_next_leaders, static=self._broker.config.static, name=topic)
                )
                if changed:
                    active.count_fired()
                    log.info("Fault %d: new leaders for partitions of %s: %d", rule.id, topic, changed)
            except (Rejected, OSError) as error:
                log.warning("Fault %d: the change of leaders of %s has failed: %s", rule.id, topic, error)
