"""Tracks the free space in log directories while a plan is made."""

import math

from kcli.client.model.moves import ReplicaKey
from kcli.reassignments.planner.balancing.numbered import NumberedLayout
from kcli.reassignments.rules.directories import planned_log_dirs
from kcli.reassignments.rules.disk_order import disk_spaces, open_paths, replica_places


class Room:
    """Each broker's free disk space.

    `largest` is the largest replica that a broker can take, since a replica needs one directory.

    reuses_space  whether the space of a replica that leaves may be given to another one. Without that, the moves are
                  safe in every order
    """

    def __init__(self, layout: NumberedLayout, *, reuses_space: bool) -> None:
        self._layout = layout
        self._reuses_space = reuses_space
        log_dirs = planned_log_dirs(layout.source)
        spaces = disk_spaces(log_dirs)
        max_disk = layout.source.policy.max_disk
        self.largest = [math.inf] * len(layout.broker_ids)
        # Only brokers with several directories need more than one number.
        self._directories = dict[int, dict[str, int]]()
        for broker, broker_id in enumerate(layout.broker_ids):
            if broker_id in log_dirs:
                room = {path: spaces[broker_id, path].room(max_disk) for path in open_paths(log_dirs, broker_id)}
                self.largest[broker] = max(room.values(), default=0)
                if room and len(log_dirs[broker_id]) > 1:
                    self._directories[broker] = room
        places = replica_places({broker_id: log_dirs[broker_id] for broker_id in layout.ids(self._directories)})
        self._paths = {replica: path for replica, (path, _) in places.items()}

    def change(self, partition: int, broker: int, size: int) -> None:
        """Account for adding a replica of this size to a broker; a negative size removes it."""
        is_original = broker in self._layout.replicas[partition]
        if is_original and not self._reuses_space:
            return
        room = self._directories.get(broker)
        if room is None:
            self.largest[broker] -= size
            return
        replica = ReplicaKey(*self._layout.topic_partitions[partition], self._layout.broker_ids[broker])
        if size > 0 and not is_original:
            self._paths[replica] = max(room, key=room.__getitem__)
        if (path := self._paths.get(replica)) in room:
            room[path] -= size
            self.largest[broker] = max(room.values())
