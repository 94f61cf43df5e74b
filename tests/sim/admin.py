"""An administrator in a simulated cluster: creates and deletes topics, and remembers the acknowledged operations."""

import asyncio
from dataclasses import dataclass, field

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import ZERO_UUID, TopicId
from kcli_protocol.messages import create_topics, delete_topics, metadata
from tests.sim.actors import LATER, Scene
from tests.sim.client import Broken, Client

RETRIED = LATER | {ErrorCode.NOT_CONTROLLER}
EXISTS, GONE = ErrorCode.TOPIC_ALREADY_EXISTS, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


@dataclass
class Admin:
    """`there` and `gone`: topics whose last acknowledged operation was a creation or a deletion. Unanswered operations
    are in neither."""

    scene: Scene
    there: dict[str, int] = field(default_factory=dict)
    gone: set[str] = field(default_factory=set)
    topic_ids: dict[str, TopicId] = field(default_factory=dict)
    _number: int = 0

    def __post_init__(self) -> None:
        self._client: Client = self.scene.new_client()
        self._client.use_newest(ApiKey.METADATA)  # which tells topic ids

    async def run(self) -> None:
        rng = self.scene.rng
        while not self.scene.stopping:
            await asyncio.sleep(rng.uniform(0.2, 3))
            extra = sorted(name for name in self.there if name.startswith("extra"))
            if extra and rng.random() < 0.4:
                await self.delete(rng.choice(extra))
            else:
                self._number += 1
                await self.create(f"extra{self._number}", rng.randint(1, 3), {})

    async def create(self, name: str, partitions: int, config: dict[str, str]) -> None:
        """Repeat the request until it is answered. If the topic exists at a later attempt, an earlier one
        created it.
        """
        rows = [create_topics.CreatableTopicConfig(key, value) for key, value in config.items()]
        topic = create_topics.CreatableTopic(name, partitions, 1, configs=rows)
        await self._insist(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest([topic], timeout_ms=5000), EXISTS)
        self.there[name] = partitions

    async def delete(self, name: str) -> None:
        del self.there[name]
        request = delete_topics.DeleteTopicsRequest([delete_topics.DeleteTopicState(name)], [name], 5000)
        await self._insist(ApiKey.DELETE_TOPICS, request, GONE)
        self.gone.add(name)

    async def _insist(
        self,
        api_key: int,
        request: create_topics.CreateTopicsRequest | delete_topics.DeleteTopicsRequest,
        done_before: ErrorCode,
    ) -> None:
        tries = 0
        while True:
            tries += 1
            try:
                answer = await self._client.call(api_key, request)
            except Broken:
                await self.scene.pause()
                continue
            rows = answer.topics if isinstance(request, create_topics.CreateTopicsRequest) else answer.responses
            code = ErrorCode(rows[0].error_code)
            if code == ErrorCode.NONE or (code == done_before and tries > 1):
                return
            assert code in RETRIED, f"{request} was told {code.name}"
            await self.scene.pause()

    async def look(self) -> dict[str, int]:
        """All topics with the number of their partitions that have a leader. Remembers the topic ids."""
        while True:
            try:
                answer = await self._client.call(ApiKey.METADATA, metadata.MetadataRequest(topics=None))
            except Broken:
                await self.scene.pause()
                continue
            for topic in answer.topics:
                if topic.topic_id != ZERO_UUID:
                    self.topic_ids[topic.name] = TopicId(topic.topic_id)
            return {topic.name: sum(row.leader_id >= 0 for row in topic.partitions) for topic in answer.topics}

    async def verify(self) -> list[str]:
        """The topics that differ from what was acknowledged."""
        topics = await self.look()
        wrong = [
            f"{name} has {topics.get(name, 0)} of {n} partitions"
            for name, n in self.there.items()
            if topics.get(name) != n
        ]
        return wrong + [f"{name} was deleted and is there" for name in sorted(self.gone & topics.keys())]
