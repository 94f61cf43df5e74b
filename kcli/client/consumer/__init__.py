"""The consumer: it fetches partitions, alone or as a member of a consumer group or a share group."""
