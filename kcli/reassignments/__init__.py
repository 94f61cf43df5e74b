"""Planning and running reassignments, with throttles and a journal: for `kcli reassign` and `kcli manifest`."""
