"""The sub-commands in addition to the options of Kafka's tool. Modules are imported when used, to save time."""

from kcli.command_line.lazy_subcommands import LazySubcommands

MODULES = {
    "drain": "planners",
    "set-rf": "planners",
    "balance": "planners",
    "place": "planners",
    "demote": "demote",
    "snapshot": "snapshot",
    "apply": "apply",
    "throttle": "throttle",
    "stop": "cancel",
    "history": "rollback",
    "rollback": "rollback",
    "unthrottle": "rollback",
}
SUBCOMMANDS = LazySubcommands({name: f"{__package__}.{module}" for name, module in MODULES.items()})
