"""The part of `kcli topics describe` that --traffic adds: a section of text and some JSON fields for each topic."""

from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import Topic
from kcli.command_line.suggestions import suggest_command
from kcli.commands.topics.traffic import batch_render, rate_render
from kcli.commands.topics.traffic.batch_queries import MAX_PARTITIONS, query_batches
from kcli.commands.topics.traffic.batches import BatchStatistics
from kcli.commands.topics.traffic.rate_queries import query_traffic
from kcli.commands.topics.traffic.rates import TopicTraffic
from kcli.text.joining import join_lines
from kcli.text.tables import labelled_lines


class TrafficDescription(NamedTuple):
    """`batches` lacks the topics whose batches were not read."""

    topics: Mapping[str, TopicTraffic]
    batches: Mapping[str, BatchStatistics]
    failures: tuple[str, ...]

    def text(self) -> str:
        sections = []
        for topic, traffic in self.topics.items():
            sections.append(rate_render.partition_lines(topic, traffic))
            if topic in self.batches:
                sections.append(batch_render.batch_lines(self.batches[topic]))
                sections.append(_tuning_advice(topic, traffic, self.batches[topic]))
        if len(self.topics) > MAX_PARTITIONS:
            sections.append([f"To see the batches too, specify at most {MAX_PARTITIONS} topics."])
        return "".join(f"\n{join_lines(lines)}" for lines in sections if lines)

    def added_to(self, topic_data: Mapping[str, Any]) -> dict[str, Any]:
        """Return the JSON data of a described topic, with its traffic."""
        topic = topic_data["topic"]
        traffic = self.topics[topic]
        rates = rate_render.partitions_data(traffic)
        return {
            **topic_data,
            "partitions": [data | {"traffic": rates[data["partition"]]} for data in topic_data["partitions"]],
            "traffic": rate_render.topic_data(traffic, traffic.total()),
            "batches": batch_render.batches_data(self.batches[topic]) if topic in self.batches else None,
        }


def describe_traffic(admin: Admin, topics: Collection[Topic], since_ms: int) -> TrafficDescription:
    traffic = query_traffic(admin, topics, since_ms)
    if len(traffic.topics) > MAX_PARTITIONS:
        return TrafficDescription(traffic.topics, {}, traffic.failures)
    batches, failures = query_batches(admin, traffic.topics)
    return TrafficDescription(traffic.topics, batches, (*traffic.failures, *failures))


def _tuning_advice(topic: str, traffic: TopicTraffic, statistics: BatchStatistics) -> list[str]:
    problem = batch_render.tuning_problem(statistics)
    if problem is None:
        return []
    consume, file, sweep = batch_render.tuning_commands(topic, traffic, statistics)
    return [
        *labelled_lines("", f"The batches are {problem}. To try other producer configs, on a test topic:"),
        f"  {suggest_command(*consume)} > {file}",
        f"  {suggest_command(*sweep)}",
    ]
