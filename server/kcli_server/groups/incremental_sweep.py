"""IncrementalSweep: visits all groups of a shard, a limited number in each decision, so that requests need not wait."""

from collections.abc import Iterable, Iterator

from kcli_server.groups.offset_store import OffsetStore

# One decision visits at most this many groups and offsets.
MAX_VISITED = 500


class IncrementalSweep:
    def __init__(self, offsets: OffsetStore) -> None:
        self._offsets = offsets
        self._remaining: list[str] = []

    @property
    def is_complete(self) -> bool:
        return not self._remaining

    def restart(self) -> None:
        self._remaining = []

    def next_groups(self, all_groups: Iterable[str]) -> Iterator[str]:
        """Yield the next portion of group ids in an incremental pass over all groups.

        `all_groups` is read only when a pass starts, so a yielded group may no longer exist.
        """
        if not self._remaining:
            self._remaining = list(all_groups)[::-1]
        visited = 0
        while self._remaining and visited < MAX_VISITED:
            group_id = self._remaining.pop()
            visited += 1 + sum(map(len, self._offsets.offsets_of(group_id).values()))
            yield group_id
