"""Share-partitions on this broker: the delivery state of their records, and the members' share sessions.

`kcli_server/shares/record_deliveries` decides on deliveries. This package reads and writes the state at the share
coordinator, expires acquisition locks, and wakes waiting fetches.
"""
