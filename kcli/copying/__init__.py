"""Exact, resumable copies of records between topics and clusters, and the groups that follow them."""
