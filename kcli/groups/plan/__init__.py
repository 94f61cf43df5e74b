"""Decisions about groups, their lag and their new offsets, as pure functions."""
