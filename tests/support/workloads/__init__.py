"""Clients other than kcli's, and the checks of what they produced and consumed."""
