"""The awkward cluster: every command on a cluster in a difficult state, and with each of its permissions removed."""
