"""The conventions of the command line: what is the same in all commands. docs/reference/conventions.md describes them.

The parser (`short_forms`) applies these tables, and a test checks every command against them. A short form applies only
where the line would otherwise be rejected, so it never changes the meaning of a spelling or an abbreviation of Kafka's
tools. A command is identified by its words without `kcli`, as in "cluster up".
"""

# Other names of commands.
ALIASES = {
    "produce": "console-producer",
    "consume": "console-consumer",
    "clone": "cluster up",
    "reassign": "reassign-partitions",
}
# Commands that are also sub-commands of another one.
NESTED_COMMANDS = {"perf": {"produce": "producer-perf-test", "consume": "consumer-perf-test"}}
SUBCOMMAND_ALIASES = {"reassign-partitions": {"undo": "rollback"}}

# Short spellings, with the options that they stand for. The first option that a command has is used.
SHORT_OPTIONS = {
    "-b": ("--bootstrap-server",),
    "-t": ("--topic",),
    "-g": ("--group", "--group-id"),
    "-p": ("--partition", "--partitions"),
    "-k": ("--key",),
    "-H": ("--header",),
    "-o": ("--offset",),
    "--max": ("--max-messages",),
    "--brokers": ("--broker-list",),
}
# This flag stands for `--output json`.
JSON = "--json"
# Listing options that Kafka's tools lack. Like a short form, each lets a piped command omit its action.
OWN_OPTIONS = ("-b", "--context", "--output", "--sizes", "--internal")

# The option whose value may be a positional argument: `topics describe orders`, `lag billing`.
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
    "reassign-partitions": "--reassignment-json-file",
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
    "groups describe": "--group",
    "groups reset": "--group",
    "groups delete": "--group",
    "lag": "--group",
    "streams-application-reset": "--application-id",
    "client-metrics": "--name",
    "dump-log": "--files",
    "clone": "--from",
    "cluster compact": "--topic",
    "cluster wait": "--group",
    "cluster coordinator": "--group",
}
# Actions with their own main options: one for names, and one for an argument that is a path or ends with .json.
MAIN_OPTIONS_OF_ACTIONS = {("reassign-partitions", "generate"): ("--topic", "--topics-to-move-json-file")}
# In these tools, the action is the value of an option: `leader-election preferred`.
ACTION_OPTIONS = {"leader-election": "--election-type"}
# Every action may be positional. These tools have their own rules for their actions, and declare them as flags.
ACTION_FLAGS = {
    "acls": ("list", "add", "remove"),
    "client-metrics": ("list", "describe", "alter", "delete"),
    "groups": ("list",),
}

# The actions of the commands in these tables.
ACTION_WORDS = (
    "list", "describe", "create", "alter", "delete", "add", "remove", "reset-offsets", "delete-offsets",
    "generate", "execute", "verify", "cancel", "preferred", "unclean",
)  # fmt: skip

# An option's metavar determines its units. For a duration, these are the milliseconds that a bare number stands for.
DURATION_METAVARS = {"MS": 1, "[MS]": 1, "S": 1000, "SECONDS": 1000, "MINUTES": 60_000}
ISO_DURATION_METAVAR = "PnDTnHnMnS"
SIZE_METAVAR = "BYTES"
# This option takes records per second: 5000/s, 20k.
RECORD_RATE = "--throughput"
# For this option, a duration means that long ago: 1h means -1h.
SINCE = "--since"

# The commands that have --dry-run and --yes: those that change a cluster. All others reject --dry-run.
CHANGES = {
    "topics", "configs", "configs copy", "acls", "delete-records", "copy", "dead-letters replay", "undo",
    "consumer-groups", "consumer-groups copy", "share-groups", "streams-groups", "streams-application-reset",
    "schemas register", "schemas compatibility", "schemas delete", "manifest apply", "doctor", "leader-election",
    "reassign-partitions", "reassign-partitions apply", "reassign-partitions balance", "reassign-partitions demote",
    "reassign-partitions drain", "reassign-partitions place", "reassign-partitions set-rf", "reassign-partitions stop",
    "reassign-partitions throttle", "reassign-partitions unthrottle", "reassign-partitions rollback",
    "topics undo", "configs undo", "acls undo", "consumer-groups undo", "share-groups undo", "manifest undo",
    "features upgrade", "features downgrade", "features disable", "features undo",
    "transactions abort", "transactions forceTerminateTransaction", "delegation-tokens", "client-metrics",
    "metadata-quorum add-controller", "metadata-quorum remove-controller", "connect-internal-topics create",
    "cluster add", "cluster remove", "cluster wipe", "cluster user", "cluster unregister",
    "cluster unregister-controller", "hosts up", "hosts start", "hosts stop", "hosts restart", "hosts add",
    "hosts drain", "hosts remove", "hosts upgrade", "cluster compact", "cluster reset",
    "storage format", "console-producer", "groups reset", "groups delete",
}  # fmt: skip
# The parser gives these flags their help, wherever they are declared. All other commands accept --yes, too.
FLAG_HELP = {
    "--dry-run": "Show what would change without changing anything.",
    "--yes": "Skip confirmation prompts.",
}
# The last sentence of a dry run.
NOTHING_CHANGED = "Nothing was changed."

# The tools with a journal. Each has `history` and `undo`; `kcli history` and `kcli undo` work across all of them.
JOURNALED = (
    "topics",
    "configs",
    "acls",
    "consumer-groups",
    "share-groups",
    "reassign-partitions",
    "features",
    "manifest",
)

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
    "*": ("--help-all", "--wait"),
    "cluster up": ("--until-offset", "--api-versions"),
    "cluster run": (
        "--controller-port", "--host", "--advertised-host", "--since", "--schemas", "--max-size",
    ),
    "cluster fault": ("--release", "--truncate", "--hold"),
    "cluster wait": ("--times",),
    "cluster pull": ("--until-offset",),
    "producer-perf-test": ("--duration",),
    **dict.fromkeys(
        (
            "transactions abort", "transactions forceTerminateTransaction", "connect-internal-topics create",
            "cluster add", "cluster remove", "cluster wipe", "cluster user", "cluster unregister",
            "cluster unregister-controller", "hosts start", "hosts stop", "hosts restart", "storage format",
        ),
        ("--dry-run",),
    ),
}  # fmt: skip
