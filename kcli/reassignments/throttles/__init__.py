"""Replication throttles: their configs, who owns them, the automatic rate, and how they are set and cleared."""
