"""This node's configs, and how dynamic config changes are applied."""
