"""Nodes and parts of the server, assembled in the test's process."""
