"""Partition discovery for a consumer without a group: one topic, or all matching topics, including new ones."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.consumer.fetcher import Fetcher
from kcli.client.model import TopicPartition
from kcli.client.pipeline import topic_suggestions
from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.errors import Failure
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST

REFRESH_MS = 1_000  # how often the metadata of a missing topic is requested
NEVER = float("-inf")


class TopicSelection(NamedTuple):
    """Either one `topic`, or all topics whose whole name matches `include`."""

    topic: str | None = None
    include: re.Pattern[str] | None = None
    partition: int | None = None  # the only partition to read; None: all partitions
    internal: bool = False  # whether `include` may match internal topics
    create: bool = False  # whether brokers may create the topic


class Subscription:
    """Assigns partitions to `fetcher` as they appear in the metadata.

    starts           returns the start offsets of the partitions that exist when metadata first arrives
    later            the start offset of partitions that are created later: by default the earliest, to miss no record
    waits_for_topic  whether to wait for a topic that does not exist
    """

    def __init__(
        self,
        network: Network,
        fetcher: Fetcher,
        selection: TopicSelection,
        starts: Callable[[Sequence[TopicPartition]], Mapping[TopicPartition, int]],
        later: int = EARLIEST,
        *,
        waits_for_topic: bool = True,
    ) -> None:
        self._network = network
        self._fetcher = fetcher
        self._selection = selection
        self._starts = starts
        self._later = later
        self._waits_for_topic = waits_for_topic
        self.seen: set[TopicPartition] = set()
        self._refreshed_ms = NEVER
        self._metadata_at = NEVER
        self._missing_reported = False
        network.keep_metadata_of(None if selection.topic is None else {selection.topic}, create=selection.create)

    @property
    def known(self) -> bool:
        """Whether the first metadata response has arrived."""
        return self._metadata_at > NEVER

    @property
    def missing(self) -> bool:
        """Whether the topic, or the partition, does not exist (yet)."""
        return self._selection.topic is not None and not self.seen

    @property
    def wait_ms(self) -> float:
        """How long a poll may block before `discover` must run again."""
        return REFRESH_MS if self.missing else FOREVER_MS

    def discover(self) -> None:
        """Assign newly discovered partitions to the fetcher. Raises Failure if the topic cannot be read."""
        network = self._network
        now_ms = self._network.now_ms()
        if self.missing and now_ms >= self._refreshed_ms + REFRESH_MS:
            self._refreshed_ms = now_ms
            network.refresh_metadata()
        if network.metadata_at == self._metadata_at:
            return
        is_first = not self.known
        self._metadata_at = network.metadata_at
        new_partitions = [partition for partition in self._selected_partitions() if partition not in self.seen]
        if new_partitions:
            self._fetcher.assign(
                self._starts(new_partitions) if is_first else dict.fromkeys(new_partitions, self._later)
            )
            self.seen.update(new_partitions)
        if self.missing and not self._missing_reported:
            self._missing_reported = True
            message = self._missing_message()
            suggestion = self._suggestion()
            if not self._waits_for_topic:
                raise Failure(message, suggestion)
            network.notice(". ".join(filter(None, (f"{message}; waiting for it", suggestion))))

    def _missing_message(self) -> str:
        """Return a message that reports the missing topic or partition."""
        topic = self._selection.topic
        view = self._network.topology.topics.get(topic or "")
        if view and view.leaders:
            return f"Topic {topic} has no partition {self._selection.partition}: its last is {max(view.leaders)}"
        return f"Topic {topic} does not exist"

    def _suggestion(self) -> str | None:
        """Suggest a similar topic name if the topic does not exist."""
        name = self._selection.topic or ""
        network = self._network
        if (view := network.topology.topics.get(name)) and view.leaders:
            return None
        suggestion = topic_suggestions.did_you_mean(name, topic_suggestions.other_topics(network))
        network.keep_metadata_of({name}, create=self._selection.create)
        return suggestion

    def _selected_partitions(self) -> list[TopicPartition]:
        topics = self._network.topology.topics
        selection = self._selection
        if selection.topic is None:
            assert selection.include, "one of the two is given"
            names = [name for name in sorted(topics) if selection.include.fullmatch(name)]
            names = [name for name in names if selection.internal or not topics[name].internal]
        else:
            names = [selection.topic] if selection.topic in topics else []
            error = topics[selection.topic].error if names else 0
            if error == ErrorCode.INVALID_TOPIC_EXCEPTION:
                raise Failure(f"Invalid topics: [{selection.topic}]")
            if error == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                raise Failure(f"Not authorized to access topics: [{selection.topic}]")
        partitions = [TopicPartition(name, index) for name in names for index in sorted(topics[name].leaders)]
        return [
            partition for partition in partitions if selection.partition is None or partition[1] == selection.partition
        ]
