"""The internal topics that a reset or a deletion of streams groups also deletes."""

from collections.abc import Container, Mapping, Sequence
from typing import Any

from kcli.changes.resources import Resources
from kcli.client.model.streams import StreamsGroup
from kcli.commands.streams_groups import plan, render
from kcli.errors import BrokerError, Failure
from kcli.groups.render.resets import Note
from kcli.topics.changes import StreamsTopics


class InternalTopics:
    """The topics that the options select. Raises Failure if a typed topic is not named like one of these groups'.

    notes   Kafka's notes on the topics that are kept because of their names
    errors  after the deletion, the rejected topics of each group
    """

    def __init__(self, groups: Mapping[str, StreamsGroup], typed: Sequence[str] = (), *, is_all: bool) -> None:
        typed = () if is_all else typed
        self._by_group: dict[str, tuple[str, ...]] = {}
        self.notes: list[Note] = []
        self.errors: dict[str, dict[str, BrokerError]] = {}
        for name, group in groups.items():
            own, others = plan.own_topics(name, group.internal if is_all else typed)
            self.notes += [render.not_inferred(name, topic) for topic in others if is_all]
            if own:
                self._by_group[name] = own
        self.names = [topic for topics in self._by_group.values() for topic in topics]
        if foreign := [topic for topic in typed if topic not in self.names]:
            raise Failure(
                f"{foreign[0]} does not have the name of an internal topic of {' or '.join(groups) or 'these groups'}",
                "Nothing was changed. To delete it:",
                command=("topics", "--delete", "--topic", foreign[0]),
            )

    def delete(self, deletion: StreamsTopics, groups: Container[str], main_change: Resources[Any, Any]) -> None:
        """Delete the topics of `groups`, as a part of `main_change`."""
        by_group = {name: topics for name, topics in self._by_group.items() if name in groups}
        errors = deletion.delete([topic for topics in by_group.values() for topic in topics], main_change)
        for name, topics in by_group.items():
            self.errors[name] = {topic: errors[topic] for topic in topics if topic in errors}

    def data(self) -> dict[str, object]:
        errors = {topic: error for group_errors in self.errors.values() for topic, error in group_errors.items()}
        return {
            "deletedTopics": [topic for name in self.errors for topic in self._by_group[name] if topic not in errors],
            "failedTopics": [
                {"topic": topic, "error": error.name, "message": error.message} for topic, error in errors.items()
            ],
        }
