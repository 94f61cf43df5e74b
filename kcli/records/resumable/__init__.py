"""Writing records so that a later run can continue after a crash: what `copy` and `dead-letters replay` share.

Before a run sends anything, it saves in its journal (`run_journal`) the producer id and sequence number with which it
will write to each partition. A later run reads the partitions from there on, and uses these numbers to find how many of
the records have arrived, even if other producers write to the same partitions (`target_writer`).
"""
