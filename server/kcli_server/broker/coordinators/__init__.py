"""The coordinators of groups, transactions and share groups, for the partitions of their topics that this broker leads.

A `CoordinatorShard` serves one such partition: `groups`, `txn` or `shares` decide, and the shard appends their records,
replays them, and responds once they are committed. Transaction markers, producer ids and the verification of
transactions are here, too. Coordinators use partitions and connections to other brokers, but not the broker itself.
"""
