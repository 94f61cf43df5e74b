"""The throttle of a run: which replicas it applies to, and its rate, which can change while the run lasts.

Only the partitions that are moving are throttled. Apache Kafka counts all replication of throttled partitions, so the
writes to those that wait or are done would use up the rate.

The brokers' settings are the only channel between terminals. A rate there that this run has not set is the user's: the
run adopts it, and sets no rate from then on.
"""

from collections.abc import Collection, Iterable

from kcli.client.admin import Admin
from kcli.command_line.progress import print_message
from kcli.reassignments import queries, render_batches
from kcli.reassignments.plan import throttles
from kcli.reassignments.plan.auto_throttle import AutoThrottle, Traffic
from kcli.reassignments.plan.throttles import Changes, Routes
from kcli.reassignments.throttles import query_rates, set_rates
from kcli_protocol.errors import ErrorCode

# A broker that does not answer must not keep a run from watching the cluster for long.
QUERY_TIMEOUT_MS = 10_000


class RunThrottle:
    """The throttle on these brokers: those that the moves of a run copy from and to.

    log_dirs   whether the run also copies between log directories
    rate       bytes per second; None: there is no throttle
    throttled  the brokers on which this run has set a rate; None: it has set none
    """

    def __init__(self, admin: Admin, brokers: Collection[int], *, log_dirs: bool = False) -> None:
        self._admin, self._brokers, self._log_dirs = admin, frozenset(brokers), log_dirs
        self.rate: int | None = None
        self.throttled: frozenset[int] | None = None
        self._auto: AutoThrottle | None = None
        self._lists: Changes = {}
        # A broker shows a new setting a moment late, so it may report any of several rates.
        self._expected = {broker: {rate} for broker, rate in self._query_rates().items()}

    @property
    def is_auto(self) -> bool:
        return self._auto is not None

    @property
    def fixed_rate(self) -> int | None:
        """The rate, if the user has chosen it."""
        return None if self.is_auto else self.rate

    def begin(self, throttle: int | AutoThrottle, alive: Collection[int]) -> None:
        """Set the first rate."""
        self._auto = throttle if isinstance(throttle, AutoThrottle) else None
        rate = _recognizable(throttle) if isinstance(throttle, AutoThrottle) else throttle
        self._expect(rate)
        # If setting the rate fails, any of the brokers may have it.
        self.throttled = frozenset(alive)
        self.throttled = set_rates(self._admin, self._brokers, rate, alive, log_dirs=self._log_dirs)

    def take_over(self) -> None:
        """Go on with the rate that the brokers have, if any: that of the moves which this run resumes."""
        self.rate = _lowest(rate for rates in self._expected.values() for rate in rates)

    def apply_to(self, routes: Routes) -> None:
        """Throttle the replicas on these routes, and no longer those that this run has throttled before."""
        if self.rate is None:
            return
        lists = throttles.topic_throttles(routes)
        _, changes = throttles.clear_throttles((), [topic.name for topic in self._lists.keys() - lists.keys()])
        changes |= {topic: settings for topic, settings in lists.items() if self._lists.get(topic) != settings}
        # The moves of a topic that has been deleted fail by themselves.
        queries.change_settings(self._admin, changes, ignored=ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        self._lists = lists

    def follow_user(self) -> None:
        """Adopt a rate that has been set, or cleared, from elsewhere."""
        foreign = []
        for broker, rate in self._query_rates().items():
            is_foreign = rate not in self._expected.setdefault(broker, {rate})
            if is_foreign:
                foreign.append(rate)
            if is_foreign or rate == self.rate:
                self._expected[broker] = {rate}
        if foreign and (self.is_auto or _lowest(foreign) != self.rate):
            print_message(render_batches.throttle_adopted(_lowest(foreign), was_auto=self.is_auto))
            self.rate, self._auto, self._lists = _lowest(foreign), None, {}

    def adjust(self, traffic: Traffic) -> None:
        """Take a step of `--throttle auto`, unless the user has set a rate meanwhile."""
        self.follow_user()
        if self._auto is None:
            return
        previous, self._auto = self._auto, self._auto.after(traffic)
        if self._auto.rate == previous.rate:
            return
        rate = _recognizable(self._auto)
        print_message(render_batches.throttle_adjusted(rate, lagging=traffic.lagging))
        self._expect(rate)
        brokers = self._brokers & (self.throttled or frozenset())
        changes = throttles.broker_throttles(brokers, rate, log_dirs=self._log_dirs)
        with self._admin.within(QUERY_TIMEOUT_MS):
            queries.change_settings(self._admin, changes, ignored=ErrorCode.NETWORK_EXCEPTION)

    def _query_rates(self) -> dict[int, int | None]:
        with self._admin.within(QUERY_TIMEOUT_MS):
            alive = {broker.id for broker in self._admin.describe_cluster().brokers}
            return query_rates(self._admin, self._brokers & alive)

    def _expect(self, rate: int) -> None:
        self.rate = rate
        for rates in self._expected.values():
            rates.add(rate)


def _recognizable(auto: AutoThrottle) -> int:
    """An odd rate, which differs from every round one that a user may set."""
    return auto.rate | 1


def _lowest(rates: Iterable[int | None]) -> int | None:
    return min((rate for rate in rates if rate is not None), default=None)
