"""Where `kcli reassign` places replicas for --generate and balance, as pure functions."""
