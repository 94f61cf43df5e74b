"""The preview and prompt of `kcli configs` for a change that lets the brokers delete records."""

from kcli.changes.effects import render, retention, usage
from kcli.changes.effects.plan import POLICY, RETENTION_BYTES, RETENTION_MS, Effect, Losses
from kcli.command_line import confirmation, prompts
from kcli.commands.configs.resources import Configs, EntityConfigs, Values
from kcli.errors import few_of
from kcli.topics.plan import internal_topics


class LossPreview:
    """A preview of the records that brokers would delete after a config change.

    The cluster is queried only if the command prints the preview or may prompt.

    harms_internal_topic  whether the change endangers an internal topic, which even a script must confirm
    """

    def __init__(self, resources: EntityConfigs, new: Values, *, is_printed: bool) -> None:
        self._admin = resources.admin
        self._topic = resources.entities.names[0] if resources.entities.types == ("topics",) else None
        self._new = new
        warnings = internal_topics.warnings([self._topic] if self._topic else [])
        may_prompt = confirmation.is_interactive() and (
            prompts.is_typed() or self._specifies(RETENTION_MS) or self._specifies(RETENTION_BYTES)
        )
        is_read = is_printed or may_prompt or warnings
        self._changes = {resources.resource: new} if is_read and isinstance(resources, Configs) else {}
        self._shown = retention.find_losses(self._admin, self._changes)
        self._losses = next(iter(self._shown.values()), Losses())
        self.harms_internal_topic = bool(warnings and self._shown) and (
            self._losses.effect is not Effect.NONE or internal_topics.ends_compaction(new)
        )
        self.lines = render.retention_lines(self._losses) + (warnings if self.harms_internal_topic else [])

    @property
    def needs_prompt(self) -> bool:
        """Return whether the user must confirm this config change.

        A change that harms an internal topic always needs confirmation. Any other change that can delete records needs
        it if the command was typed by hand, or explicitly lowers a topic's retention.
        """
        is_explicit = any(
            limit is not None and self._specifies(name)
            for loss in self._losses.topics.values()
            for name, limit in zip((RETENTION_MS, RETENTION_BYTES), loss.change.limits, strict=True)
        )
        is_attended = is_explicit or prompts.is_typed()
        return self.harms_internal_topic or (is_attended and self._losses.effect is not Effect.NONE)

    def _specifies(self, limit: str) -> bool:
        """Return whether the command sets the retention config `limit` on a topic, or a cleanup.policy with delete."""
        return self._topic is not None and (self._new.get(limit) is not None or "delete" in str(self._new.get(POLICY)))

    def consumer_lines(self) -> list[str]:
        """Return the lines that list the affected topics (for a broker change) and the groups that consume them."""
        topics = [self._topic] if self._topic and self.harms_internal_topic else self._losses.affected_topics
        listing = [f"That affects {few_of(topics)}."] if topics and self._topic is None else []
        return [*listing, *usage.consumer_lines(self._admin, topics)]

    def require_same_losses(self) -> None:
        retention.require_same_losses(self._admin, self._changes, self._shown)
