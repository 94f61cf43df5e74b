"""QuotaMeters: how much of their quotas clients have used on this node.

Clients that share a quota share its meter, across all their connections. An idle meter is removed, so that clients with
ever new names do not fill the memory.

Source: ClientQuotaManager, ClientRequestQuotaManager and ControllerMutationQuotaManager of Apache Kafka.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kcli_server.model.duration_histogram import DurationHistogram
from kcli_server.quotas.quota_keys import (
    CONNECTION_CREATION_RATE,
    CONSUMER_BYTE_RATE,
    CONTROLLER_MUTATION_RATE,
    OF_CLIENTS,
    PRODUCER_BYTE_RATE,
    REQUEST_PERCENTAGE,
)
from kcli_server.quotas.quota_limits import Owner, QuotaLimit, QuotaLimits
from kcli_server.quotas.rates import Rate, TokenBucket, Windows

INT_MAX = 2**31 - 1
MIN_CLEANUP_SIZE = 1_000  # with fewer meters, idle ones are not removed


class QuotaUsage(NamedTuple):
    """The recent usage of the clients that share a quota.

    key      the name of the quota
    wait_ms  their mean throttle time when throttled; 0 if they never were
    """

    key: str
    owner: Owner
    per_second: float
    wait_ms: float


class QuotaMeters:
    def __init__(self, windows: Windows, mutation_windows: Windows) -> None:
        """`windows` are set by quota.window.*, and `mutation_windows` by controller.quota.window.*."""
        self.windows = windows
        self._mutation_windows = mutation_windows
        self._limits = QuotaLimits()
        self._rates: dict[tuple[str, Owner], Rate] = {}
        # With the number of throttles.
        self._throttle_times: dict[tuple[str, Owner], tuple[DurationHistogram, int]] = {}
        self._buckets: dict[Owner, TokenBucket] = {}
        self._cleanup_size = MIN_CLEANUP_SIZE

    def set_limits(self, limits: QuotaLimits) -> None:
        """Apply new quotas, keeping the usage. Meters obtained from `client_meter` must no longer be used."""
        self._limits = limits

    def forget_usage(self) -> None:
        """Reset all recorded usage. Meters obtained from `client_meter` must no longer be used."""
        self._rates.clear()
        self._throttle_times.clear()
        self._buckets.clear()

    def client_meter(self, user: str, client_id: str) -> ClientQuotaMeter | None:
        """Return the meter for a user and client id, or None if no quota applies."""
        limits = {key: self._limits.client_limit(key, user, client_id) for key in OF_CLIENTS}
        existing_limits = {key: limit for key, limit in limits.items() if limit is not None}
        return ClientQuotaMeter(self, existing_limits) if existing_limits else None

    def record_connection(self, address: str, now_ms: int) -> int:
        """Count a new connection. Returns for how many ms it is held before it is closed, or 0 if it is accepted."""
        limit = self._limits.address_limit(CONNECTION_CREATION_RATE, address)
        if limit is None:
            return 0
        rate = self.rate_of(CONNECTION_CREATION_RATE, (address, None), now_ms)
        rate.record(1, now_ms)
        wait_ms = min(rate.wait_ms(limit, now_ms), self.windows.size_ms)
        if wait_ms:
            rate.record(-1, now_ms)
        return wait_ms

    def record_throttle(self, key: str, owner: Owner, wait_ms: int) -> None:
        histogram, count = self._throttle_times.get((key, owner)) or (DurationHistogram(), 0)
        histogram.add(wait_ms)
        self._throttle_times[key, owner] = histogram, count + 1

    def usage(self, now_ms: int) -> Iterator[QuotaUsage]:
        for (key, owner), rate in list(self._rates.items()):
            throttle_times = self._throttle_times.get((key, owner))
            mean_ms = None
            if throttle_times is not None:
                histogram, count = throttle_times
                mean_ms = histogram.summary(count, now_ms).mean
            yield QuotaUsage(key, owner, rate.per_second(now_ms), mean_ms or 0.0)

    def rate_of(self, key: str, owner: Owner, now_ms: int) -> Rate:
        rate = self._rates.get((key, owner))
        if rate is None:
            self._remove_idle(now_ms)
            rate = self._rates[key, owner] = Rate(self.windows)
        return rate

    def bucket_of(self, owner: Owner, now_ms: int) -> TokenBucket:
        bucket = self._buckets.get(owner)
        if bucket is None:
            self._remove_idle(now_ms)
            bucket = self._buckets[owner] = TokenBucket(self._mutation_windows)
        return bucket

    def _remove_idle(self, now_ms: int) -> None:
        if len(self._rates) + len(self._buckets) < self._cleanup_size:
            return
        self._rates = {key: rate for key, rate in self._rates.items() if not rate.is_idle(now_ms)}
        self._throttle_times = {key: times for key, times in self._throttle_times.items() if key in self._rates}
        self._buckets = {owner: bucket for owner, bucket in self._buckets.items() if not bucket.is_idle(now_ms)}
        self._cleanup_size = max(2 * (len(self._rates) + len(self._buckets)), MIN_CLEANUP_SIZE)


class ClientQuotaMeter:
    """The quotas of one client. Each method counts what was used, and returns for how many ms the client must wait."""

    __slots__ = ("_limits", "_meters")

    def __init__(self, meters: QuotaMeters, limits: Mapping[str, QuotaLimit]) -> None:
        self._meters = meters
        self._limits = limits

    def record_produced(self, size: int, now_ms: int) -> int:
        return self._record(PRODUCER_BYTE_RATE, size, now_ms)

    def record_fetched(self, size: int, now_ms: int) -> int:
        """Record fetched bytes, and return the throttle time.

        A throttled fetch gets no records, so it is not counted.
        """
        wait_ms = self._record(CONSUMER_BYTE_RATE, size, now_ms)
        if wait_ms:
            self._record(CONSUMER_BYTE_RATE, -size, now_ms)
        return wait_ms

    @property
    def max_fetch_bytes(self) -> int:
        """The largest Fetch response that can ever be within the consumer byte rate quota."""
        limit = self._limits.get(CONSUMER_BYTE_RATE)
        if limit is None:
            return INT_MAX
        number, size_ms = self._meters.windows
        return int(min(limit.per_second * (number - 1) * size_ms / 1000, INT_MAX))

    def record_processing_time(self, seconds: float, now_ms: int) -> int:
        """Record request processing time, and return the throttle time, which is at most one quota window."""
        return min(self._record(REQUEST_PERCENTAGE, seconds * 100, now_ms), self._meters.windows.size_ms)

    def record_mutations(self, partitions: int, now_ms: int, *, strict: bool) -> int:
        """Count partitions that are to be created or deleted.

        Returns the throttle time. With `strict`, throttled mutations are rejected, and so are not counted.
        """
        limit = self._limits.get(CONTROLLER_MUTATION_RATE)
        if limit is None:
            return 0
        bucket = self._meters.bucket_of(limit.owner, now_ms)
        if not strict:
            bucket.take(partitions, limit.per_second, now_ms)
            return bucket.wait_ms(limit.per_second, now_ms)
        wait_ms = bucket.wait_ms(limit.per_second, now_ms)
        if not wait_ms:
            bucket.take(partitions, limit.per_second, now_ms)
        return wait_ms

    def _record(self, key: str, amount: float, now_ms: int) -> int:
        limit = self._limits.get(key)
        if limit is None:
            return 0
        rate = self._meters.rate_of(key, limit.owner, now_ms)
        rate.record(amount, now_ms)
        wait_ms = rate.wait_ms(limit.per_second, now_ms)
        if wait_ms and amount > 0:
            self._meters.record_throttle(key, limit.owner, wait_ms)
        return wait_ms
