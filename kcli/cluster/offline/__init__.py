"""Changes to the files of a local cluster while all its nodes are stopped, made with the server's own code.

No request can give a record its offset or a partition its leader epoch; a clone needs both. `stopped_cluster` is the
entry point. It imports most of the server: import it only when it is used.
"""
