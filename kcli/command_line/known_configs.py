"""Shell completion of config names, without contacting a broker."""

from collections.abc import Callable, Iterable, Mapping

import click

from kcli import server_files
from kcli.client.model.quotas import CLIENT_QUOTAS
from kcli.client.pipeline import known_configs
from kcli.command_line.console_properties import FORMATTER_PROPERTIES, PROPERTIES


def complete_config(kind: str, ctx: click.Context, incomplete: str) -> list[str]:
    """Return the config names that begin with `incomplete`; in a comma-separated list, the last name is completed."""
    before, comma, prefix = incomplete.rpartition(",")
    return [f"{before}{comma}{name}" for name in sorted(KINDS[kind](ctx)) if name.startswith(prefix)]


def _entity_configs(ctx: click.Context) -> Iterable[str]:
    """Return the config names to complete for the entity type on the command line.

    The type is broker, group, user, client or, by default, topic.
    """
    typed = {name for name, value in ctx.params.items() if value} | {*(ctx.params.get("entity_type") or ())}
    if typed & {"broker", "broker_defaults", "brokers"}:
        return server_files.broker_configs()
    if typed & {"group", "groups"}:
        return server_files.group_configs()
    if typed & {"user", "user_defaults", "users", "client", "client_defaults", "clients"}:
        return CLIENT_QUOTAS
    return server_files.topic_configs()


KINDS: Mapping[str, Callable[[click.Context], Iterable[str]]] = {
    "topic": lambda ctx: server_files.topic_configs(),
    "broker": lambda ctx: server_files.broker_configs(),
    "entity": _entity_configs,
    "client": lambda ctx: known_configs.PRODUCERS | known_configs.CONSUMERS,
    "reader": lambda ctx: PROPERTIES,
    "formatter": lambda ctx: FORMATTER_PROPERTIES,
}
