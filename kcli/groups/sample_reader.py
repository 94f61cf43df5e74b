"""Fetches record batches at thousands of offsets, with limited memory and few requests."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.offsets import Place
from kcli.client.model.results import as_broker_error
from kcli.errors import BrokerError, Unreachable

MAX_CALL_BYTES = 32 << 20  # in memory at a time: 512 samples
# A broker reads the samples of a request one after another, perhaps from its disk. With this many, a call keeps 20
# brokers busy, and takes as long as on a cluster of that size.
SAMPLES_PER_TURN = 25


class SampleReader:
    """Divides reads into calls of `Admin.read_records`, and fails as one call does: only if no leader responds."""

    def __init__(self, admin: Admin) -> None:
        self._admin = admin
        self._has_response = False

    def read(self, sizes: Mapping[Place, int], *, whole: bool) -> Iterator[tuple[Place, bytes | BrokerError]]:
        """Yield the data at each offset, in any order. `sizes` has the expected bytes. Raises Failure."""
        fits_one_call = sum(sizes.values()) <= MAX_CALL_BYTES
        leaders = {} if fits_one_call else self._admin.recent_leaders({partition for partition, _ in sizes})
        unreachable: dict[int | None, Unreachable] = {}  # by leader; later calls do not wait for it again
        for call in _calls(_in_turns(sizes, leaders), sizes):
            if places := [place for place in call if leaders.get(place[0]) not in unreachable]:
                try:
                    yield from self._admin.read_records(places, whole=whole).items()
                    self._has_response = True
                except Unreachable as error:
                    unreachable |= {leaders.get(partition): error for partition, _ in places}
            for place in call:
                if failure := unreachable.get(leaders.get(place[0])):
                    yield place, as_broker_error(failure)
        if unreachable and not self._has_response:
            raise next(iter(unreachable.values()))


def _in_turns(places: Iterable[Place], leaders: Mapping[TopicPartition, int]) -> list[Place]:
    """Let the leaders take turns with several offsets each. Otherwise every call sends a request to every leader."""
    counts = Counter[int]()
    turns = {}
    for place in places:
        leader = leaders.get(place[0], -1)
        turns[place] = counts[leader] // SAMPLES_PER_TURN, leader
        counts[leader] += 1
    return sorted(turns, key=turns.__getitem__)


def _calls(places: Sequence[Place], sizes: Mapping[Place, int]) -> list[list[Place]]:
    calls: list[list[Place]] = []
    free_bytes = 0
    for place in places:
        if sizes[place] > free_bytes:
            calls.append([])
            free_bytes = MAX_CALL_BYTES
        calls[-1].append(place)
        free_bytes -= sizes[place]
    return calls
