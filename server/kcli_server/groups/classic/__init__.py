"""Classic groups: members join and sync, and the group leader assigns the partitions (KIP-62)."""
