"""The special timestamps with which a ListOffsets request selects a position in the log instead of a time."""

from typing import Final

LATEST: Final = -1  # the end of the log
EARLIEST: Final = -2  # the start of the log
MAX_TIMESTAMP: Final = -3  # the record with the largest timestamp (KIP-734)
EARLIEST_LOCAL: Final = -4  # the first offset on the broker's own disk (KIP-405)
LATEST_TIERED: Final = -5  # the last offset in remote storage (KIP-1005)
EARLIEST_PENDING_UPLOAD: Final = -6  # the first offset that is yet to be copied to remote storage (KIP-1023)
