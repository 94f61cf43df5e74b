"""The acknowledged changes of topics in a simulated quorum: a config and the number of partitions.

One client changes a topic at a time. A change without a response leaves both states possible, and that topic is not
changed again: it is unknown when, if ever, the change will be applied.
"""

from random import Random

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType
from tests.sim.client import Client

CONFIG, SET = "retention.ms", 0
TOPIC = 2
MOST_PARTITIONS = 5


class Changes:
    def __init__(self) -> None:
        self.open: set[str] = set()  # topics that are being changed, or whose change had no response
        self._configs: dict[str, set[str | None]] = {}
        self._counts: dict[str, set[int]] = {}

    def __contains__(self, topic: str) -> bool:
        return topic in self._counts

    def made(self, topic: str, partitions: int) -> None:
        self._configs[topic], self._counts[topic] = {None}, {partitions}

    async def change(self, client: Client, rng: Random, topic: str) -> bool:
        """Change a topic that no other client is changing, and return whether the change was acknowledged.

        Raises Broken.
        """
        self.open.add(topic)
        (count,) = self._counts[topic]
        grows = count < MOST_PARTITIONS and rng.random() < 0.5
        succeeded = await (
            self._grow(client, topic, count + 1) if grows else self._set(client, topic, rng.randrange(1000))
        )
        if succeeded:
            self.open.discard(topic)
        return succeeded

    async def _set(self, client: Client, topic: str, number: int) -> bool:
        value = str(3_600_000 + number)
        self._configs[topic].add(value)
        resource = AlterConfigsResource(TOPIC, topic, [AlterableConfig(CONFIG, SET, value)])
        client.use_newest(ApiKey.INCREMENTAL_ALTER_CONFIGS)
        response = await client.call(ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsRequest([resource]))
        succeeded: bool = response.responses[0].error_code == ErrorCode.NONE
        if succeeded:
            self._configs[topic] = {value}
        return succeeded

    async def _grow(self, client: Client, topic: str, count: int) -> bool:
        self._counts[topic].add(count)
        client.use_newest(ApiKey.CREATE_PARTITIONS)
        request = CreatePartitionsRequest([CreatePartitionsTopic(topic, count, None)], 5000)
        response = await client.call(ApiKey.CREATE_PARTITIONS, request)
        succeeded: bool = response.results[0].error_code == ErrorCode.NONE
        if succeeded:
            self._counts[topic] = {count}
        return succeeded

    def problems(self, image: Image, topic: str) -> list[str]:
        """The differences between an existing topic and its acknowledged state."""
        value = image.config(ResourceType.TOPIC, topic).get(CONFIG)
        count = len(image.topics[topic].partitions)
        return [
            f"{topic} has {what} {actual}, which must be one of {sorted(map(str, allowed))}"
            for what, actual, allowed in (
                (CONFIG, value, self._configs[topic]),
                ("partitions", count, self._counts[topic]),
            )
            if actual not in allowed
        ]
