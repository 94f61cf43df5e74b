"""Follows the replicas that reassignments add, until they are in sync.

One poll does not suffice. Its metadata and its reassignments are of different moments, a move that gets another target
lists the abandoned one as if it were an original replica, and a copy that hangs looks like one that runs.
"""

from collections import defaultdict

from kcli.monitor.state import CopyProgress, Link, Poll, Replica

# A throttle can pause a broker's fetches for many seconds.
HANG_MS = 120_000


def with_new_replicas(previous: Poll | None, poll: Poll) -> Poll:
    """Complete a poll with what only the previous one can tell about its new replicas."""
    if previous is None:
        return poll._replace(new_replicas=_abandoned_replicas(poll))
    progress = _progress(previous, poll)
    hanging = frozenset(
        replica
        for (_, broker), copies in progress.items()
        for replica in copies.sizes
        if poll.clock_ms - copies.since_ms >= HANG_MS and (broker in poll.disks or replica in previous.hanging_replicas)
    )
    return poll._replace(new_replicas=_new_replicas(previous, poll), hanging_replicas=hanging, progress=progress)


def _abandoned_replicas(poll: Poll) -> frozenset[Replica]:
    """Return the replicas that were being added before their moves got other targets, as far as one poll can tell.

    Such a replica is being removed and is not in sync, although the others that the move started from are as many as
    its target has.
    """
    partitions = poll.incomplete_partitions() if poll.moves else {}
    return frozenset(
        (move.topic_partition, broker)
        for move in poll.moves or ()
        if (partition := partitions.get(move.topic_partition))
        and len({*partition.isr} - {*move.adding}) >= len(move.replicas) - len(move.removing)
        for broker in {*move.removing} - {*partition.isr}
    )


def _new_replicas(previous: Poll, poll: Poll) -> frozenset[Replica]:
    incomplete = poll.incomplete_partitions()
    earlier = previous.partitions_by_key() if incomplete else {}
    moved = {move.topic_partition for move in (*(previous.moves or ()), *(poll.moves or ()))}
    were_new = previous.new_replicas.union(_copies(previous))
    return frozenset(
        (key, broker)
        for key, partition in incomplete.items()
        if key in earlier
        for broker in {*partition.replicas} - {*partition.isr}
        if broker not in earlier[key].replicas or (key in moved and (key, broker) in were_new)
    )


def _progress(previous: Poll, poll: Poll) -> dict[Link, CopyProgress]:
    """Compare all copies between two brokers together, since a throttle lets one partition wait for the others."""
    sizes = defaultdict[Link, dict[Replica, int | None]](dict)
    for replica, leader in _copies(poll).items():
        if leader is not None:
            sizes[leader, replica[1]][replica] = poll.copied.get(replica)
    progress = {}
    for link, copied in sizes.items():
        earlier = previous.progress.get(link)
        if poll.disks.get(link[1]) and not (earlier and earlier.sizes == copied):
            progress[link] = CopyProgress(copied, poll.clock_ms)
        elif earlier:
            progress[link] = earlier
    return progress


def _copies(poll: Poll) -> dict[Replica, int | None]:
    """Return the leader of each replica that a listed reassignment is adding, and that is not in sync."""
    partitions = poll.incomplete_partitions() if poll.moves else {}
    return {
        (move.topic_partition, broker): partition.leader
        for move in poll.moves or ()
        if (partition := partitions.get(move.topic_partition))
        for broker in move.adding
        if broker not in partition.isr
    }
