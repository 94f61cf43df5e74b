"""kcli configs diff --other-context without an entity: the configs of all topics in two clusters."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, ConfigResource, item_errors
from kcli.client.model.results import broker_errors, successes
from kcli.commands.configs import plan, render
from kcli.commands.configs.entities import ConfigDifference
from kcli.report import Report
from kcli.text.columns import NAME, Column
from kcli.text.fitting import draw
from kcli.text.joining import join_lines
from kcli.text.tables import labelled_lines
from kcli.text.units import count_of
from kcli.topics.plan.internal_topics import is_internal

HERE = "this cluster"
TopicConfigs = Mapping[str, Sequence[ConfigEntry]]
Row = tuple[str, ConfigDifference]


def diff_topics(admin: Admin, other_admin: Admin, other_context: str) -> Report:
    left_names, right_names = _topic_names(admin), _topic_names(other_admin)
    common = sorted(left_names & right_names)
    left, left_failures = _configs(admin, common)
    right, right_failures = _configs(other_admin, common)
    differences = {topic: plan.differences(left[topic], right[topic]) for topic in left if topic in right}
    only_left, only_right = sorted(left_names - right_names), sorted(right_names - left_names)
    rows = _rows(differences, left, right)
    lines = draw(_columns(other_context), rows) if rows else []
    if rows:
        lines.append("")
    equal_count = sum(not topic_differences for topic_differences in differences.values())
    lines.append(f"{count_of(len(differences), 'topic')} compared, {equal_count} with the same settings.")
    for cluster, names in ((HERE, only_left), (other_context, only_right)):
        lines += labelled_lines(f"Listed only in {cluster}: ", ", ".join(names)) if names else []
    data = {
        "otherContext": other_context,
        "differingTopics": [
            {"topic": topic, "differences": [difference._asdict() for difference in topic_differences]}
            for topic, topic_differences in differences.items()
            if topic_differences
        ],
        "onlyLeft": only_left,
        "onlyRight": only_right,
    }
    return Report(join_lines(lines), data, (*left_failures, *(f"{other_context}: {line}" for line in right_failures)))


def _topic_names(admin: Admin) -> set[str]:
    return {topic.name for topic in admin.list_topics() if not is_internal(topic.name, flagged=topic.internal)}


def _configs(admin: Admin, topics: Sequence[str]) -> tuple[TopicConfigs, tuple[str, ...]]:
    results = admin.describe_configs([ConfigResource("topic", topic) for topic in topics]) if topics else {}
    by_topic = {topic: results[ConfigResource("topic", topic)] for topic in topics}
    return successes(by_topic), item_errors.unread_configs(broker_errors(by_topic))


def _rows(differences: Mapping[str, Sequence[ConfigDifference]], left: TopicConfigs, right: TopicConfigs) -> list[Row]:
    """A difference that topics only inherit from their clusters gets one row for all of them."""
    rows = list[Row]()
    heirs = dict[ConfigDifference, list[str]]()
    for topic, topic_differences in differences.items():
        own_source = plan.source("topics", topic)
        overridden = {config.name for config in (*left[topic], *right[topic]) if config.source == own_source}
        for difference in topic_differences:
            if difference.name in overridden:
                rows.append((topic, difference))
            else:
                heirs.setdefault(difference, []).append(topic)
    return [*((f"(default of {count_of(len(topics), 'topic')})", shared) for shared, topics in heirs.items()), *rows]


def _columns(other_context: str) -> list[Column[Row]]:
    return [
        Column("topic", lambda row: row[0], NAME),
        Column("setting", lambda row: row[1].name, NAME),
        Column("here", lambda row: render.shown_value(row[1].name, row[1].left)),
        Column(other_context, lambda row: render.shown_value(row[1].name, row[1].right)),
    ]
