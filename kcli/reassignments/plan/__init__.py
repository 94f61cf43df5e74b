"""Decisions about reassignments, as pure functions: whether a plan fits, its effects, and what moves next."""
