"""A share group's configs for reading and for its dead-letter queue: the group's overrides, or the broker's defaults.

Source: KIP-932, KIP-1222, KIP-1191 (dead letters).
"""

import asyncio
import re
from collections.abc import Callable

from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.timestamp_lookup import offset_by_timestamp
from kcli_server.config import NodeConfig
from kcli_server.log.log_manager import LogManager
from kcli_server.metadata.configs_lookup import broker_configs, group_bounds, topic_config
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.configs.group import within_bounds
from kcli_server.model.features import DEAD_LETTERS_SINCE, SHARE_VERSION
from kcli_server.ports import Clock
from kcli_server.shares.dead_letters import DeadLetterTopic
from kcli_server.shares.record_deliveries import ShareGroupLimits

EARLIEST, LATEST = "earliest", "latest"
_PARTS = re.compile(r"([0-9.]+)([DHMS])")
_SECONDS = {"D": 86_400, "H": 3_600, "M": 60, "S": 1}


class ShareGroupConfig:
    def __init__(self, config: NodeConfig, image: Callable[[], Image], logs: LogManager, clock: Clock) -> None:
        self._config = config
        number = config.number
        self._defaults = ShareGroupLimits(
            number("group.share.delivery.count.limit"),
            number("group.share.partition.max.record.locks"),
            number("group.share.record.lock.duration.ms"),
        )
        self._bounds = group_bounds(config.configs)
        self._image = image
        self._logs = logs
        self._clock = clock

    def limits(self, group_id: str) -> ShareGroupLimits:
        group_config, defaults = self._image().config(ResourceType.GROUP, group_id), self._defaults
        if not group_config:
            return defaults
        group_config = within_bounds(group_config, self._bounds)
        return ShareGroupLimits(
            int(group_config.get("share.delivery.count.limit", defaults.max_deliveries)),
            int(group_config.get("share.partition.max.record.locks", defaults.max_in_flight)),
            int(group_config.get("share.record.lock.duration.ms", defaults.lock_duration_ms)),
            group_config.get("share.renew.acknowledge.enable", "true").lower() == "true",
            bool(group_config.get("errors.deadletterqueue.topic.name"))
            and self._image().feature(SHARE_VERSION) >= DEAD_LETTERS_SINCE,
        )

    def dead_letter_topic(self, group_id: str) -> DeadLetterTopic:
        """Return the current state of the group's dead-letter topic, and the configs that decide its validity."""
        image, static = self._image(), self._config.static
        name = image.config(ResourceType.GROUP, group_id).get("errors.deadletterqueue.topic.name", "")
        configs = broker_configs(image, static, self._config.node_id)
        return DeadLetterTopic(
            name,
            name in image.topics,
            topic_config(image, static, name, "errors.deadletterqueue.group.enable") is True,
            str(configs.value("errors.deadletterqueue.topic.name.prefix")),
            configs.value("errors.deadletterqueue.auto.create.topics.enable") is True,
        )

    def copies_dead_records(self, group_id: str) -> bool:
        """Return whether the group's dead-letter records include the key and value of the original records."""
        group_config = self._image().config(ResourceType.GROUP, group_id)
        return group_config.get("errors.deadletterqueue.copy.record.enable", "").lower() == "true"

    def max_message_bytes(self, topic: str) -> int:
        """The largest record batch that this topic accepts."""
        value = topic_config(self._image(), self._config.static, topic, "max.message.bytes")
        assert isinstance(value, int)
        return value

    def reads_committed(self, group_id: str) -> bool:
        """Whether the group reads only records of committed transactions."""
        group_config = self._image().config(ResourceType.GROUP, group_id)
        return group_config.get("share.isolation.level", "").lower() == "read_committed"

    async def first_offset(self, group_id: str, partition: Partition) -> int:
        """Return the offset at which a group starts reading a partition (share.auto.offset.reset). Raises Rejected."""
        group_config = self._image().config(ResourceType.GROUP, group_id)
        reset = group_config.get("share.auto.offset.reset", LATEST)
        if reset.lower() == EARLIEST:
            return partition.log_start_offset
        if reset.lower() != LATEST:
            since_ms = self._clock.timestamp_ms() - _ms(reset.upper())
            record = await offset_by_timestamp(self._logs, partition.log, since_ms, partition.log.log_start_offset)
            if record is not None:
                return record[1]
        leader = partition.require_leader()
        if leader.epoch_start > partition.hw:  # a new leader does not know yet what the previous one committed
            high_watermark_known = asyncio.get_running_loop().create_future()
            partition.high_watermark_waiters.wait(
                leader.epoch_start,
                lambda: None if high_watermark_known.done() else high_watermark_known.set_result(None),
            )
            await high_watermark_known
            partition.require_leader()
        return partition.hw


def _ms(duration: str) -> int:
    """Convert a value such as `BY_DURATION:P1DT2H`, which was validated when it was set, to milliseconds."""
    return int(sum(float(number) * _SECONDS[unit] for number, unit in _PARTS.findall(duration)) * 1000)
