"""The client software names that programs send in ApiVersions (KIP-511)."""

# kcli's nodes, kcli's commands, and a client that sent no name.
NODES, COMMANDS, UNKNOWN = "kcli-kafka", "kcli", "unknown"
