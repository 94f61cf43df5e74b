"""Advice for guessed commands, actions and options that kcli rejects. The accepted guesses are in `guesses`."""

from collections.abc import Mapping

_ALTER_CONFIGS = "To change configs: kcli configs alter TOPIC --add-config NAME=VALUE"
_PLAN_IS_A_WORD = "Write the plan after the action: kcli reassign execute plan.json"
_ELECT = "Run: kcli leader-election preferred [TOPIC], or kcli leader-election unclean TOPIC"
_NUM_RECORDS = dict.fromkeys(
    ("-n", "-c", "--count", "--num", "--records"), "For the number of records: --num-records N"
)
# Advice for options that are not accepted, because they have several meanings, or there is no such option.
OPTION_HINTS: Mapping[str, Mapping[str, str]] = {
    "console-consumer": {
        **dict.fromkeys(("--latest", "--newest-first", "--reverse"), "For the latest records: --newest N"),
        **dict.fromkeys(("-r", "--regex"), "For topics: --include REGEX. For keys: --key-regex REGEX."),
        **dict.fromkeys(("--pretty", "--pretty-print"), "To indent JSON values, pipe them into jq."),
        "--raw": "Values are printed as they are. To skip decoding by a schema: --value-format bytes",
        "--value": "To search values: --grep TEXT",
    },
    "console-producer": {
        **dict.fromkeys(
            ("-f", "-l", "--from-file"),
            "For one record per line: < FILE. For the whole file as one record: --file FILE.",
        ),
        "--timestamp": 'Set the timestamp with --input json: {"timestamp": 1769860800000, "value": "a"}',
    },
    "topics": {"--set": _ALTER_CONFIGS, "--add-config": _ALTER_CONFIGS, "-f": "To skip the prompt: --yes"},
    "delete-records": {"--all": "For all records: --before latest"},
    "consumer-groups": {"--to": "Run: kcli groups reset GROUP --to earliest"},
    "groups": dict.fromkeys(("-t", "--topic"), "For the groups of a topic: kcli lag -t TOPIC"),
    "groups reset": dict.fromkeys(("-p", "--partition", "--partitions"), "Add partitions to the topic: -t orders:0,1"),
    "reassign-partitions": {
        **dict.fromkeys(("-f", "--file", "--plan", "--json-file"), _PLAN_IS_A_WORD),
        **dict.fromkeys(("-o", "--out", "--output-file", "--save"), "To save a generated plan: --plan-file FILE"),
        **dict.fromkeys(("--to", "--to-brokers", "--target"), "Run: kcli reassign generate TOPIC --brokers 0,1,2"),
        **dict.fromkeys(("--rate", "--limit", "--bandwidth"), "To limit the replication traffic: --throttle 50MB"),
        "--all": "For all topics, omit the topic. To cancel all reassignments: kcli reassign stop",
        "--all-topics": "For all topics, omit the topic: kcli reassign generate --brokers 0,1,2",
    },
    "leader-election": {
        **dict.fromkeys(("--preferred", "--unclean"), _ELECT),
        **dict.fromkeys(("--all-topics", "--all-partitions"), "For all partitions: --all"),
    },
    "producer-perf-test": {
        **_NUM_RECORDS,
        **dict.fromkeys(("-s", "--size"), "For the size of a record: --record-size BYTES"),
        "--threads": "For several producers: --producers N",
        **dict.fromkeys(("--rate", "--rps"), "To limit the records per second: --throughput N"),
        **dict.fromkeys(("-z", "--compression"), "To compress: --command-property compression.type=lz4"),
    },
    "consumer-perf-test": _NUM_RECORDS,
}
_GENERATE = "Run: kcli reassign generate TOPIC --brokers 0,1,2 --plan-file plan.json"
_BALANCE = "To even out the brokers: kcli reassign balance"
_DRAIN = "To move all replicas off a broker: kcli reassign drain BROKER"
_PERF = "Run: kcli perf produce TOPIC --num-records N, or kcli perf consume TOPIC --num-records N"
_EMPTY_TOPIC = "To delete all records: kcli delete-records TOPIC --before latest"
# Advice for words that are not a command, or not an action of their command.
WORD_HINTS: Mapping[str, Mapping[str, str]] = {
    "": {
        **dict.fromkeys(("purge", "empty", "truncate"), _EMPTY_TOPIC),
        **dict.fromkeys(("search", "grep", "find"), "To search: kcli consume TOPIC --grep TEXT --until latest"),
        **dict.fromkeys(("tail", "head"), "Run: kcli consume TOPIC --last 10, or kcli consume TOPIC --follow"),
        **dict.fromkeys(("reset", "rewind", "seek"), "To reset a group: kcli groups reset GROUP --to -1h"),
        **dict.fromkeys(("delete", "rm"), "Run: kcli topics delete NAME, or kcli groups delete NAME"),
        **dict.fromkeys(("balance", "rebalance"), _BALANCE),
        **dict.fromkeys(("drain", "decommission"), _DRAIN),
        **dict.fromkeys(("move", "migrate"), _GENERATE),
        **dict.fromkeys(("bench", "benchmark", "perf-test", "load-test"), _PERF),
        "elect": _ELECT,
        "txn": "Run: kcli transactions list",
        "cluster-info": "Run: kcli brokers",
    },
    "topics": {
        **dict.fromkeys(("purge", "empty", "truncate", "clear", "trim", "trim-prefix"), _EMPTY_TOPIC),
        **dict.fromkeys(
            ("copy", "clone", "rename"), "To copy a topic: kcli copy --topic TOPIC --to-topic NEW --create"
        ),
        **dict.fromkeys(
            ("resize", "expand", "increase-partitions"), "To add partitions: kcli topics alter TOPIC --partitions N"
        ),
    },
    "configs": {"unset": "Run: kcli configs alter TOPIC --delete-config NAME"},
    "reassign-partitions": {
        **dict.fromkeys(("plan", "create", "propose", "move"), _GENERATE),
        **dict.fromkeys(("run", "start"), "Run: kcli reassign execute plan.json"),
        **dict.fromkeys(
            ("status", "progress", "show", "describe", "watch", "wait", "check"),
            "Run: kcli reassign list --watch, or kcli reassign verify plan.json --wait",
        ),
        **dict.fromkeys(("abort", "kill"), "Run: kcli reassign cancel plan.json, or kcli reassign stop for all"),
        **dict.fromkeys(("decommission", "remove-broker"), _DRAIN),
        "pause": "To slow the reassignments down: kcli reassign throttle 1MB. To cancel them: kcli reassign stop",
        "revert": "Run: kcli reassign rollback",
    },
    "perf": dict.fromkeys(("latency", "e2e"), "For the end-to-end latency: kcli perf mixed, or kcli e2e-latency"),
}
