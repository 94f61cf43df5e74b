"""The room that the moves in progress will still take on their disks, whoever has started them."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ReplicaKey
from kcli.reassignments.plan.disk_order import Directory, DiskSpace, FullDisk, disk_spaces, open_paths, replica_places
from kcli.reassignments.plan.observation import Observation


class CopiesInFlight(NamedTuple):
    """The copies on a cluster's disks.

    spaces   the space of each directory when its copies are complete
    lacking  the bytes that each copy in a directory still lacks
    unseen   the same for the new replicas that their broker has not created yet, in each directory that it may choose
    """

    spaces: Mapping[Directory, DiskSpace]
    lacking: Mapping[Directory, Mapping[TopicPartition, int]]
    unseen: Mapping[Directory, int]

    @property
    def spaces_for_new_moves(self) -> dict[Directory, DiskSpace]:
        return {
            directory: space._replace(used=space.used + self.unseen.get(directory, 0))
            for directory, space in self.spaces.items()
        }

    def overflowing(self, own: Collection[TopicPartition], max_disk: float) -> dict[TopicPartition, FullDisk]:
        """The moves among `own` to cancel so that the others fit. Those that lack the most are chosen first."""
        moves = {}
        for directory in self.lacking.keys() & self.spaces.keys():
            space = self.spaces[directory]
            lacking = self.lacking[directory]
            excess = -space.room(max_disk)
            for key in sorted(lacking, key=lambda key: (-lacking[key], key)):
                if excess > 0 and lacking[key] and key in own:
                    moves[key] = FullDisk(directory, space.capacity, space.used)
                    excess -= lacking[key]
        return moves


def partition_sizes(cluster: Observation) -> dict[TopicPartition, int]:
    """The bytes of each partition's largest replica, apart from those that are still being copied."""
    sizes = dict[TopicPartition, int]()
    for replica, (_, size) in replica_places(cluster.log_dirs).items():
        key = replica.key
        if key not in cluster.moves or replica.broker not in cluster.moves[key].adding:
            sizes[key] = max(size, sizes.get(key, 0))
    return sizes


def copies_in_flight(cluster: Observation, sizes: Mapping[TopicPartition, int]) -> CopiesInFlight:
    places = replica_places(cluster.log_dirs)
    lacking = defaultdict[Directory, dict[TopicPartition, int]](dict)
    unseen = Counter[Directory]()
    for key, move in cluster.moves.items():
        for broker in move.adding:
            if ReplicaKey(*key, broker) in places:
                path, copied = places[ReplicaKey(*key, broker)]
                lacking[broker, path][key] = max(0, sizes.get(key, 0) - copied)
            else:
                unseen.update({(broker, path): sizes.get(key, 0) for path in open_paths(cluster.log_dirs, broker)})
    for replica, (path, copied) in replica_places(cluster.log_dirs, future=True).items():
        lacking[replica.broker, path][replica.key] = max(0, sizes.get(replica.key, 0) - copied)
    spaces = {
        directory: space._replace(used=space.used + sum(lacking.get(directory, {}).values()))
        for directory, space in disk_spaces(cluster.log_dirs).items()
    }
    return CopiesInFlight(spaces, dict(lacking), unseen)
