"""Clusters on several hosts: the inventory, the plan of changes, and the agent that carries it out over SSH."""
