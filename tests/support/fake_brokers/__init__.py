"""Servers in a thread whose responses and faults a test controls, and kcli's clients connected to them."""
