"""Tells schema IDs from binary data, such as numbers and UUIDs, that begins like one by chance.

The registry decides: first by a lookup of each ID, and after many unknown IDs by its list of all IDs. The shape of the
data counts only where the registry's response is ambiguous, since some registries give the same one for an unknown ID
and for a schema that the user may not read.
"""

import time
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable

from kcli.errors import Failure
from kcli.records.serialization import Undecodable
from kcli.records.serialization.framing import ID_PREFIX_BYTES, Frame

MAX_UNKNOWN_IDS = 100  # lookups of similar IDs that fail before the registry's list decides
LIST_LIFETIME_S = 60.0
NEW_IDS = 100  # this many IDs above a listed one may have been registered since the list was read
FIRST_IDS = (1, 100_001)  # registries count their schemas from one of these
MAX_COMMON_ID = 1 << 17
BINARY_SIZES = (8, 16)  # of a long and of a UUID
PLAIN_KEYS = "If the keys have no schema ID, as with numbers and UUIDs, add --key-format bytes."


class LookupsSuspended(Undecodable):
    """It is unknown whether an ID exists: too many like it do not, and the registry does not list its IDs."""

    def __init__(self) -> None:
        super().__init__(f"lookups were suspended after {MAX_UNKNOWN_IDS} unknown schema IDs")


def is_typical(frame: Frame) -> bool:
    """Return whether an ID that the registry calls unknown is more likely deleted or hidden than false."""
    return bool(frame.schema_id) and not any(_shape(frame))


def looks_binary(frame: Frame) -> bool:
    """Return whether an ID that the registry denies is more likely false than real."""
    return all(_shape(frame))


def _shape(frame: Frame) -> tuple[bool, bool]:
    """Return whether the ID is unusually high, and whether the data has the size of a long or a UUID."""
    if frame.header_indexes is not None or isinstance(frame.schema_id, str):
        return False, False
    return frame.schema_id > MAX_COMMON_ID, ID_PREFIX_BYTES + len(frame.body) in BINARY_SIZES


class UnknownIds:
    """Collects the IDs that a registry lacks, so that binary data causes a limited number of requests.

    Each shape of data has its own limit, so that false IDs do not use up the lookups for real ones of another shape.

    list_ids  requests all IDs of the registry; it returns None if the registry does not list them
    """

    def __init__(self, list_ids: Callable[[], set[int] | None], clock: Callable[[], float] = time.monotonic) -> None:
        self._list_ids = list_ids
        self._clock = clock
        self._counts = Counter[tuple[str, str, bool, bool]]()
        self._listed_ids: list[int] | None = None
        self._expiry_s: float | None = None  # None until the list has been requested

    def add(self, topic: str, part: str, frame: Frame) -> None:
        self._counts[topic, part, *_shape(frame)] += 1

    def may_exist(self, topic: str, part: str, frame: Frame) -> bool:
        """Return whether to look up an ID; False if the registry lacks it. Raises LookupsSuspended."""
        if self._expiry_s is not None and self._clock() >= self._expiry_s:
            self._counts.clear()
            self._expiry_s = None
        if isinstance(frame.schema_id, str) or self._counts[topic, part, *_shape(frame)] < MAX_UNKNOWN_IDS:
            return True
        if self._expiry_s is None:
            ids = self._list_ids()
            self._listed_ids = None if ids is None else sorted({*FIRST_IDS, *ids})
            self._expiry_s = self._clock() + LIST_LIFETIME_S
        if self._listed_ids is None:
            raise LookupsSuspended
        nearest_below = self._listed_ids[bisect_right(self._listed_ids, frame.schema_id, lo=1) - 1]
        return frame.schema_id <= nearest_below + NEW_IDS

    def is_worth_lookup(self, topic: str, part: str, frame: Frame) -> bool:
        """Decide like `may_exist`, for a caller that must go on. Without the list, it looks up all common IDs."""
        try:
            return self.may_exist(topic, part, frame)
        except LookupsSuspended:
            return int(frame.schema_id) <= MAX_COMMON_ID


def listed_ids(request: Callable[[], set[int]]) -> set[int] | None:
    """Return a registry's IDs, or None if their request fails. That is no outage: single lookups may still work."""
    try:
        return request()
    except Failure:
        return None
