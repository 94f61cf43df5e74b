"""The names by which programs introduce themselves in ApiVersions (KIP-511)."""

# Our nodes, our commands, and a client that has not named itself.
NODES, COMMANDS, UNKNOWN = "kcli-kafka", "kcli", "unknown"
