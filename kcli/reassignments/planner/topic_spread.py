"""How many replicas and preferred leaders of a topic each broker has, and why a plan leaves these numbers uneven."""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from kcli.errors import few_of
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner.balancing.full_disks import NEARLY_FULL
from kcli.reassignments.planner.balancing.skew import Skew, Unevenness
from kcli.reassignments.planner.comparison import Comparison
from kcli.text.units import brokers_text

MAX_NAMED = 3
# One replica or leader more than before is often the price of even disks.
_NOTABLE_WIDENING = 2

# Returns the sentence that says which limit of a command keeps these topics uneven.
ExplainLimit = Callable[[Sequence[str]], str]


class TopicCounts(NamedTuple):
    """A topic's replicas and preferred leaders on each broker that has some, or may get some."""

    replicas: Mapping[int, int]
    leaders: Mapping[int, int]


class TopicSpread(NamedTuple):
    topic: str
    before: TopicCounts
    after: TopicCounts


def named_topics(comparison: Comparison) -> list[TopicSpread]:
    """Return the spread of each topic that the user has named, beginning with those that end most uneven."""
    before, after = (_count(balance.layout) for balance in comparison)

    def rank(topic: str) -> tuple[int, bool, str]:
        return -sum(map(_width, after[topic])), before[topic] == after[topic], topic

    return [TopicSpread(topic, before[topic], after[topic]) for topic in sorted(after, key=rank)]


def _count(layout: ReplicaLayout) -> dict[str, TopicCounts]:
    replicas = defaultdict[str, Counter[int]](Counter)
    leaders = defaultdict[str, Counter[int]](Counter)
    for (topic, _), brokers in layout.partitions.items():
        if topic in layout.policy.spread:
            replicas[topic].update(brokers)
            leaders[topic].update(brokers[:1])
    open_brokers = layout.open_brokers
    counts = {}
    for topic in replicas:
        allowed = layout.allowed_brokers(topic, open_brokers)
        counts[topic] = TopicCounts(
            replicas={**dict.fromkeys(allowed, 0), **replicas[topic]},
            leaders={**dict.fromkeys(allowed - layout.policy.demoted, 0), **leaders[topic]},
        )
    return counts


def _width(counts: Mapping[int, int]) -> int:
    return max(counts.values(), default=0) - min(counts.values(), default=0)


def reasons(spreads: Sequence[TopicSpread], comparison: Comparison, explain_limit: ExplainLimit) -> Iterator[str]:
    """Yield a sentence for each reason why one broker ends with two replicas or leaders more than another."""
    skew = comparison.after.skew
    if skew is None:
        return
    layout = comparison.after.layout
    topics_by_reason = defaultdict[str | None, list[str]](list)
    for topic, _, counts in spreads:
        found_reasons = set[str | None]()
        if _width(counts.replicas) > 1:
            found_reasons.add(_reason_for_replicas(topic, counts.replicas, comparison.before.layout, skew))
        if _width(counts.leaders) > 1 and counts.leaders != counts.replicas:
            found_reasons.add(_reason_for_leaders(topic, counts, layout))
        for reason in sorted(found_reasons, key=str):
            topics_by_reason[reason].append(topic)
    for reason, topics in topics_by_reason.items():
        verb = "stays" if len(topics) == 1 else "stay"
        yield f"{few_of(topics, most=MAX_NAMED)} {verb} uneven: {reason or explain_limit(topics)}"


def _reason_for_replicas(topic: str, counts: Mapping[int, int], layout: ReplicaLayout, skew: Skew) -> str | None:
    """Return what in the cluster keeps a topic's replicas uneven; None if only the command's limits can."""
    most = max(counts.values())
    if spared := sorted(broker for broker in skew.nearly_full if counts.get(broker, most) < most - 1):
        return (
            f"no further replica goes to {brokers_text(spared)}, where an even share would leave the disks "
            f"over {NEARLY_FULL:.0%} full."
        )
    if left_out := counts.keys() - layout.open_brokers:
        return f"it has replicas on {brokers_text(left_out)}, which the plan cannot balance."
    if not skew.uneven_topics.get(topic, Unevenness()).replicas:
        return "each partition is spread over the racks, and these have different numbers of brokers."
    return None


def _reason_for_leaders(topic: str, counts: TopicCounts, layout: ReplicaLayout) -> str | None:
    """Return what in the cluster keeps a topic's leaders uneven; None if only the command's limits can."""
    rule = layout.policy.rules.get(topic)
    if rule and rule.leaders:
        return "a placement rule chooses the leaders."
    most = max(counts.leaders.values())
    with_few = [broker for broker, count in counts.leaders.items() if count < most - 1]
    if all(counts.leaders[broker] == counts.replicas[broker] for broker in with_few):
        return "a broker can lead only the partitions that it has."
    return None


def widening_warnings(comparison: Comparison, named: Collection[str]) -> Iterator[str]:
    """Yield warnings about the topics that a plan spreads less evenly. The preview shows the `named` ones anyway."""
    before, after = (balance.skew for balance in comparison)
    if before is None or after is None:
        return
    for position, noun in enumerate(Unevenness._fields):
        widened = [
            topic
            for topic, unevenness in sorted(after.uneven_topics.items())
            if topic not in named
            and unevenness[position] >= before.uneven_topics.get(topic, Unevenness())[position] + _NOTABLE_WIDENING
        ]
        if widened:
            yield f"the {noun} of {few_of(widened, most=MAX_NAMED)} would be spread less evenly than now"
