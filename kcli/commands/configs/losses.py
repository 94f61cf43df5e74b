"""The preview and prompt of `kcli configs` for a change that lets the brokers delete records."""

from kcli.changes.effects import render, retention
from kcli.changes.effects.amounts import DoomedRecords
from kcli.changes.effects.impact import impact_lines
from kcli.changes.effects.plan import RETENTION, Effect, Losses
from kcli.client.model import ConfigResource
from kcli.command_line import prompts
from kcli.commands.configs.entities import ConfigsEdit
from kcli.commands.configs.resources import EntityConfigs, Values
from kcli.errors import few_of
from kcli.topics.plan import internal_topics


class LossPreview:
    """A preview of the records that brokers would delete after a config change.

    The cluster is queried only if the command prints the preview or may prompt.

    harms_internal_topic  whether the change endangers an internal topic, which even a script must confirm
    has_losses            whether it does that, or can delete records
    """

    def __init__(self, resources: EntityConfigs, new: Values, *, is_printed: bool) -> None:
        self._admin = resources.admin
        changes = resources.by_resource(new)
        self._topics = {resource.name: configs for resource, configs in changes.items() if resource.kind == "topic"}
        internal = [topic for topic in self._topics if internal_topics.warnings([topic])]
        self._changes = changes if is_printed or prompts.can_ask() or internal else {}
        self._shown = retention.find_losses(self._admin, self._changes)
        self._losses = Losses(
            {topic: loss for losses in self._shown.values() for topic, loss in losses.topics.items()},
            any(losses.has_unseen_topics for losses in self._shown.values()),
            tuple(topic for losses in self._shown.values() for topic in losses.compacted_only),
        )
        self._harmed = [
            resource.name
            for resource, losses in self._shown.items()
            if resource.name in internal
            and (losses.effect is not Effect.NONE or internal_topics.ends_compaction(changes[resource]))
        ]
        self.harms_internal_topic = bool(self._harmed)
        self.has_losses = self.harms_internal_topic or self._losses.effect is not Effect.NONE
        self.no_effect_lines = render.no_effect(self._losses.compacted_only)
        self.lines = render.retention_lines(self._losses) + internal_topics.warnings(self._harmed)

    def with_replica_defaults(self, edit: ConfigsEdit) -> ConfigsEdit:
        """Show the retention that a topic's replicas inherit now, not that of the broker which has described it."""
        if not self._topics or (losses := self._shown.get(ConfigResource("topic", edit.entities.names[0]))) is None:
            return edit
        unset = [name for name in RETENTION if name in edit.defaults and edit.former.get(name) is None]
        others = {name: value for name, value in edit.defaults.items() if name not in unset}
        shared = {name: str(value) for name, value in losses.shared_defaults.items() if name in unset}
        return edit._replace(defaults=others | shared)

    def impact_lines(self) -> list[str]:
        """Return the lines that list the affected topics, unless one is changed, the freed space, and the groups."""
        topics = [*dict.fromkeys((*self._harmed, *self._losses.affected_topics))]
        listing = [f"That affects {few_of(topics)}."] if topics and len(self._topics) != 1 else []
        doomed = dict.fromkeys(topics, DoomedRecords(None))
        doomed |= {topic: self._losses.topics[topic].doomed for topic in self._losses.affected_topics}
        return [*listing, *impact_lines(self._admin, doomed)]

    def require_same_losses(self) -> None:
        retention.require_same_losses(self._admin, self._changes, self._shown)
