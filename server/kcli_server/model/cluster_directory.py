"""The names of the files through which `kcli cluster` controls the nodes that it started. Both programs import them.

A command is a JSON file in the node's directory COMMANDS: {"name": ..., "arguments": {...}}. The node removes it,
carries it out, and writes a reply of the same name with another suffix: {"result": ...}, or {"error": "..."}.
"""

import re
from collections.abc import Iterable
from struct import Struct

# In the directory of a node.
BLOCKED_ADDRESSES = "cuts"
COMMANDS = "commands"
COMMAND_SUFFIX = ".command"
REPLY_SUFFIX = ".reply"
UNFINISHED_SUFFIX = ".tmp"

# The command that makes a node reload all files that control it.
RELOAD = "reload"
# The command that waits for released requests, and for the state changes that make injected errors real.
FINISH_FAULTS = "finish-faults"
# The commands of `metadata_sync`, `resetting`, `log_cleanup`, `partition_progress` and `leader_commands`.
METADATA_OFFSET = "metadata-offset"
CATCH_UP = "catch-up"
RESET_METADATA = "reset"
FINISH_RESET = "finish-reset"
LED_PARTITIONS = "led-partitions"
COMPACT = "compact"
APPLY_RETENTION = "apply-retention"
END_OFFSETS = "end-offsets"
FINISHED_OFFSETS = "finished-offsets"
DESCRIBE_LEADERS = "describe-leaders"
MOVE_LEADER = "move-leader"
CREATE_INTERNAL_TOPIC = "create-internal-topic"

# The client id of `kcli cluster`, whose requests must work whatever the fault rules are.
CONTROL_CLIENT_ID = "kcli-cluster"

# The directory FAULTS of a cluster has the file RULES, and three files for each rule, which are named by its id. Two
# have a byte for each request that has counted for `skip` or `times`. The third has a FIRED_COUNT for each node id.
FAULTS = "faults"
RULES = "rules.json"
SKIP_SUFFIX = ".skip"
TIMES_SUFFIX = ".times"
FIRED_SUFFIX = ".fired"
FIRED_COUNT = Struct(">Q")

# This file of a cluster has the earlier release of Apache Kafka whose API versions its nodes offer.
API_VERSIONS_RELEASE = "api-versions"

# The directory RECORDINGS of a cluster has a directory for each recording, with the file WATCHER and the nodes'
# segments.
RECORDINGS = "recordings"
WATCHER = "watcher.json"


def segment_name(node: int, number: int) -> str:
    return f"{node}-{number}.jsonl"


def segment_numbers(file_names: Iterable[str]) -> dict[int, list[int]]:
    """Parse the NODE-SEGMENT.jsonl file names of a recording into sorted segment numbers by node id."""
    numbers: dict[int, list[int]] = {}
    for name in file_names:
        if match := re.fullmatch(r"(\d+)-(\d+)\.jsonl", name):
            numbers.setdefault(int(match[1]), []).append(int(match[2]))
    return {node: sorted(segments) for node, segments in numbers.items()}
