"""The conventions of the command line: what is the same in all commands. docs/reference/conventions.md describes them.

The parser applies these tables (`short_forms`), and a test holds every command to them. A short form counts only where
the line would otherwise be refused, so it never changes what a spelling or an abbreviation of Kafka's tools means.
A command is named by its words without `kcli`, as in "cluster up".
"""

# Other names of commands.
ALIASES = {
    "produce": "console-producer",
    "consume": "console-consumer",
    "clone": "cluster up",
    "reassign": "reassign-partitions",
}
SUBCOMMAND_ALIASES = {"reassign-partitions": {"undo": "rollback"}}

# Short spellings with the options that they stand for. A command has at most one of these options.
SHORT_OPTIONS = {
    "-b": ("--bootstrap-server",),
    "-t": ("--topic",),
    "-g": ("--group", "--group-id"),
    "-p": ("--partition",),
    "-o": ("--offset",),
    "--max": ("--max-messages",),
}
# This flag stands for `--output json`.
JSON = "--json"

# The option whose value may be a plain word: `topics describe orders`, `lag billing`.
MAIN_OPTIONS = {
    "topics": "--topic",
    "console-consumer": "--topic",
    "console-producer": "--topic",
    "console-share-consumer": "--topic",
    "get-offsets": "--topic",
    "delete-records": "--topic",
    "configs": "--topic",
    "configs diff": "--topic",
    "leader-election": "--topic",
    "producer-perf-test": "--topic",
    "consumer-perf-test": "--topic",
    "share-consumer-perf-test": "--topic",
    "verifiable-producer": "--topic",
    "verifiable-consumer": "--topic",
    "verifiable-share-consumer": "--topic",
    "transactions describe-producers": "--topic",
    "transactions describe": "--transactional-id",
    "consumer-groups": "--group",
    "share-groups": "--group",
    "streams-groups": "--group",
    "lag": "--group",
    "streams-application-reset": "--application-id",
    "client-metrics": "--name",
    "dump-log": "--files",
    "clone": "--from",
}
# Every action may be a plain word. These tools have rules of their own for their actions, and declare them as flags.
ACTION_FLAGS = {
    "acls": ("list", "add", "remove"),
    "client-metrics": ("list", "describe", "alter", "delete"),
    "groups": ("list",),
}

# The metavar of an option says which units it takes. For a duration, these are the milliseconds of a bare number.
DURATION_METAVARS = {"MS": 1, "[MS]": 1, "S": 1000, "SECONDS": 1000, "MINUTES": 60_000}
ISO_DURATION_METAVAR = "PnDTnHnMnS"
SIZE_METAVAR = "BYTES"
# This option takes records per second: 5000/s, 20k.
RECORD_RATE = "--throughput"

# These options mean the same in every command that has them, and show it by their metavar.
SAME_MEANING = {"--last": "N", "--max": "N", "--since": "TIME", "--until": "TIME"}

# The commands that change a cluster or its files. Each has --dry-run and --yes, whose help the parser writes.
CHANGES: tuple[str, ...] = ()
FLAG_HELP = {
    "--dry-run": "Show what would change, and change nothing.",
    "--yes": "Do not ask for confirmation.",
}
# The last sentence of a dry run.
NOTHING_CHANGED = "Nothing was changed."

# Spellings of Kafka's earlier releases, which tutorials still show, with today's option; None if it has no effect.
_BROKER_LIST = {"--broker-list": "--bootstrap-server"}
OLD_SPELLINGS: dict[str, dict[str, str | None]] = {
    "console-producer": {**_BROKER_LIST, "--new-producer": None},
    "console-consumer": {**_BROKER_LIST, "--whitelist": "--include", "--new-consumer": None},
    "consumer-groups": {"--new-consumer": None},
    "get-offsets": {**_BROKER_LIST},
    "consumer-perf-test": {**_BROKER_LIST, "--new-consumer": None},
    "producer-perf-test": {**_BROKER_LIST, "--messages": "--num-records", "--message-size": "--record-size"},
    "verifiable-producer": {**_BROKER_LIST},
    "verifiable-consumer": {**_BROKER_LIST},
    "replica-verification": {"--topic-white-list": "--topics-include"},
    "streams-application-reset": {"--bootstrap-servers": "--bootstrap-server"},
}

# An abbreviation that also fits an older option of the command means the older one. "*" stands for all commands.
NEWER_OPTIONS: dict[str, tuple[str, ...]] = {
    "*": ("--help-all",),
}
