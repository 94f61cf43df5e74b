"""Decisions about topics, offsets, retention and transactions, as pure functions."""
