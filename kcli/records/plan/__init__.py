"""Decisions about lines of input and about the records to print, as pure functions."""
