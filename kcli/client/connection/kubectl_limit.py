"""A limit on the wait for each kubectl. A shell's completion sets it, and must not pay for importing `kubectl`."""

import math
from collections.abc import Iterator
from contextlib import contextmanager


class KubectlLimit:
    def __init__(self) -> None:
        self.seconds = math.inf

    @contextmanager
    def within(self, seconds: float) -> Iterator[None]:
        """Shorten the wait for each kubectl in this block."""
        self.seconds = seconds
        try:
            yield
        finally:
            self.seconds = math.inf


KUBECTL_LIMIT = KubectlLimit()
