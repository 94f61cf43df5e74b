"""Client quotas on this node, and how long a client that exceeds a quota is throttled. Does no I/O."""
