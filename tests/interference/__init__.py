"""Every command that changes a cluster, disturbed at each of its requests and prompts. See `__main__.py`."""
