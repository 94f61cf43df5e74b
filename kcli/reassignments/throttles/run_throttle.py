"""The throttle that a run holds while its partitions move.

The run's rate is the upper limit on the brokers of a moving partition, and the partition's replicas are in its topic's
lists of throttled replicas. Every round restores that, even if another client has changed it. A lower rate stays only
while another copy uses it, or if somebody has set it during the run.

A partition is listed only while it moves: Apache Kafka counts all replication of a listed partition, so writes to a
waiting partition would use up the rate. A default rate of the cluster is only read.
"""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ConfigKey
from kcli.reassignments.throttles import marks, throttle_configs
from kcli.reassignments.throttles.auto_throttle import AutoThrottle
from kcli.reassignments.throttles.throttle_configs import ConfigChanges, ThrottleConfigs, value_in_force
from kcli.reassignments.throttles.throttle_use import ThrottlesInUse, ThrottleUse


class Throttle(NamedTuple):
    """The replication throttle that a running reassignment maintains.

    rate        bytes per second; None: the run sets no throttle
    auto        the state of --throttle auto
    written     the rates that this run has set, or found as it wants them
    use         the data transfers that had to be throttled in the previous iteration
    listed      the partitions that the previous iteration found in the throttled replicas lists
    was_lifted  whether the previous iteration found the throttle cleared or raised by another client
    lower       the brokers on which the previous iteration kept a lower rate, with that rate
    """

    rate: int | None = None
    auto: AutoThrottle | None = None
    written: Mapping[ConfigKey, int] = {}
    use: ThrottleUse = ThrottleUse()
    listed: frozenset[TopicPartition] = frozenset()
    was_lifted: bool = False
    lower: Mapping[int, int] = {}

    @property
    def fixed_rate(self) -> int | None:
        """The rate, if the user has chosen it."""
        return None if self.auto else self.rate

    def with_auto(self, auto: AutoThrottle) -> Throttle:
        return self._replace(rate=auto.rate, auto=auto)


def hold_throttles(
    throttle: Throttle,
    use: ThrottleUse,
    configs: ThrottleConfigs,
    others: ThrottlesInUse,
    idle: Collection[TopicPartition],
) -> tuple[Throttle, tuple[ConfigChanges, ConfigChanges]]:
    """Throttle the transfers in `use`, and unlist the `idle` partitions. Raises Failure if a list would be too long.

    Return the updated Throttle, and the changes for two requests: first the removals, then the rest.
    """
    removals = marks.removals(configs, idle)
    use = use if throttle.rate is not None else ThrottleUse()
    needed = {key: items for key, items in throttle_configs.replica_lists(use.routes).items() if key in configs}
    additions = marks.additions(needed, throttle_configs.with_changes(configs, removals))
    listed = frozenset(throttle_configs.listed_routes(use.routes, configs, wildcard=True))
    was_unlisted = bool((throttle.listed & use.routes.keys()) - listed)
    throttle, rates = hold_rates(throttle, use, configs, others)
    return throttle._replace(listed=listed, was_lifted=throttle.was_lifted or was_unlisted), (
        removals,
        additions | rates,
    )


def hold_rates(
    throttle: Throttle, use: ThrottleUse, configs: ThrottleConfigs, others: ThrottlesInUse
) -> tuple[Throttle, ConfigChanges]:
    """Return the updated Throttle, and the changes that give the brokers in `use` its rate."""
    if throttle.rate is None:
        return throttle._replace(use=ThrottleUse(), was_lifted=False, lower={}), {}
    rates = dict[ConfigKey, int]()
    written = dict(throttle.written)
    lower = dict[int, int]()
    was_lifted = False
    keys_in_use = others.keys
    previously_needed = throttle.use.rate_keys
    for key in sorted(use.rate_keys & configs.keys()):
        present = value_in_force(key, configs)
        is_own = key in written and marks.has_rate(configs[key], written[key])
        is_in_use = key in keys_in_use and not is_own
        is_set_since = key in written and configs[key] is not None and not is_own
        if present and int(present) < throttle.rate and (is_in_use or is_set_since):
            lower[int(key.name)] = min(int(present), lower.get(int(key.name), int(present)))
            if is_in_use:
                written.pop(key, None)  # the lower rate holds only as long as that copy
            continue
        is_raised = present is None or int(present) > throttle.rate
        was_lifted |= is_raised and key in previously_needed and key in written and not is_own
        rates[key] = written[key] = throttle.rate
    return throttle._replace(written=written, use=use, was_lifted=was_lifted, lower=lower), marks.rate_changes(
        rates, configs
    )
