"""An administrator in a simulated cluster: creates and deletes topics, and remembers the acknowledged operations."""

import asyncio
from dataclasses import dataclass, field

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import ZERO_UUID, TopicId
from kcli_protocol.messages import create_topics, delete_topics, metadata
from tests.sim.actors import RETRIABLE, Scene
from tests.sim.client import Broken, Client

RETRIED = RETRIABLE | {ErrorCode.NOT_CONTROLLER}
EXISTS, GONE = ErrorCode.TOPIC_ALREADY_EXISTS, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


@dataclass
class Admin:
    """A simulated admin client that creates and deletes topics.

    `there` and `gone` hold the topics whose last acknowledged operation was a creation or a deletion. A topic with an
    unacknowledged operation is in neither.
    """

    scene: Scene
    there: dict[str, int] = field(default_factory=dict)
    gone: set[str] = field(default_factory=set)
    topic_ids: dict[str, TopicId] = field(default_factory=dict)
    _number: int = 0

    def __post_init__(self) -> None:
        self._client: Client = self.scene.new_client()
        self._client.use_newest(ApiKey.METADATA)  # only newer versions return topic IDs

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
        """Create a topic, retrying until the request succeeds.

        TOPIC_ALREADY_EXISTS on a retry means that an earlier attempt succeeded.
        """
        configs = [create_topics.CreatableTopicConfig(key, value) for key, value in config.items()]
        topic = create_topics.CreatableTopic(name, partitions, 1, configs=configs)
        await self._send_until_done(
            ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest([topic], timeout_ms=5000), EXISTS
        )
        self.there[name] = partitions

    async def delete(self, name: str) -> None:
        del self.there[name]
        request = delete_topics.DeleteTopicsRequest([delete_topics.DeleteTopicState(name)], [name], 5000)
        await self._send_until_done(ApiKey.DELETE_TOPICS, request, GONE)
        self.gone.add(name)

    async def _send_until_done(
        self,
        api_key: int,
        request: create_topics.CreateTopicsRequest | delete_topics.DeleteTopicsRequest,
        done_before: ErrorCode,
    ) -> None:
        tries = 0
        while True:
            tries += 1
            try:
                response = await self._client.call(api_key, request)
            except Broken:
                await self.scene.pause()
                continue
            results = response.topics if isinstance(request, create_topics.CreateTopicsRequest) else response.responses
            code = ErrorCode(results[0].error_code)
            if code == ErrorCode.NONE or (code == done_before and tries > 1):
                return
            assert code in RETRIED, f"{request} was told {code.name}"
            await self.scene.pause()

    async def look(self) -> dict[str, int]:
        """Return, for each topic, the number of its partitions that have a leader. Also records the topic IDs."""
        while True:
            try:
                response = await self._client.call(ApiKey.METADATA, metadata.MetadataRequest(topics=None))
            except Broken:
                await self.scene.pause()
                continue
            for topic in response.topics:
                if topic.topic_id != ZERO_UUID:
                    self.topic_ids[topic.name] = TopicId(topic.topic_id)
            return {
                topic.name: sum(partition.leader_id >= 0 for partition in topic.partitions) for topic in response.topics
            }

    async def verify(self) -> list[str]:
        """Describe each topic whose state differs from the acknowledged creations and deletions."""
        topics = await self.look()
        wrong = [
            f"{name} has {topics.get(name, 0)} of {n} partitions"
            for name, n in self.there.items()
            if topics.get(name) != n
        ]
        return wrong + [f"{name} was deleted and is there" for name in sorted(self.gone & topics.keys())]
