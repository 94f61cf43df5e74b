"""Simulated hosts and containers."""
