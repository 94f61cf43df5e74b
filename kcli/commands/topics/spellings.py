"""The options and words of other programs and earlier releases that `kcli topics` accepts or explains."""

from kcli.command_line.declaration import Spellings

_ALTER_CONFIGS = "To change configs: kcli configs alter TOPIC --add-config NAME=VALUE"

SPELLINGS = Spellings(
    lists_by_default=True,
    guessed={
        **dict.fromkeys(("-r", "--rf", "--replicas", "--replication"), "--replication-factor={}"),
        **dict.fromkeys(("--partition", "--num-partitions"), "--partitions={}"),
        **dict.fromkeys(("-c", "--configs", "--topic-config"), "--config={}"),
        **dict.fromkeys(("--compact", "--compacted"), "--config=cleanup.policy=compact"),
        **dict.fromkeys(("-l", "-v", "--long", "--size", "--verbose", "--detailed", "--details"), "--sizes"),
        **dict.fromkeys(("--wide", "--offsets", "--count"), "--sizes"),
        **dict.fromkeys(("-a", "-i", "--all", "--include-internal"), "--internal"),
        **dict.fromkeys(("--urp", "--under-replicated"), "--under-replicated-partitions"),
        **dict.fromkeys(("--no-internal", "--hide-internal"), "--exclude-internal"),
        **dict.fromkeys(("--min-isr", "--min-insync-replicas"), "--config=min.insync.replicas={}"),
        "--name": "--topic={}",
        "--force": "--yes",
        "--retention": "--config=retention.ms={:retention}",
        "--retention-ms": "--config=retention.ms={}",
        "--retention-bytes": "--config=retention.bytes={}",
        "--cleanup-policy": "--config=cleanup.policy={}",
        "--unavailable": "--unavailable-partitions",
    },
    hints={
        "--set": _ALTER_CONFIGS,
        "--add-config": _ALTER_CONFIGS,
        "-f": "To skip the prompt: --yes",
        **dict.fromkeys(
            ("purge", "empty", "truncate", "clear", "trim", "trim-prefix"),
            "To delete all records: kcli delete-records TOPIC --before latest",
        ),
        **dict.fromkeys(
            ("copy", "clone", "rename"), "To copy a topic: kcli copy --topic TOPIC --to-topic NEW --create"
        ),
        **dict.fromkeys(
            ("resize", "expand", "increase-partitions"), "To add partitions: kcli topics alter TOPIC --partitions N"
        ),
    },
)
