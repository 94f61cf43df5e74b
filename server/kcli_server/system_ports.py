"""The production implementations of `Clock` and `Rng`."""

import base64
import random
import time
import uuid

from kcli_protocol.ids import RESERVED_UUIDS

NS_PER_MS = 1_000_000


class SystemClock:
    def now_ms(self) -> int:
        return time.monotonic_ns() // NS_PER_MS

    def timestamp_ms(self) -> int:
        return time.time_ns() // NS_PER_MS


class SystemRng:
    """The production `Rng`.

    Ids come from the kernel's random source; other numbers are frequent and need less quality.
    """

    def __init__(self) -> None:
        self._random = random.Random()

    def below(self, stop: int) -> int:
        return self._random.randrange(stop)

    def uuid(self) -> uuid.UUID:
        while True:
            new_id = uuid.uuid4()
            # On a command line, an id with a leading '-' would be an option.
            if new_id.int >= RESERVED_UUIDS and not base64.urlsafe_b64encode(new_id.bytes).startswith(b"-"):
                return new_id
