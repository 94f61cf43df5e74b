"""Carrying out reassignments in batches, with throttles and a journal: for `kcli reassign` and `kcli manifest`."""
