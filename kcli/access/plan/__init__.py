"""Decisions about principals, rights and passwords, as pure functions."""
