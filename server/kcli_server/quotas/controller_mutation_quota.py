"""ControllerMutationQuota: how many partitions a request may create or delete.

Clients that know the error THROTTLING_QUOTA_EXCEEDED are rejected once their quota is used up, and retry later. For
older clients the partitions are created or deleted, and the client waits afterwards.

Source: KIP-599.
"""

from collections.abc import Callable

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.quotas.quota_meters import ClientQuotaMeter


class ControllerMutationQuota:
    def __init__(self, meter: ClientQuotaMeter | None, now_ms: Callable[[], int], *, strict: bool) -> None:
        """Create the quota for one request. Set `strict` if the client supports the error THROTTLING_QUOTA_EXCEEDED."""
        self._meter = meter
        self._now_ms = now_ms
        self._strict = strict
        self._available_at_ms = 0

    def __call__(self, partitions: int) -> None:
        """Charge this many partitions to the quota. Raises Rejected(THROTTLING_QUOTA_EXCEEDED)."""
        if self._meter is None:
            return
        now_ms = self._now_ms()
        wait_ms = self._meter.record_mutations(partitions, now_ms, strict=self._strict)
        if wait_ms:
            self._available_at_ms = now_ms + wait_ms
            if self._strict:
                raise Rejected(ErrorCode.THROTTLING_QUOTA_EXCEEDED)

    @property
    def wait_ms(self) -> int:
        """The remaining throttle time in ms under the client's controller mutation quota."""
        return max(self._available_at_ms - self._now_ms(), 0)
