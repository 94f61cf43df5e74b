"""Streams groups of KIP-1071: the coordinator has the topology's topics created, and assigns its tasks to members."""
