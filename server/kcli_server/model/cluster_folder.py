"""The files by which `kcli cluster` controls the nodes that it has started. Both programs take their names from here.

A command is a JSON file in the node's folder COMMANDS: {"name": ..., "arguments": {...}}. The node removes it, carries
it out, and writes a reply of the same name with another suffix: {"result": ...}, or {"error": "..."}.
"""

# In the folder of a node.
BLOCKED_ADDRESSES, COMMANDS = "cuts", "commands"
COMMAND_SUFFIX, REPLY_SUFFIX, UNFINISHED_SUFFIX = ".command", ".reply", ".tmp"

# The command that makes a node read again all files that control it.
RELOAD = "reload"
