"""Writing records so that a later run can continue after a crash: what `copy` and `dead-letters replay` share.

Before a run sends anything, it saves in its journal (`run_journal`) with which producer id and sequence number it will
write to each partition. A later run reads the partitions from there on, and finds by these numbers how many of the
records have arrived, whoever else writes to them (`target_writer`).
"""
