"""Read, set, restore and clear replication throttles. throttle_claims.py decides which run owns a throttle."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.brokers.offered import NOT_OFFERED, is_not_offered
from kcli.brokers.plan.features import FIRST_LEVEL_OF_3_9, METADATA_VERSION
from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import ConfigChange, ConfigEntry, ConfigResource, Reassignment, TopicPartition
from kcli.client.model.moves import (
    CORDONED_LOG_DIRS,
    NO_CLAIMS,
    Claims,
    ConfigKey,
    LeftoverThrottles,
    RecordedReassignment,
)
from kcli.command_line import suggestions
from kcli.errors import BrokerError, Failure, Unreachable
from kcli.printing import print_message
from kcli.reassignments import journal, live_entry, render
from kcli.reassignments.queries import QUERY_TIMEOUT_MS, is_transient, log_dir_moves_in_progress
from kcli.reassignments.rates import current_write_rates
from kcli.reassignments.rules.broker_health import brokers_text, refill_copies, with_stopped_replicas
from kcli.reassignments.rules.copies import Copy, joint_throttle_warnings
from kcli.reassignments.rules.entries import unreleased_claims
from kcli.reassignments.rules.partition_status import leaders_by_partition, partitions_of
from kcli.reassignments.throttles import throttle_claims, throttle_configs
from kcli.reassignments.throttles.throttle_claims import ConfigChanges, Throttle, ThrottlesInUse, ThrottleUse
from kcli.reassignments.throttles.throttle_configs import DEFAULT, Routes, ThrottleConfigs
from kcli_protocol.errors import ErrorCode

NOWHERE = LeftoverThrottles((), ())


def read_throttles(
    admin: Admin, brokers: Collection[int], topics: Collection[str], *, synonyms: bool = False
) -> tuple[ThrottleConfigs, set[int]]:
    """Return the throttles that the user may read, and the brokers that did not respond. A deleted topic has none.

    synonyms  whether to read the default rates even of brokers that have their own
    """
    configs = describe_throttles(admin, brokers, topics, synonyms=synonyms)
    unresponsive = set[int]()
    for resource, rejection in configs.items():
        if isinstance(rejection, BrokerError) and rejection.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            configs[resource] = ()
        elif isinstance(rejection, BrokerError) and is_transient(rejection):
            if resource.kind == "topic":
                raise rejection
            unresponsive.add(int(resource.name))
    throttles = throttle_configs.throttle_configs(configs)
    if any(key.kind == DEFAULT for key in throttles) and not _applies_default_rates(admin):
        throttles = {key: value for key, value in throttles.items() if key.kind != DEFAULT}
    return throttles, unresponsive


def _applies_default_rates(admin: Admin) -> bool:
    """Before Kafka 3.9, brokers accept and list a default rate, but it limits nothing (KAFKA-10190)."""
    features = admin.describe_features().features
    return any(feature.name == METADATA_VERSION and feature.highest >= FIRST_LEVEL_OF_3_9 for feature in features)


def read_use(
    admin: Admin,
    moves: Collection[Reassignment],
    places: LeftoverThrottles,
    own: Collection[TopicPartition],
    claims: Claims = NO_CLAIMS,
) -> tuple[ThrottleConfigs, ThrottlesInUse, dict[int, Failure]]:
    """Read the throttles of `places` and of all copies, which of them are in use, and why some brokers are unread.

    claims  those of the job of `own`, if that is ending. Its copies that go on then count, too
    """
    alive = {broker.id for broker in admin.describe_cluster().brokers}
    partitions = partitions_of(admin.describe_topics())
    refills = refill_copies(partitions, moves, alive)
    waiting = {key: state for key, state in with_stopped_replicas(partitions, alive).items() if key not in own}
    brokers = {*places.brokers, *(broker for move in moves for broker in move.replicas)}
    topics = {*places.topics, *(move.topic for move in moves), *(copy.topic_partition.topic for copy in refills)}
    topics.update(topic for topic, _ in waiting)
    configs, unresponsive = read_throttles(admin, brokers & alive, topics, synonyms=bool(refills))
    configs = throttle_claims.with_hidden_rates(configs, claims)
    has_directory_rate = any(value for key, value in configs.items() if key.config == throttle_configs.DIRECTORY_RATE)
    relocating = log_dir_moves_in_progress(admin) if has_directory_rate else {}
    if claims:
        own = {*own} - {copy.topic_partition for copy in moves} - {replica.topic_partition for replica in relocating}
    unread = dict.fromkeys(brokers - alive, Failure("it is not alive"))
    unread |= dict.fromkeys(unresponsive, Unreachable("it does not respond"))
    in_use = throttle_claims.throttles_in_use(configs, moves, refills, relocating, own)
    return configs, in_use._replace(of_stopped=throttle_claims.throttles_of_stopped(configs, waiting)), unread


def used_by_others(admin: Admin, places: LeftoverThrottles, own: Collection[TopicPartition] = ()) -> ThrottleConfigs:
    """Return the throttles that limit the copy of a partition other than `own`. `places` are all read."""
    configs, in_use, _ = read_use(admin, admin.list_partition_reassignments(), places, own)
    return in_use.values(configs)


def places_in_use(admin: Admin, places: LeftoverThrottles, own: Collection[TopicPartition]) -> LeftoverThrottles:
    """Return the brokers and topics of `used_by_others`. Nothing is read if there are no `places`."""
    used = used_by_others(admin, places, own) if any(places) else {}
    return throttle_claims.places([key for key, value in used.items() if value])


def places_of_other_moves(admin: Admin, own: Collection[TopicPartition]) -> LeftoverThrottles:
    """Like `places_in_use`, from what a controller reports: the moves and their topics' configs, but no rates."""
    moves = [move for move in admin.list_partition_reassignments() if move.topic_partition not in own]
    configs = throttle_configs.throttle_configs(describe_throttles(admin, (), {move.topic for move in moves}))
    return throttle_claims.places(throttle_claims.throttles_in_use(configs, moves).keys)


def lower_rates(admin: Admin, use: ThrottleUse, own: Collection[TopicPartition], rate: int) -> Mapping[int, int]:
    """Return the brokers on which a run of the `own` partitions would keep a rate below its own, with that rate.

    Planners use this, so no other reassignment is in progress.
    """
    places = throttle_claims.places(use.rate_keys)
    alive = {broker.id for broker in admin.describe_cluster().brokers}
    configs, _ = read_throttles(admin, alive.intersection(places.brokers), ())
    if not any(configs.values()):
        return {}
    configs, others, _ = read_use(admin, (), places, own)
    throttle = Throttle(rate, inherited=unreleased_claims(journal.recent_entries(admin.cluster_id())))
    claimed, _ = throttle_claims.claim_throttles(throttle, use, configs, others, ())
    return claimed.lower


def describe_throttles(
    admin: Admin, brokers: Collection[int], topics: Collection[str], *, synonyms: bool = False
) -> dict[ConfigResource, tuple[ConfigEntry, ...] | BrokerError]:
    resources = [ConfigResource("broker", str(broker)) for broker in sorted(brokers)]
    resources += [ConfigResource("topic", topic) for topic in sorted(topics)]
    if not resources:
        return {}
    try:
        with admin.within(QUERY_TIMEOUT_MS):
            names = [*throttle_configs.BROKER_CONFIGS, *throttle_configs.TOPIC_CONFIGS]
            return dict(admin.describe_configs(resources, names, synonyms=synonyms))
    except BrokerError as error:
        return dict.fromkeys(resources, error)


def require_known(admin: Admin, keys: Collection[ConfigKey], configs: ThrottleConfigs, alive: Collection[int]) -> None:
    """Raise Failure unless `configs` has the value of each key: kcli sets a throttle only if it can restore it.

    Dead brokers are ignored: they copy nothing, and need no throttle.
    """
    brokers, topics = throttle_claims.places({*keys} - configs.keys())
    live_brokers = {*brokers} & {*alive}
    if hidden := {int(key.name) for key in {*keys} - configs.keys() if throttle_configs.is_hidden(key, configs)}:
        # This is retried, because the broker may still list a rate that was just cleared.
        raise BrokerError(
            ErrorCode.REQUEST_TIMED_OUT,
            f"The throttle of {brokers_text(hidden)} is listed without its value, so kcli could not restore it.",
            "Repeat the command with --throttle none, or clear all throttles first:",
            command=("reassign", "unthrottle"),
        )
    if live_brokers or topics:
        raise _cause_of_failed_read(admin, live_brokers, topics)


def _cause_of_failed_read(admin: Admin, brokers: Collection[int], topics: Collection[str]) -> Failure:
    """Repeat a failed read to learn its error. If it succeeds now, the error was transient."""
    for configs in describe_throttles(admin, brokers, topics).values():
        if isinstance(configs, BrokerError):
            return configs if is_transient(configs) else rejected_throttle(admin, configs)
    return BrokerError(ErrorCode.REQUEST_TIMED_OUT, "The current throttles could not be read.")


def change_throttles(admin: Admin, changes: ConfigChanges) -> dict[ConfigKey, BrokerError]:
    """Apply throttle config changes, and return the errors by config key.

    A failed change does not stop the others. Errors for deleted topics are ignored.
    """
    by_resource = defaultdict[ConfigResource, list[ConfigChange]](list)
    for key, change in changes.items():
        by_resource[ConfigResource(key.kind, key.name)].append(change)
    try:
        responses = admin.incremental_alter_configs(by_resource) if changes else {}
    except BrokerError as error:
        responses = dict.fromkeys(by_resource, error)
    return {
        key: response
        for key in changes
        if (response := responses[ConfigResource(key.kind, key.name)])
        and response.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    }


def _is_caused_by_cordon(rejection: BrokerError) -> bool:
    return CORDONED_LOG_DIRS in rejection.message


def rejected_throttle(admin: Admin, rejection: BrokerError) -> Failure:
    if _is_caused_by_cordon(rejection):
        return Failure(
            f"A broker rejects the throttle, because its cordon names a removed directory: {rejection.message}",
            "To see the broker, and the command that removes the cordon:",
            command=("doctor", "cordons"),
        )
    if rejection.code in (*NOT_OFFERED, ErrorCode.INVALID_CONFIG) or is_not_offered(admin, rejection):
        return Failure(
            f"This cluster does not support throttles: {rejection.message}", "Repeat the command without --throttle."
        )
    return rejection


def set_throttles(admin: Admin, values: Mapping[ConfigKey, str], alive: Collection[int]) -> frozenset[int]:
    """Set throttle configs, and return the brokers that were throttled. Raises Failure.

    Each broker stores its own rates, so a dead broker (which copies nothing) is skipped.
    """
    brokers = {*throttle_claims.places(values).brokers}
    reachable = {key: value for key, value in values.items() if key.kind == "topic" or int(key.name) in alive}
    rejections = change_throttles(admin, {key: ConfigChange(key.config, value) for key, value in reachable.items()})
    for rejection in rejections.values():
        raise rejection if is_transient(rejection) else rejected_throttle(admin, rejection)
    return frozenset(brokers & {*alive})


def warn_of_write_rates(admin: Admin, routes: Routes, bytes_per_s: int) -> None:
    """Warn if the moving partitions' produce rates are too high for a throttle of `bytes_per_s`."""
    routes = {partition: route for partition, route in routes.items() if route.destinations}
    if not routes:
        return
    try:
        leaders = leaders_by_partition(admin.describe_topics(sorted({topic for topic, _ in routes})))
        rates = current_write_rates(admin, {partition: leaders.get(partition) for partition in routes})
    except Failure as failure:  # the throttle is set already
        print_message(f"Warning: the throttle could not be compared with the produce rates: {failure.message}")
        return
    copies = [
        Copy(
            partition,
            leaders.get(partition),
            route.destinations,
            len(route.sources) - 1,
            write_rate=rates.get(partition, 0),
        )
        for partition, route in routes.items()
    ]
    for warning in joint_throttle_warnings(copies, bytes_per_s):
        print_message(f"Warning: {warning}")


class ClearedThrottles(NamedTuple):
    """The result of clearing replication throttles: where they were cleared, and which remain.

    remaining          a line for each throttle that could not be cleared
    notes              a line about the throttles that are kept because reassignments need them
    claims             the claims on all throttles that remain, for either reason
    rates              the rates of brokers that were restored; None for those that were deleted
    transient_failure  a retriable error among the failures, if any
    """

    places: LeftoverThrottles = NOWHERE
    remaining: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    claims: Claims = NO_CLAIMS
    rates: Mapping[ConfigKey, str | None] = {}
    transient_failure: Failure | None = None

    def together_with(self, other: "ClearedThrottles") -> "ClearedThrottles":
        brokers = tuple(sorted({*self.places.brokers, *other.places.brokers}))
        topics = tuple(sorted({*self.places.topics, *other.places.topics}))
        return ClearedThrottles(
            LeftoverThrottles(brokers, topics),
            remaining=tuple(dict.fromkeys((*self.remaining, *other.remaining))),
            notes=tuple(dict.fromkeys((*self.notes, *other.notes))),
            claims={**self.claims, **other.claims},
            rates={**self.rates, **other.rates},
            transient_failure=self.transient_failure or other.transient_failure,
        )

    @property
    def data(self) -> dict[str, object] | None:
        """The cleared brokers and topics for --output json, or None if nothing was cleared."""
        brokers, topics = self.places
        return {"brokers": list(brokers), "topics": list(topics)} if brokers or topics else None


def release(
    admin: Admin, claims: Claims, partitions: Collection[TopicPartition], *, is_late: bool = False
) -> ClearedThrottles:
    """Restore the throttle configs that a reassignment of `partitions` changed to their previous values.

    Throttles that a copy still needs are kept. Raises Failure.

    is_late  whether that reassignment ended earlier; values that another client has set since then are kept
    """
    moves = admin.list_partition_reassignments()
    configs, others, unread = read_use(admin, moves, throttle_claims.places(claims), partitions, claims)
    changes, in_use = throttle_claims.release_claims(
        claims, partitions, configs, moves=moves, others=others, is_late=is_late
    )
    # A service that has rejected a throttle also rejects its deletion. Then nothing is left to clear.
    failures: dict[ConfigKey, Failure] = {
        key: rejection
        for key, rejection in change_throttles(admin, changes).items()
        if configs.get(key) is not None or is_transient(rejection)
    }
    for key in claims.keys() - configs.keys():
        failure = unread.get(int(key.name)) if key.kind == "broker" else None
        failures[key] = failure or Failure("it cannot be read")
    command = unthrottle_command("--leftovers")
    reasons = {f"{key.kind} {key.name}": failures[key].message for key in sorted(failures)}
    needed = in_use.keys() - failures.keys()
    rates = {key: changes[key].value for key in changes.keys() - failures.keys() - needed if key.kind == "broker"}
    deleted = {key: foreign_rate for key in rates if rates[key] is None and (foreign_rate := claims[key].foreign_rate)}
    if deleted:
        print_message(render.deleted_foreign_rates(deleted))
    return ClearedThrottles(
        places=throttle_claims.places(changes.keys() - failures.keys() - needed),
        remaining=tuple(render.uncleared_throttle(place, reason, command) for place, reason in reasons.items()),
        notes=(render.throttle_in_use(throttle_claims.places(needed), command),) if needed else (),
        claims={key: claims[key] for key in in_use.keys() | failures.keys()},
        rates=rates,
        transient_failure=next(filter(is_transient, failures.values()), None),
    )


def release_entries(admin: Admin, entries: Iterable[RecordedReassignment]) -> ClearedThrottles:
    """Release the throttle claims of ended runs, newest first, as a newer run may have overwritten older throttles."""
    total = ClearedThrottles()
    for entry in entries:
        if entry.claims and not live_entry.is_running(entry.id):
            cleared = release(admin, entry.claims, {target.topic_partition for target in entry.plan}, is_late=True)
            journal.record_claims(entry.id, cleared.claims)
            total = total.together_with(cleared)
    return total


def unreleased_places(admin: Admin, entries: Collection[RecordedReassignment]) -> LeftoverThrottles:
    """Return where `release_entries` would change a throttle, once no copy needs it."""
    brokers, topics = throttle_claims.places([key for entry in entries for key in entry.claims])
    alive = {broker.id for broker in admin.describe_cluster().brokers} if brokers else set()
    configs, _ = read_throttles(admin, alive.intersection(brokers), topics)
    return throttle_claims.places(throttle_claims.left_behind(entries, configs))


class Preview(NamedTuple):
    """What a dry run says about throttles: its changes for standard output, and its notes for standard error."""

    changes: Sequence[str] = ()
    notes: Sequence[str] = ()


def dry_run_preview(admin: Admin, preview: Callable[[], Preview], assumed: Sequence[str]) -> Preview:
    """If `preview` cannot read the throttles, the dry run says so, lists the `assumed` changes, and succeeds."""
    result = if_available(admin, preview)
    if isinstance(result, Unknown):
        return Preview(assumed, [f"It is unknown which throttles would be cleared: {result.failure.message}"])
    return result


def drop_claims(cluster_id: str | None, places: LeftoverThrottles) -> None:
    """Remove the saved throttle values of `places` (brokers and topics) from the reassignment journal.

    This keeps throttles that the user has cleared from being restored later.

    A running reassignment keeps its saved values, since it sets its throttle again.
    """
    cleared = {*(("broker", str(broker)) for broker in places.brokers), *(("topic", name) for name in places.topics)}
    for entry in journal.recent_entries(cluster_id):
        claims = {key: claim for key, claim in entry.claims.items() if key[:2] not in cleared}
        if len(claims) < len(entry.claims) and not live_entry.is_running(entry.id):
            journal.record_claims(entry.id, claims)


def clear_throttles(admin: Admin, brokers: Collection[int], topics: Collection[str]) -> ClearedThrottles:
    """Clear all throttles of these brokers and topics. A failure for one resource does not stop the others."""
    of_brokers, of_topics = throttle_configs.clear_throttles(brokers, topics)
    responses = admin.incremental_alter_configs({**of_brokers, **of_topics}) if brokers or topics else {}
    rejected = {resource: rejection for resource, rejection in responses.items() if rejection is not None}
    places = LeftoverThrottles(
        tuple(int(resource.name) for resource in of_brokers if resource not in rejected),
        tuple(resource.name for resource in of_topics if resource not in rejected),
    )
    # A service that does not support throttles also rejects their deletion.
    remaining = [
        render.uncleared_throttle(f"{resource.kind} {resource.name}", rejection.message, unthrottle_command())
        for resource, rejection in rejected.items()
        if rejection.code not in (*NOT_OFFERED, ErrorCode.INVALID_CONFIG) or _is_caused_by_cordon(rejection)
    ]
    return ClearedThrottles(places, tuple(remaining))


def unthrottle_command(*options: str) -> str:
    if "--bootstrap-controller" in suggestions.cluster_options():
        return " ".join(("kcli reassign unthrottle", *options, "--bootstrap-server HOST:PORT"))
    return suggestions.suggest_command("reassign", "unthrottle", *options)


def describe_all_throttles(admin: Admin) -> dict[ConfigResource, tuple[ConfigEntry, ...] | BrokerError]:
    brokers = [ConfigResource("broker", str(broker.id)) for broker in admin.describe_cluster().brokers]
    topics = [ConfigResource("topic", topic.name) for topic in admin.list_topics()]
    of_topics = admin.describe_configs(topics, throttle_configs.TOPIC_CONFIGS) if topics else {}
    return {**of_topics, **admin.describe_configs(brokers, throttle_configs.BROKER_CONFIGS)}


def listed_brokers(admin: Admin, ignored: Claims) -> set[int]:
    """Return the brokers in any topic's throttled replica lists, except in those that still have an `ignored` value."""
    described = describe_throttles(admin, (), [topic.name for topic in admin.list_topics()])
    return {
        int(item.partition(":")[2])
        for key, text in throttle_configs.throttle_configs(described).items()
        if key not in ignored or text != ignored[key].value
        for item in throttle_configs.parse_list(text) - {throttle_configs.ALL_REPLICAS}
    }


def warn_of_throttles(admin: Admin, cleared: LeftoverThrottles = NOWHERE) -> None:
    """Print the throttles that are set while nothing uses them. Suggest clearing only those that kcli left behind.

    cleared  brokers and topics that were just cleared, which a broker may not know yet
    """
    described = describe_all_throttles(admin)
    places = throttle_configs.find_leftover(described).without(cleared)
    if places == NOWHERE or admin.list_partition_reassignments() or used_by_others(admin, places):
        return
    entries = journal.recent_entries(admin.cluster_id())
    if any(live_entry.is_running(entry.id) for entry in entries):  # it is between two batches
        return
    print_message(render.idle_throttles(places))
    if throttle_claims.left_behind(entries, throttle_configs.throttle_configs(described)):
        print_message(f"To clear those that kcli has left behind: {unthrottle_command('--leftovers')}")
