"""Decides whether another broker's metadata replaces metadata that is in doubt. No I/O.

Either broker may be the stale one, and stale metadata does harm: it brings back deleted topics, and hides new ones.
Leader epochs and partition counts only grow, so they prove which response is newer. Brokers and topic ids have no
order, so a difference in them needs two brokers that agree.
"""

from collections.abc import Mapping
from enum import Enum, auto
from typing import NamedTuple, Self

from kcli.client.connection import Address
from kcli.client.pipeline.topology import TopicView, Topology
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.metadata import MetadataResponse


class ClusterView(NamedTuple):
    """What a client uses of the metadata."""

    nodes: Mapping[int, Address]
    topics: Mapping[str, TopicView]

    @classmethod
    def of(cls, response: MetadataResponse) -> Self:
        topology = Topology()
        topology.update(response, whole=True)
        return cls(topology.nodes, topology.topics)


class Verdict(Enum):
    SAME = auto()
    NEWER = auto()
    UNPROVEN = auto()


class SecondOpinions:
    """The opinions of other brokers on one state of the metadata."""

    def __init__(self) -> None:
        self._dissent: ClusterView | None = None  # the last view that differed without a proof
        self._witnesses: set[Address] = set()  # the brokers that have reported it

    def weigh(self, doubted: ClusterView, opinion: ClusterView, broker: Address) -> Verdict:
        if opinion == doubted:
            return Verdict.SAME
        if not opinion.nodes or _knows_more(doubted, opinion):
            return Verdict.UNPROVEN
        if _knows_more(opinion, doubted):
            return Verdict.NEWER
        if opinion != self._dissent:
            self._dissent = opinion
            self._witnesses = set()
        self._witnesses.add(broker)
        # The only broker that is left cannot have a second witness.
        return Verdict.NEWER if len(self._witnesses) >= min(2, len(opinion.nodes)) else Verdict.UNPROVEN


def _knows_more(view: ClusterView, other: ClusterView) -> bool:
    return any(_is_newer(topic, other.topics[name]) for name, topic in view.topics.items() if name in other.topics)


def _is_newer(view: TopicView, other: TopicView) -> bool:
    if other.error not in (ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION):
        return not view.error
    if view.topic != other.topic or view.topic.id == ZERO_UUID:
        return False
    return any(
        partition not in other.leaders or leader.epoch > other.leaders[partition].epoch >= 0
        for partition, leader in view.leaders.items()
    )
