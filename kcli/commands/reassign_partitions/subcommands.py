"""The sub-commands that kcli adds to Kafka's tool. Their modules are imported on demand, to save startup time."""

from kcli.command_line.lazy_subcommands import LazySubcommands

MODULES = {
    "drain": "planners",
    "set-rf": "planners",
    "balance": "planners",
    "place": "planners",
    "demote": "demote",
    "snapshot": "snapshot",
    "apply": "apply",
    "status": "status",
    "throttle": "throttle",
    "stop": "stop",
    "history": "rollback",
    "rollback": "rollback",
    "unthrottle": "rollback",
}
SUBCOMMANDS = LazySubcommands({name: f"{__package__}.{module}" for name, module in MODULES.items()})
