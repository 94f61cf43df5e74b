"""Decisions of `kcli manifest`, as pure functions: what an export says, and what the files of other tools mean."""
