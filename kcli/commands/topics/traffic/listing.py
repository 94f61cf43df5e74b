"""The part of `kcli topics list` that --traffic adds: columns, notes, JSON fields and an order."""

from kcli.commands.topics.traffic import rate_render
from kcli.commands.topics.traffic.rate_queries import Traffic
from kcli.commands.topics.views import ExtraColumns


class TrafficListing:
    def __init__(self, traffic: Traffic) -> None:
        self.failures = traffic.failures
        self._period = traffic.period
        self._topics = traffic.topics
        self._totals = {topic: topic_traffic.total() for topic, topic_traffic in traffic.topics.items()}

    def sort_key(self, topic: str) -> tuple[float, float, float, int]:
        """Order by bytes. A topic whose bytes are unknown still comes before the idle topics, if it gets records.

        The rest are ordered by size, since a large one may have been backfilled.
        """
        total = self._totals[topic]
        size = sum(log.sample.size or 0 for log in self._topics[topic].logs.values())
        return total.bytes.best_bound, total.records.best_bound, total.current or 0, size

    def columns(self) -> ExtraColumns:
        return ExtraColumns(
            headings=rate_render.HEADINGS,
            cells={topic: rate_render.cells(total) for topic, total in self._totals.items()},
            statuses={
                topic: rate_render.topic_status(self._topics[topic], total) for topic, total in self._totals.items()
            },
        )

    def notes(self) -> list[str]:
        caveats = (caveat for total in self._totals.values() for caveat in total.caveats)
        has_shorter_periods = any(traffic.is_shortened for traffic in self._topics.values())
        return rate_render.notes(self._period, caveats, has_shorter_periods=has_shorter_periods)

    def data(self, topic: str) -> dict[str, object]:
        return rate_render.topic_data(self._topics[topic], self._totals[topic])
