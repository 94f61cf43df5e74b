"""kcli configs: describe and change the configs of topics, brokers, groups, users and clients (bin/kafka-configs.sh).

Beyond Kafka: --dry-run, `diff`, and a journal of all changes, from which `undo` restores the previous values.
"""

import shlex
import socket
from collections.abc import Sequence

import click

from kcli import server_files
from kcli.client.admin import Admin
from kcli.client.connection import properties
from kcli.command_line import options
from kcli.command_line.list_options import LIST_OPTIONS, list_options
from kcli.command_line.option_types import FILE, ListOf
from kcli.command_line.options import GivenOptions
from kcli.commands.configs import plan
from kcli.commands.configs.entities import AlterRequest, ConfigEntities, DescribeRequest
from kcli.commands.configs.subcommands import SUBCOMMANDS
from kcli.errors import ConfigurationError, Failure, UnreadableFile, UsageError
from kcli.report import Report
from kcli.text.patterns import EXACT_NAME_ADVICE, may_be_pattern


def _join_pair(words: Sequence[str], given: GivenOptions) -> Sequence[str]:
    """Read three words as TOPIC NAME VALUE if the second is a topic config, or if the line has no other change."""
    if len(words) != 3 or not given.action_words or any("=" in word for word in words):
        return words
    topic, name, value = words
    has_change = any(map(given.has, ("add-config", "add-config-file", "delete-config")))
    if has_change and name not in server_files.topic_configs():
        return words
    # In --add-config, a comma outside brackets separates configs.
    return topic, f"{name}=[{value}]" if "," in value and not value.startswith("[") else f"{name}={value}"


ACTIONS = {
    "describe": options.Action(
        "Show the configs of an entity, or list the overrides of all.",
        "describe.describe",
        DescribeRequest,
        schema="describe",
        ignored=("add-config-file", "yes"),
    ),
    "alter": options.Action(
        "Change the configs of an entity.",
        "alter.alter_entities",
        AlterRequest,
        schema="alter",
        changes=True,
        ignored=("all",),
        positional=options.Positional("--topic", pair_option="--add-config", join_pair=_join_pair),
    ),
}
EXAMPLES = """
    kcli configs describe
    kcli configs describe orders
    kcli configs describe --broker 0 --all
    kcli configs alter orders --add-config retention.ms=7d,cleanup.policy=compact
    kcli configs alter orders --delete-config retention.ms
    kcli configs alter --user ann --add-config 'SCRAM-SHA-512=[password=secret]'
    kcli configs diff orders pays
    kcli configs undo
"""
SPELLINGS = options.Spellings(
    guessed={
        **dict.fromkeys(("-c", "--set", "--add", "--config"), "--add-config={}"),
        **dict.fromkeys(("--unset", "--delete", "--remove"), "--delete-config={}"),
        **dict.fromkeys(("-a", "--defaults", "--include-defaults"), "--all"),
        "--retention": "--add-config=retention.ms={:retention}",
    },
    hints={
        "unset": "Write 'alter' instead, with --delete-config NAME.",
        # `topics alter --config` leads here.
        "--partitions": "Add partitions in a separate command: 'topics alter' with --partitions, and without configs.",
    },
    lists_by_default=True,
    listing_options=LIST_OPTIONS,
)


def _repeat_line(failure: Failure, given: GivenOptions) -> None:
    """Repeat the command line in an error, as Kafka's tool does, but without its passwords."""
    if isinstance(failure, UnreadableFile) or not isinstance(failure, UsageError | ConfigurationError):
        line = shlex.join(map(properties.hide_secrets, given.arguments)).replace("'", "")
        failure.message = f"Error while executing config command with args '{line}'\n{failure.message}"


def _entity_types(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    return [name for name in plan.TYPES if name.startswith(incomplete)]


def _entity_names(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the name of a topic or group, after its --entity-type."""
    complete = {("topics",): options.topic_names, ("groups",): options.group_names}.get(
        options.value_of("entity_type", ctx)
    )
    return complete(ctx, param, incomplete) if complete else []


def _entities(given: GivenOptions) -> ConfigEntities:
    """In kcli's own syntax, a line that describes no entity lists those of all types. Raises ConfigurationError."""
    has_entity = any(map(given.has, ("entity-type", "entity-name", "entity-default", *plan.SHORT, *plan.DEFAULTS)))
    is_list = given.presentation.is_short_form and given.has("describe") and not given.has("all")
    if given.has("quotas") and has_entity:
        raise UsageError("--quotas lists all quotas, and takes no entity", "For one user, write --user NAME instead.")
    if given.has("quotas") or (is_list and not has_entity):
        return ConfigEntities((), ())
    return plan.parse_entities(given.typed)


def _check_describe(given: GivenOptions, entities: ConfigEntities) -> None:
    given.forbid("all", *(option.removeprefix("--") for option in LIST_OPTIONS))
    if entities.types == ("topics",) and given.presentation.is_short_form and any(map(may_be_pattern, entities.names)):
        if given.has("all"):
            raise UsageError("--all takes the names of topics, and no pattern", "For single configs: --columns +NAME")
        if not given.presentation.is_terminal_view or given.has("where"):
            raise UsageError(f"'{next(filter(may_be_pattern, entities.names))}' is no topic name", EXACT_NAME_ADVICE)
    elif entities.types:
        plan.check_describe(entities, default=given.has("entity-default"))


def check_options(parsed: GivenOptions) -> None:
    """Check Kafka's usage rules in Kafka's order, except that --bootstrap-server has a default here."""
    parsed.reject_foreign()
    entities = _entities(parsed)
    if parsed.has("bootstrap-server") and parsed.has("bootstrap-controller"):
        raise ConfigurationError("Only one of --bootstrap-server or --bootstrap-controller can be specified")
    if parsed.has("describe"):
        _check_describe(parsed, entities)
    else:
        add, file, delete = map(parsed.has, ("add-config", "add-config-file", "delete-config"))
        plan.check_alter(
            entities._replace(names=entities.names[:1]) if parsed.has("topic") else entities,
            add=add,
            file=file,
            delete=delete,
        )


@click.command(
    cls=options.Tool,
    actions=ACTIONS,
    subcommands=SUBCOMMANDS,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--topic", default_action="describe", is_typed_once=True),
    spellings=SPELLINGS,
    kafka=options.KafkaTool(
        purpose="This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, "
        "client-metrics or group",
        action_list="--describe, --alter",
        foreign_option=options.ACTION_AND_OPTION,
        reword=_repeat_line,
    ),
)
@click.option(
    "--entity-type",
    metavar="TYPE",
    multiple=True,
    shell_complete=_entity_types,
    help=f"The entity type: {', '.join(plan.TYPES)}.",
)
@click.option(
    "--entity-name",
    metavar="NAME",
    multiple=True,
    shell_complete=_entity_names,
    help="The entity name. Without one, all entities are described.",
)
@click.option("--entity-default", is_flag=True, help="The default configs for the entity type.")
@click.option("--topic", metavar="TOPIC", multiple=True, shell_complete=options.topic_names, help="A topic.")
@click.option("--broker", metavar="ID", help="A broker.")
@click.option("--broker-defaults", is_flag=True, help="The cluster-wide broker defaults.")
@click.option("--broker-logger", metavar="ID", help="The log levels of a broker.")
@click.option("--group", metavar="GROUP", shell_complete=options.group_names, help="A group.")
@click.option("--client-metrics", metavar="NAME", help="A client metrics subscription.")
@click.option("--user", metavar="USER", help="A user's quotas and SCRAM credentials.")
@click.option("--user-defaults", is_flag=True, help="The default user quotas.")
@click.option("--client", metavar="CLIENT-ID", help="A client id's quotas.")
@click.option("--client-defaults", is_flag=True, help="The default client quotas.")
@click.option("--ip", metavar="ADDRESS", help="An IP address's connection rate quota.")
@click.option("--ip-defaults", is_flag=True, help="The default connection rate quota for IP addresses.")
@click.option("--all", "every", is_flag=True, help="Include default values.")
@click.option(
    "--only",
    metavar="NAME",
    multiple=True,
    shell_complete=options.config_names("entity"),
    help="Show only this config, even if it is not overridden; repeatable.",
)
@click.option("--quotas", is_flag=True, help="List the quotas of all users, clients and IP addresses.")
@click.option("--internal", is_flag=True, help="Also list internal topics on a terminal, and select them with --where.")
@list_options("kcli.commands.configs.table:ENTITIES", configs="entity")
@click.option(
    "--add-config",
    type=ListOf("NAME=VALUE"),
    shell_complete=options.config_names("entity"),
    help="The configs to set. Enclose values that contain commas in [brackets].",
)
@click.option("--add-config-file", type=FILE, help="Set the configs in this properties file.")
@click.option(
    "--delete-config",
    type=ListOf("NAME"),
    multiple=True,
    shell_complete=options.config_names("entity"),
    help="The configs to restore to their defaults.",
)
@options.dry_run
@options.yes
@options.connection(controllers=True)
@options.output
@options.dispatched
@options.as_typed
def command(admin: Admin, action: options.ChosenAction, given: GivenOptions) -> Report:
    """Describe or alter the configs, quotas and credentials of topics, brokers, groups, users and clients."""
    # The order of the entity options matters.
    entities = _entities(given)
    _check_addresses(entities)
    return action(admin, entities=entities)


def _check_addresses(entities: ConfigEntities) -> None:
    """Check that the name of each IP entity is an address or a known host. Raises ConfigurationError."""
    for name in filter(None, entities.names if entities.types == ("ips",) else ()):
        try:
            socket.getaddrinfo(name, None)
        except (OSError, UnicodeError) as error:
            raise ConfigurationError(
                f"The entity name for ips must be a valid IP or resolvable host, but it is: {name}"
            ) from error
