"""Fault rules and recordings of a local cluster: which requests they concern, and what they do with them. Pure.

Nearly all of it is derived from the schemas of messages. `local_control` applies it to connections.
"""
