"""Decisions about principals, permissions and passwords, as pure functions."""
