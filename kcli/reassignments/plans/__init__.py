"""What a plan is, whether it fits a cluster, and in which order it is safe, as pure functions."""
