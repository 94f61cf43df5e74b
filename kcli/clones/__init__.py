"""Clones: local clusters with the records of another cluster, at the same offsets."""
