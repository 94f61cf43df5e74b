"""Tests every command that changes a cluster with a fault injected at each of its requests and prompts.

See `__main__.py`.
"""
