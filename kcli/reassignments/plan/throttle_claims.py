"""Who owns a throttle. A run *claims* each config before it changes it, and *releases* its claims at its end.

A topic's lists of throttled replicas are shared: a run appends and subtracts only the replicas of its own partitions,
and only while they move. Apache Kafka counts all replication of a listed partition, so the writes to those that wait or
are done would use up the rate.

A broker has one rate for all moves. Other operators' journals are out of reach, so their throttles are recognized in
the cluster: by moves in progress whose replicas are listed. On the brokers of such moves the lower rate applies, and a
rate stays until the last of them has ended.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import NamedTuple

from kcli.client.model import Reassignment, SettingChange, TopicPartition
from kcli.client.model.moves import ConfigKey, LeftoverThrottles, RecordedReassignment, ThrottleClaim
from kcli.reassignments.plan import throttles
from kcli.reassignments.plan.auto_throttle import AutoThrottle
from kcli.reassignments.plan.throttles import (
    ALL_REPLICAS,
    DIRECTORY_RATE,
    MAX_LIST_BYTES,
    ReplicationRoute,
    ThrottleConfigs,
)

Claims = Mapping[ConfigKey, ThrottleClaim]
NO_CLAIMS: Claims = {}
ConfigChanges = dict[ConfigKey, SettingChange]


class ThrottleUse(NamedTuple):
    """What some moves need throttled: their routes, and the brokers that copy between their own log directories."""

    routes: Mapping[TopicPartition, ReplicationRoute] = {}
    relocating: frozenset[int] = frozenset()

    @property
    def rate_keys(self) -> set[ConfigKey]:
        between_brokers = throttles.rate_keys(throttles.brokers_on(self.routes))
        return between_brokers | throttles.rate_keys(self.relocating, [DIRECTORY_RATE])

    @property
    def config_keys(self) -> set[ConfigKey]:
        return self.rate_keys | throttles.replica_lists(self.routes).keys()


class Throttle(NamedTuple):
    """The throttle of a run.

    rate         bytes per second; None: the run changes no throttle
    is_new_rate  whether it was just given, and replaces whatever the moves in progress have
    auto         the state of --throttle auto
    inherited    the claims that earlier runs of this journal have not released
    seen         the configs in the last round
    use          that of the moves in the last round
    was_alone    whether nobody else was moving replicas then
    other_rates  the rates that others' moves have had during this run
    """

    rate: int | None = None
    is_new_rate: bool = False
    auto: AutoThrottle | None = None
    claims: Claims = NO_CLAIMS
    inherited: Claims = NO_CLAIMS
    seen: Mapping[ConfigKey, str | None] = {}
    use: ThrottleUse = ThrottleUse()
    was_alone: bool = True
    other_rates: frozenset[str] = frozenset()

    @property
    def fixed_rate(self) -> int | None:
        """The rate, if the user has chosen it."""
        return None if self.auto else self.rate

    def with_auto(self, auto: AutoThrottle) -> "Throttle":
        """The rate is odd, so that it differs from every round one that a user may set."""
        return self._replace(rate=auto.rate | 1, auto=auto)


class OtherThrottles(NamedTuple):
    """The throttles of others' moves in progress.

    keys    the rates that limit them
    rates   the values that were set for them, and are nobody's standing throttle
    exists  whether there are such moves at all, with or without a throttle
    """

    keys: frozenset[ConfigKey] = frozenset()
    rates: frozenset[str] = frozenset()
    exists: bool = False


def other_throttles(
    moves: Iterable[Reassignment], configs: ThrottleConfigs, relocating: Collection[int] = ()
) -> OtherThrottles:
    """`relocating` are the brokers on which others copy between log directories."""
    routes = throttles.replication_routes(moves, (), {})
    listed = throttles.listed_routes(routes, configs)
    throttled = throttles.listed_routes(routes, configs, wildcard=True)
    rates = {value for key in ThrottleUse(listed).rate_keys if (value := configs.get(key))}
    keys = ThrottleUse(throttled, frozenset(relocating)).rate_keys
    return OtherThrottles(frozenset(keys), frozenset(rates), exists=bool(routes or relocating))


def follow_user(throttle: Throttle, use: ThrottleUse, configs: ThrottleConfigs, others: OtherThrottles) -> Throttle:
    """Adopt a rate that was set for this run's moves from elsewhere, or their release by `unthrottle --force`.

    use  that of the run's moves in progress
    """
    claims = {
        key: claim._replace(previous=claim.value) if configs.get(key) == claim.value else claim
        for key, claim in throttle.claims.items()
    }
    followed = throttle._replace(
        is_new_rate=False,
        claims=claims,
        seen={**throttle.seen, **configs},
        was_alone=not others.exists,
        other_rates=throttle.other_rates | others.rates,
    )
    if throttle.is_new_rate:
        in_use = use.rate_keys & claims.keys() & configs.keys()
        return followed._replace(claims=claims | {key: claims[key]._replace(previous=configs[key]) for key in in_use})
    if throttle.rate is not None and _is_cleared(use, claims, configs):
        return followed._replace(rate=None, auto=None, claims={})
    watched = _watched_use(throttle, use, configs, others)
    rate = min(_new_rates(throttle, watched.rate_keys, configs, others), default=None)
    if rate is None:
        return followed
    for key in watched.rate_keys | claims.keys():
        if configs.get(key) == str(rate):
            former = claims[key].former if key in claims else throttle.seen.get(key)
            claims[key] = ThrottleClaim(former, str(rate), previous=str(rate))
    for key, replicas in throttles.replica_lists(watched.routes).items():
        former_replicas = throttles.parse_list(throttle.seen.get(key)) - replicas
        claims.setdefault(key, ThrottleClaim(throttles.list_text(former_replicas)))
    return followed._replace(claims=claims, rate=rate, auto=throttle.auto if rate == throttle.rate else None)


def _watched_use(throttle: Throttle, use: ThrottleUse, configs: ThrottleConfigs, others: OtherThrottles) -> ThrottleUse:
    """The moves on whose brokers a new rate can only be the user's.

    No other run raises the rate of a move in progress. It may do so as soon as the move has ended; but a move also
    ends within a round because the user has raised its rate. That is assumed if there is no sign of another run.
    """
    recent = ThrottleUse({**throttle.use.routes, **use.routes}, throttle.use.relocating | use.relocating)
    is_alone = throttle.was_alone and not others.exists
    if is_alone and len({configs[key] for key in recent.rate_keys & configs.keys()}) == 1:
        use = recent
    if throttle.rate is None:
        return ThrottleUse(throttles.listed_routes(use.routes, configs), use.relocating if is_alone else frozenset())
    return use


def _new_rates(
    throttle: Throttle, keys: Iterable[ConfigKey], configs: ThrottleConfigs, others: OtherThrottles
) -> Iterator[int]:
    for key in keys:
        value = configs.get(key)
        claim = throttle.claims.get(key)
        if claim:
            is_new = value not in (claim.value, claim.previous, claim.borrowed)
        else:
            is_new = throttle.rate is None and value != throttle.seen.get(key)
        if value and is_new and not _is_lower_for_others(throttle, key, value, others):
            yield int(value)


def _is_lower_for_others(throttle: Throttle, key: ConfigKey, value: str | None, others: OtherThrottles) -> bool:
    return key in others.keys and value is not None and int(value) < (throttle.rate or 0)


def _is_cleared(use: ThrottleUse, claims: Claims, configs: ThrottleConfigs) -> bool:
    """Whether both the rates and the lists are gone. The clean-up of another plan takes only the rates."""
    keys = use.rate_keys & claims.keys() & configs.keys()
    are_rates_gone = all(configs[key] is None and claims[key].previous == claims[key].value for key in keys)
    return bool(keys) and are_rates_gone and not throttles.listed_routes(use.routes, configs, wildcard=True)


def claim_throttles(
    throttle: Throttle,
    use: ThrottleUse,
    configs: ThrottleConfigs,
    others: OtherThrottles,
    idle: Collection[TopicPartition],
) -> tuple[Throttle, tuple[ConfigChanges, ConfigChanges]]:
    """Throttle these moves, and no longer the `idle` partitions of the plan. Returns the changes for two requests."""
    claims = dict(throttle.claims)
    removals = ConfigChanges()
    changes = ConfigChanges()
    needed = throttles.replica_lists(use.routes) if throttle.rate is not None else {}
    for key in sorted((needed.keys() | {key for key in claims if key.kind == "topic"}) & configs.keys()):
        listed = throttles.parse_list(configs[key])
        claim = claims.get(key) or throttle.inherited.get(key) or ThrottleClaim(configs[key])
        stale = _own_replicas(key, claim, listed, idle) - needed.get(key, set())
        missing = set() if ALL_REPLICAS in listed else needed.get(key, set()) - listed
        if len(",".join((listed - stale) | missing)) > MAX_LIST_BYTES:
            claims[key] = ThrottleClaim(claim.former, ALL_REPLICAS)
            changes[key] = SettingChange(key.config, ALL_REPLICAS)
            continue
        if stale:
            removals[key] = SettingChange(key.config, throttles.list_text(stale), "subtract")
        if missing:
            changes[key] = SettingChange(key.config, throttles.list_text(missing), "append")
        if missing or key in throttle.inherited:
            claims[key] = claim
    if throttle.rate is not None:
        for key in sorted(use.rate_keys & configs.keys()):
            claims[key] = _claim_rate(throttle, key, configs[key], others)
            if claims[key].value != configs[key] and not _is_lower_for_others(throttle, key, configs[key], others):
                changes[key] = SettingChange(key.config, claims[key].value)
    return throttle._replace(claims=claims, use=use), (removals, changes)


def _claim_rate(throttle: Throttle, key: ConfigKey, value: str | None, others: OtherThrottles) -> ThrottleClaim:
    claim = throttle.claims.get(key) or throttle.inherited.get(key)
    is_shared = key in others.keys
    if claim is None or value not in (claim.value, claim.previous, claim.borrowed, None):
        # Somebody else has set this value: as a standing throttle, or for a reassignment.
        former = claim.former if claim else None
        is_former_known = key in throttle.claims and former is not None and former not in throttle.other_rates
        if not (value in throttle.other_rates or is_former_known or (claim and is_shared)):
            former = value
        claim = ThrottleClaim(former, borrowed=value if is_shared else None)
    elif is_shared and key not in throttle.claims:
        claim = claim._replace(borrowed=value)
    return claim._replace(value=str(throttle.rate), previous=value)


def _own_replicas(key: ConfigKey, claim: ThrottleClaim, listed: set[str], keys: Collection[TopicPartition]) -> set[str]:
    """The items of a list that were added for these partitions."""
    added = listed - throttles.parse_list(claim.former) - {ALL_REPLICAS}
    return {item for item in added if (key.name, int(item.partition(":")[0])) in keys}


class Release(NamedTuple):
    """The changes that end claims.

    remaining   the claims that stay: their config is unknown, or a move needs it
    superseded  the claims of standing rates that somebody has changed since. If that was another run, it deletes them
    """

    changes: ConfigChanges
    remaining: Claims
    superseded: Claims


def release_claims(
    claims: Claims,
    partitions: Collection[TopicPartition],
    configs: ThrottleConfigs,
    moves: Collection[Reassignment],
    relocating: Collection[int] = (),
) -> Release:
    """Restore the configs that were claimed for these partitions, unless somebody else has changed them since.

    relocating  the brokers that are copying between their log directories
    """
    others = other_throttles(moves, configs, relocating)
    moving = {move.key for move in moves}
    idle = {*partitions} - moving
    changes = ConfigChanges()
    remaining = {key: claim for key, claim in claims.items() if key not in configs}
    for key in sorted(claims.keys() & configs.keys()):
        claim = claims[key]
        value = configs[key]
        if key.kind == "broker":
            is_needed = key in others.keys
            change = _release_rate(key, claim, value, others, is_needed=is_needed)
        elif claim.value is not None and value == claim.value:  # the whole list was replaced
            is_needed = any(topic == key.name for topic, _ in moving)
            change = None if is_needed or value == claim.former else _setting(key, claim.former)
        else:
            listed = throttles.parse_list(value)
            stale = _own_replicas(key, claim, listed, idle)
            is_needed = bool(_own_replicas(key, claim, listed - stale, partitions))
            change = SettingChange(key.config, throttles.list_text(stale), "subtract") if stale else None
            change = _setting(key, None) if value is not None and listed == stale else change
        if change:
            changes[key] = change
        if is_needed:
            remaining[key] = claim
    superseded = {
        key: claim
        for key, claim in claims.items()
        if key.kind == "broker" and key not in changes and claim.former not in (None, configs.get(key))
    }
    return Release(changes, remaining, superseded)


def _release_rate(
    key: ConfigKey, claim: ThrottleClaim, value: str | None, others: OtherThrottles, *, is_needed: bool
) -> SettingChange | None:
    if is_needed:
        return _setting(key, claim.borrowed) if claim.borrowed and claim.borrowed != value == claim.value else None
    is_own = value in (claim.value, claim.previous, claim.borrowed, None) or value in others.rates
    # The broker may have got the last change, and not show it yet.
    is_unconfirmed = value == claim.previous != claim.value
    return _setting(key, claim.former) if is_own and (value != claim.former or is_unconfirmed) else None


def _setting(key: ConfigKey, value: str | None) -> SettingChange:
    return SettingChange(key.config, value, "delete" if value is None else "set")


def claims_of_listed_moves(
    moves: Iterable[Reassignment], configs: ThrottleConfigs, relocating: Collection[int] = ()
) -> Claims:
    """Claims of the throttles that were set for these moves by a tool that has kept no former values."""
    routes = throttles.listed_routes(throttles.replication_routes(moves, (), {}), configs)
    values = {configs.get(key) for key in ThrottleUse(routes).rate_keys} - {None}
    # Such a tool sets its rate on all brokers of its plan at once.
    rates = {key: value for key, value in configs.items() if key.kind == "broker" and value in values}
    rates |= {key: configs[key] for key in throttles.rate_keys(relocating, [DIRECTORY_RATE]) if configs.get(key)}
    return {
        **{key: ThrottleClaim(None, value, previous=value) for key, value in rates.items()},
        **{key: ThrottleClaim(None) for key in throttles.replica_lists(routes)},
    }


def lowest_rate(claims: Claims) -> int | None:
    return min(
        (int(claim.value) for key, claim in claims.items() if key.kind == "broker" and claim.value), default=None
    )


def places(keys: Collection[ConfigKey]) -> LeftoverThrottles:
    """The brokers and topics of these configs."""
    brokers = {int(key.name) for key in keys if key.kind == "broker"}
    return LeftoverThrottles(tuple(sorted(brokers)), tuple(sorted({key.name for key in keys if key.kind == "topic"})))


def left_behind(entries: Iterable[RecordedReassignment], configs: ThrottleConfigs) -> list[ConfigKey]:
    """On a cluster without moves: the throttles that these entries have changed, and not restored."""
    return [
        key
        for entry in entries
        for key, change in release_claims(entry.claims, {row.key for row in entry.plan}, configs, ()).changes.items()
        if change.operation == "subtract" or change.value != configs[key]
    ]


def claim_values(values: ThrottleConfigs, configs: ThrottleConfigs, earlier: Claims, others: OtherThrottles) -> Claims:
    """The claims for setting these values outright, as --execute and `throttle` do."""
    claims = {}
    for key in values.keys() & configs.keys():
        former = configs[key]
        if key in earlier and (key.kind == "topic" or former in (earlier[key].value, earlier[key].previous)):
            former = earlier[key].former
        elif former in others.rates:
            former = None
        elif key.kind == "topic":
            former = throttles.list_text(throttles.parse_list(former) - throttles.parse_list(values[key]))
        claims[key] = ThrottleClaim(former, values[key], previous=configs[key])
    return claims
