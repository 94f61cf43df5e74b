"""What a form changes. The dialog and the audit log name it, and the monitor checks it again at the confirmation."""

from typing import NamedTuple

from kcli.client.model import ConfigResource
from kcli.client.model.quotas import Entity


class ShownConfigs(NamedTuple):
    """The configs or quotas whose values a preview shows. If `names` is None, these are all of their owner."""

    owner: ConfigResource | Entity
    names: tuple[str, ...] | None = None


class ShownUser(NamedTuple):
    """A user, and the SCRAM mechanisms for which the form assumes that it has a password."""

    name: str
    mechanisms: frozenset[str] = frozenset()


class Target(NamedTuple):
    """The name of what a command changes, and its parts that must stay as they were at the preview.

    A command that prompts by itself compares its own plan with the cluster. An ACL or a token is selected by its whole
    content or by its id, so no other can take its place.

    name     such as "topic orders"
    topics   must not be created, deleted or recreated
    configs  must keep their values
    user     must have exactly these passwords
    group    must keep its committed offsets
    feature  must keep its level
    """

    name: str
    topics: tuple[str, ...] = ()
    configs: tuple[ShownConfigs, ...] = ()
    user: ShownUser | None = None
    group: str | None = None
    feature: str | None = None


def topic_target(topic: str) -> Target:
    return Target(f"topic {topic}", topics=(topic,))


def config_target(owner: ConfigResource | Entity, name: str) -> Target:
    configs = (ShownConfigs(owner, (name,)),)
    if not isinstance(owner, ConfigResource):
        parts = [f"the default {kind}" if entity is None else f"{kind} {entity}" for kind, entity in owner]
        return Target(f"{name} of {', '.join(parts)}", configs=configs)
    if owner.kind == "topic":
        return Target(f"{name} of topic {owner.name}", topics=(owner.name,), configs=configs)
    return Target(f"{name} of broker {owner.name}" if owner.name else f"{name} of all brokers", configs=configs)
