"""Brokers, clusters and security services that run beside a test."""
