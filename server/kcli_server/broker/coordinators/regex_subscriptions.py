"""RegexSubscriptions: finds the topics that the regular expressions of consumer groups match.

A group gets the result when all its expressions are resolved. Further requests of the group are ignored until then: its
next heartbeat repeats them.
Source: KIP-848.
"""

import asyncio
import logging
from functools import partial

from kcli_protocol.errors import Rejected
from kcli_server.background.loop_turns import ENTRIES_PER_TURN, LoopTurns
from kcli_server.broker.coordinators.coordinator_shard import CoordinatorShard
from kcli_server.broker.coordinators.regex_matcher import RegexMatcher
from kcli_server.groups.consumer.consumer_group_update import ResolveRegexes
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard

logger = logging.getLogger(__name__)


class RegexSubscriptions:
    def __init__(self, regexes: RegexMatcher, loop_turns: LoopTurns) -> None:
        self._regexes, self._lane = regexes, loop_turns
        self._tasks: dict[str, asyncio.Task[None]] = {}  # by group

    def resolve(self, shard: CoordinatorShard[GroupCoordinatorShard], request: ResolveRegexes) -> None:
        if request.group_id not in self._tasks:
            task = asyncio.get_running_loop().create_task(self._resolve(shard, request))
            self._tasks[request.group_id] = task
            task.add_done_callback(partial(self._done, request.group_id))

    def _done(self, group_id: str, task: asyncio.Task[None]) -> None:
        del self._tasks[group_id]
        if not task.cancelled() and (error := task.exception()) is not None:
            logger.error("The regular expressions of group %s cannot be resolved", group_id, exc_info=error)

    async def _resolve(self, shard: CoordinatorShard[GroupCoordinatorShard], request: ResolveRegexes) -> None:
        group_id, matches = request.group_id, dict[str, frozenset[str]]()
        for regex in request.regexes:
            is_used = partial(shard.core.uses_regex, group_id, regex)
            try:
                topics = sorted(await self._regexes.matching_topics(regex, is_used))
            except Rejected as error:  # an older version may have accepted it
                logger.warning("The regular expression %.80s of group %s matches nothing: %s", regex, group_id, error)
                topics = []
            visible = set[str]()
            for position in range(0, len(topics), ENTRIES_PER_TURN):
                await self._lane.next_turn()
                visible.update(filter(request.can_see_topic, topics[position : position + ENTRIES_PER_TURN]))
            matches[regex] = frozenset(visible)
        shard.decide_unawaited(
            lambda core, now: core.on_regexes_resolved(group_id, matches, request.topic_changes, now)
        )

    def close(self) -> None:
        for task in self._tasks.values():
            task.cancel()
