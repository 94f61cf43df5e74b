"""Fault rules and recordings of a local cluster: which requests they match, and their effects. No I/O.

Nearly all of it is derived from the schemas of messages. `local_control` applies it to connections.
"""
