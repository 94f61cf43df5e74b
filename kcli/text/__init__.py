"""Sizes, times, tables and spelling: pure functions between values and the text that people type and read."""
