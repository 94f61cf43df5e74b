"""Replication throttles, as pure functions: their configs, who owns them, and the automatic rate."""
