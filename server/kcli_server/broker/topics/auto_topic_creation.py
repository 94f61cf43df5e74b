"""AutoTopicCreation: creates topics when they are first needed, by clients or by the coordinators.

However many clients need a topic, the controller gets one request. Responses to clients wait only briefly for the
creation: a client that gets "unknown topic" retries, but a waiting client does not learn about other topics either.
Source: KIP-4, KIP-204 and KIP-487 (automatic topic creation), KIP-590.
"""

import asyncio
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import INTERNAL_TOPICS
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicResult, CreateTopicsRequest
from kcli_server.broker.membership.controller_channel import NO_CONTROLLER, ControllerChannel
from kcli_server.config import NodeConfig
from kcli_server.ports import Clock

CLIENT_WAIT_MS = 500  # how long a response waits, if a controller is active
REQUEST_TIMEOUT_MS = 5_000  # timeout of the request
CREATED = (ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS)
# For these errors clients get "unknown topic", which they retry. Others make them give up, as they should.
RETRIABLE = (*NO_CONTROLLER, ErrorCode.INVALID_REPLICATION_FACTOR, ErrorCode.REQUEST_TIMED_OUT)


class _PendingCreation(NamedTuple):
    task: asyncio.Task[dict[str, CreatableTopicResult]]
    wait_until_ms: int


class AutoTopicCreation:
    def __init__(self, channel: ControllerChannel, clock: Clock) -> None:
        self._channel = channel
        self._clock = clock
        self._pending: dict[str, _PendingCreation] = {}

    async def create(self, topics: Sequence[CreatableTopic]) -> dict[str, CreatableTopicResult]:
        """Create topics, and return the controller's result for each topic whose result arrived in time.

        If no controller is active or responds, the results have that error.
        """
        new = {topic.name: topic for topic in topics if topic.name not in self._pending}
        if new:
            task = asyncio.get_running_loop().create_task(self._request_creation(list(new.values())))
            self._pending |= dict.fromkeys(new, _PendingCreation(task, self._clock.now_ms() + CLIENT_WAIT_MS))
            task.add_done_callback(lambda _: self._clear_pending(new))
        awaited = {self._pending[topic.name] for topic in topics}
        if not awaited:
            return {}
        remaining_ms = max(creation.wait_until_ms for creation in awaited) - self._clock.now_ms()
        done, _ = await asyncio.wait([creation.task for creation in awaited], timeout=max(remaining_ms, 0) / 1000)
        results = {name: result for task in done if not task.cancelled() for name, result in task.result().items()}
        return {topic.name: results[topic.name] for topic in topics if topic.name in results}

    async def create_missing(self, config: NodeConfig, names: Sequence[str]) -> dict[str, ErrorCode]:
        """Create topics with this broker's defaults, and return the error code of each topic whose creation failed.

        Internal topics are not created here: the coordinators create them with special configs.
        """
        partitions = config.number("num.partitions")
        replicas = config.number("default.replication.factor")
        topics = [CreatableTopic(name, partitions, replicas) for name in names if name not in INTERNAL_TOPICS]
        codes = {name: ErrorCode(result.error_code) for name, result in (await self.create(topics)).items()}
        return {
            name: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if code in RETRIABLE else code
            for name, code in codes.items()
            if code not in CREATED
        }

    def close(self) -> None:
        for creation in self._pending.values():
            creation.task.cancel()

    async def validate(self, topic: CreatableTopic) -> CreatableTopicResult:
        """Return the controller's result for a validate-only CreateTopics request. Nothing is created."""
        return (await self._request_creation([topic], validate_only=True))[topic.name]

    async def _request_creation(
        self, topics: Sequence[CreatableTopic], *, validate_only: bool = False
    ) -> dict[str, CreatableTopicResult]:
        request = CreateTopicsRequest(topics, validate_only=validate_only)
        try:
            response = await self._channel.request(
                ApiKey.CREATE_TOPICS, request, timeout_ms=0, response_ms=REQUEST_TIMEOUT_MS
            )
        except Rejected as e:  # the controller rejects the whole request, or none is active
            rejected = CreatableTopicResult(error_code=e.code, error_message=e.message)
            return {topic.name: rejected for topic in topics}
        return {result.name: result for result in response.topics}

    def _clear_pending(self, names: Iterable[str]) -> None:
        for name in names:
            del self._pending[name]
