"""The files by which `kcli cluster` controls the nodes that it has started. Both programs take their names from here.

A command is a JSON file in the node's folder COMMANDS: {"name": ..., "arguments": {...}}. The node removes it, carries
it out, and writes a reply of the same name with another suffix: {"result": ...}, or {"error": "..."}.
"""

import re
from collections.abc import Iterable
from struct import Struct

# In the folder of a node.
BLOCKED_ADDRESSES, COMMANDS = "cuts", "commands"
COMMAND_SUFFIX, REPLY_SUFFIX, UNFINISHED_SUFFIX = ".command", ".reply", ".tmp"

# The command that makes a node read again all files that control it.
RELOAD = "reload"
# The command that waits for released requests, and for the changes that make errors true.
FINISH_FAULTS = "finish-faults"
# The commands of `metadata_sync`, `resetting`, `log_cleanup`, `partition_progress` and `leader_commands`.
METADATA_OFFSET, CATCH_UP = "metadata-offset", "catch-up"
RESET_METADATA, FINISH_RESET = "reset", "finish-reset"
LED_PARTITIONS, COMPACT, APPLY_RETENTION = "led-partitions", "compact", "apply-retention"
END_OFFSETS, FINISHED_OFFSETS = "end-offsets", "finished-offsets"
DESCRIBE_LEADERS, MOVE_LEADER, CREATE_INTERNAL_TOPIC = "describe-leaders", "move-leader", "create-internal-topic"

# The client id of `kcli cluster`, whose requests must work whatever the fault rules are.
CONTROL_CLIENT_ID = "kcli-cluster"

# The folder FAULTS of a cluster has the file RULES, and three files for each rule, which are named by its id. Two have
# a byte for each request that has counted for `skip` or `times`. The third has a FIRED_COUNT for each node id.
FAULTS, RULES = "faults", "rules.json"
SKIP_SUFFIX, TIMES_SUFFIX, FIRED_SUFFIX = ".skip", ".times", ".fired"
FIRED_COUNT = Struct(">Q")

# This file of a cluster has the earlier release of Apache Kafka whose API versions its nodes offer.
API_VERSIONS_RELEASE = "api-versions"

# The folder RECORDINGS of a cluster has a folder for each recording, with the file WATCHER and the nodes' segments.
RECORDINGS, WATCHER = "recordings", "watcher.json"


def segment_name(node: int, number: int) -> str:
    return f"{node}-{number}.jsonl"


def segment_numbers(file_names: Iterable[str]) -> dict[int, list[int]]:
    """The numbers of each node's segments among the files of a recording, in order."""
    numbers: dict[int, list[int]] = {}
    for name in file_names:
        if match := re.fullmatch(r"(\d+)-(\d+)\.jsonl", name):
            numbers.setdefault(int(match[1]), []).append(int(match[2]))
    return {node: sorted(segments) for node, segments in numbers.items()}
