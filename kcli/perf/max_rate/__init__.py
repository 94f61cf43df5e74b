"""The search for the highest throughput at which a cluster stays within a latency limit."""
