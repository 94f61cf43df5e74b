"""Decisions about features and metrics listeners, as pure functions."""
