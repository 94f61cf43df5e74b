"""kcli configs diff, copy, history, undo: compare two entities, copy configs, list changes and undo them."""

from contextlib import ExitStack

import click

from kcli import server_files
from kcli.changes import change_history
from kcli.changes.config_journal import JOURNAL, REFILL_THROTTLE, is_refill_entry
from kcli.changes.execution import NoPrompt, execute_change, raise_first_error
from kcli.changes.journal import ChangeEntry, entry_data
from kcli.client.admin import Admin
from kcli.client.connection import contexts, properties, target
from kcli.client.model import ConfigEntry, ConfigResource
from kcli.command_line import options
from kcli.commands.configs import alter, plan, render
from kcli.commands.configs.entities import ConfigEntities
from kcli.commands.configs.names import KINDS
from kcli.commands.configs.resources import (
    ALTER,
    Configs,
    Values,
    entities_of,
    has_several_topics,
    unrecorded_configs,
)
from kcli.errors import BrokerError, Failure, UsageError, few_of
from kcli.reassignments.throttles import throttle_configs
from kcli.report import Report
from kcli.topics import lookup

SECRET = "secrets, which cannot be undone"


def _without_secrets(change: ChangeEntry) -> ChangeEntry:
    """Hide broker config values that may be secret, since earlier releases wrote plugin configs to the journal."""
    if entities_of(change).types != ("brokers",) or is_refill_entry(change):
        return change

    def hidden(values: Values) -> Values:
        return {
            name: value if value is None or server_files.is_plain_config(name) else properties.HIDDEN
            for name, value in values.items()
        }

    return change._replace(former=hidden(change.former), new=hidden(change.new or {}))


def _line(change: ChangeEntry) -> str:
    if is_refill_entry(change):
        from kcli.reassignments.throttles.refill_changes import entry_summary

        return f"{change.id}  {entry_summary(change)}"
    shown = _without_secrets(change)
    values = render.history(shown.former, shown.new or {})
    if has_several_topics(change):
        values = few_of([render.history({key: value}, shown.new) for key, value in shown.former.items()])
    if names := unrecorded_configs(change):
        values = ", ".join(filter(None, (values, f"{few_of(names)} (cannot be undone)")))
    return f"{change.id}  {change.what} {render.owner_names(entities_of(change))}: {values or SECRET}"


def _data(change: ChangeEntry) -> dict[str, object]:
    details = {name: value for name, value in change.details.items() if name != REFILL_THROTTLE}
    shown = _without_secrets(change)._replace(details=details)
    return {**entry_data(shown), "new": shown.new or {}, "defaults": shown.details.get("defaults", {})}


history = change_history.history_command(
    JOURNAL, "List the config changes made from this machine, with the old and new values.", _line, _data
)


@change_history.undo_command(JOURNAL)
@options.connection
@options.output
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Revert a config change, by default the most recent one if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), _line)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"changed": False, "entity": [], "settings": []})
    if is_refill_entry(change):
        from kcli.commands.configs.refill_undo import undo_refill_change

        return undo_refill_change(admin, change, dry_run=dry_run, yes=yes)
    if not JOURNAL.can_undo(change):
        entity = render.owner_names(entities_of(change))
        message = f"The previous password of {entity} is unknown, because brokers do not report passwords"
        if names := unrecorded_configs(change):
            message = f"Cannot restore {few_of(names)} of {entity}: the previous value is secret or could not be read"
        raise Failure(message, "To undo an earlier change, specify its id from 'kcli configs history'.")
    return alter.undo(admin, change, dry_run=dry_run, yes=yes)


@click.command(
    cls=options.Tool,
    examples="kcli configs diff --topic orders --topic pays\nkcli configs diff --broker 0 --broker-defaults\n"
    "kcli configs diff --topic orders --other-context staging\nkcli configs diff --other-context staging",
    positional=options.Positional("--topic"),
)
@click.option("--topic", metavar="TOPIC", multiple=True, shell_complete=options.topic_names, help="A topic to compare.")
@click.option("--broker", metavar="ID", multiple=True, help="A broker to compare.")
@click.option("--broker-defaults", is_flag=True, help="The cluster-wide broker defaults.")
@click.option("--group", metavar="GROUP", multiple=True, shell_complete=options.group_names, help="A group to compare.")
@click.option(
    "--other-context",
    metavar="CONTEXT",
    shell_complete=contexts.complete_name,
    help="Read the second entity from this context's cluster. By default, it has the same name as the first.",
)
@options.connection
@options.output
def diff(
    admin: Admin,
    topic: tuple[str, ...],
    broker: tuple[str, ...],
    broker_defaults: bool,
    group: tuple[str, ...],
    other_context: str | None,
) -> Report:
    """Show the configs that differ between two topics, brokers or groups.

    With only --other-context, compares all topics of the two clusters.
    """
    entities = [
        *(("topics", name) for name in topic),
        *(("brokers", name) for name in broker),
        *([("brokers", "")] if broker_defaults else []),
        *(("groups", name) for name in group),
    ]
    if len(entities) != 2 and not (other_context and len(entities) < 2):
        raise UsageError(
            "Specify two entities to compare, or --other-context",
            "Example: kcli configs diff --topic a --topic b",
        )
    plan.check_broker("brokers", broker)
    with ExitStack() as stack:
        other_admin = admin
        if other_context is not None:
            open_admin = options.admin_factory()
            other_admin = stack.enter_context(open_admin(target.connection(None, None, context=other_context)))
            if not entities:
                from kcli.commands.configs.cluster_diff import diff_topics  # this module is imported for all actions

                return diff_topics(admin, other_admin, other_context)
        left = entities[0]
        right = entities[-1]
        differences = plan.differences(_configs(admin, *left), _configs(other_admin, *right))
    labels = [render.owner_names(ConfigEntities((kind,), (name,))) for kind, name in (left, right)]
    if other_context is not None:
        labels[1] += f" ({other_context})"
    data = {"left": labels[0], "right": labels[1], "differences": [difference._asdict() for difference in differences]}
    return Report(render.differences(labels[0], labels[1], differences), data)


@click.command(cls=options.Tool, examples="kcli configs copy orders orders-2 --dry-run")
@click.argument("source", metavar="FROM", shell_complete=options.topic_names)
@click.argument("destination", metavar="TO", shell_complete=options.topic_names)
@options.dry_run
@options.yes
@options.connection
@options.output
def copy(admin: Admin, source: str, destination: str, dry_run: bool, yes: bool) -> Report:
    """Replace the config overrides of topic TO with those of topic FROM. Throttles are not copied."""
    ids = {topic.name: topic.id for topic in lookup.select_topics(admin, [source, destination])}
    current, source_values = (_own_topic_configs(admin, topic) for topic in (destination, source))
    values = {**source_values, **dict.fromkeys(name for name in current if name not in source_values)}
    configs = Configs(admin, ConfigEntities(("topics",), (destination,)))
    configs.read(values)  # for the defaults
    previous = {name: current.get(name) for name in values}
    change = alter.ConfigChange(configs, previous, values, ALTER, {destination: ids[destination]}, is_derived=True)
    if previous != values:
        equal = [name for name in values if previous[name] == values[name]]
        return alter.change_configs(configs, change, dry_run=dry_run, yes=yes, unlisted=equal)
    if not dry_run:
        raise_first_error(execute_change(change, NoPrompt.NO_LOSS))
    return Report("The topics have the same settings.\n", {"changed": False, "entity": [], "settings": []})


def _own_topic_configs(admin: Admin, topic: str) -> dict[str, str]:
    return {
        config.name: config.value
        for config in _configs(admin, "topics", topic)
        if config.source == plan.source("topics", topic)
        and config.value is not None
        and config.name not in throttle_configs.TOPIC_CONFIGS
    }


def _configs(admin: Admin, kind: str, name: str) -> tuple[ConfigEntry, ...]:
    resource = ConfigResource(KINDS[kind], name)
    configs = admin.describe_configs([resource])[resource]
    if isinstance(configs, BrokerError):
        raise configs
    return configs


SUBCOMMANDS = {"diff": diff, "copy": copy, "history": history, "undo": undo}
