"""Reading fixed offset ranges of topics, batch by batch: without a group, and without any change to the cluster.

with RangeSource(connection, committed=True, notice=warn) as source:
    ranges = source.resolve(source.partitions(["orders"]), parse_bounds(since="-2h"))
    confirm_size(total(source.estimate(ranges).values()), yes=False)
    for batch in source.read(ranges):
        ...

offset_range               the values: bounds, ranges, estimates, progress
options, progress          the options that choose ranges, the prompt before a large read; the progress bar
source, reader             finding and estimating ranges; reading them
checked_times              the check of a broker's answer that no record is as new as a time
look_ahead, late_records   reading on behind --until; counting the records that a cut leaves out
matches, merge, ranking    the first or the newest matches of several partitions, in the order of their timestamps
key_hash                   the hash by which a topic's producers choose partitions
identity                   notices that the cluster or a topic was replaced
last_records, leaderless   the offset of the last N records; partitions without a leader
"""
