"""Release throttles: read the cluster, send what release_rule.py decides, and say what remains."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import Claims, ConfigKey, LeftoverThrottles, ReassignmentPlan, RecordedReassignment
from kcli.errors import Failure, Unreachable
from kcli.printing import print_message
from kcli.reassignments import journal, live_entry, render
from kcli.reassignments.layout import query_release, unregistered_brokers
from kcli.reassignments.queries import is_transient, log_dir_moves_in_progress
from kcli.reassignments.rules.entries import Entries, is_of_plan, unreleased_claims
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.throttles import cluster_throttles, marks, own_throttles, throttle_configs
from kcli.reassignments.throttles.cluster_throttles import NOWHERE, ClearedThrottles, unthrottle_command
from kcli.reassignments.throttles.refill_changes import throttled_brokers
from kcli.reassignments.throttles.release_rule import ClusterThrottles, Release, decide_release, with_standing_claims
from kcli.reassignments.throttles.throttle_configs import DIRECTORY_RATE, ConfigChanges, ThrottleConfigs, list_text
from kcli.reassignments.throttles.throttle_use import ThrottleUse, places

# A release starts again after it has put back the throttle of a new move, since that move may have ended meanwhile.
MAX_PASSES = 3


class Scope(NamedTuple):
    """What a command releases besides the marked throttles, and which part of the result concerns it.

    entries      the journal entries whose unmarked throttles go too
    foreign      a plan that this machine has not started, whose throttle goes too
    places       where a throttle that stays is reported; None: everywhere
    is_partial   whether the throttles outside `places` stay as they are
    may_be_dead  whether a throttle on a broker that is down is only a note, and no failure
    topics_only  at controllers, which report neither rates nor all topics: the topics to release
    is_sweep     whether the command has no plan, so that every broker and topic that it cannot read is reported
    plan         the command's plan, even if this machine has started it. Its topics are reported if they cannot be read
    """

    entries: Entries = ()
    foreign: ReassignmentPlan | None = None
    places: LeftoverThrottles | None = None
    is_partial: bool = False
    may_be_dead: bool = False
    topics_only: Collection[str] | None = None
    is_sweep: bool = False
    plan: ReassignmentPlan | None = None

    @property
    def plan_topics(self) -> set[str]:
        plan = self.plan or self.foreign
        return {target.topic for target in plan.targets} if plan else set()

    @property
    def is_own_plan(self) -> bool:
        """Whether the command verifies, cancels or withdraws a plan that this machine has started."""
        return self.is_partial or (self.plan is not None and self.foreign is None)

    def claiming(self, entries: Entries, configs: ThrottleConfigs) -> list[RecordedReassignment]:
        """Return the entries with the claims that count: those of the command's own plan, and those that stand."""
        return [
            entry
            if self.is_partial or (self.plan and is_of_plan(entry, self.plan))
            else with_standing_claims(entry, configs)
            for entry in entries
        ]

    def concerns(self, keys: Iterable[ConfigKey]) -> set[ConfigKey]:
        if self.places is None:
            return {*keys}
        names = {"broker": {*map(str, self.places.brokers)}, "topic": {*self.places.topics}}
        return {key for key in keys if key.name in names[key.kind]}


class Forecast(NamedTuple):
    """A release that is decided, and not sent yet.

    own         what this machine has set
    unread      the configs that this machine has set and cannot read now, with the reason
    dead        the brokers that are down, and may have a throttle that would go
    unreadable  in a sweep, the other live brokers and the topics whose throttles are unknown
    """

    cluster: ClusterThrottles
    release: Release
    entries: Entries
    own: marks.OwnThrottles
    unread: Mapping[ConfigKey, Failure]
    dead: frozenset[int]
    unreadable: LeftoverThrottles = NOWHERE

    @property
    def changed(self) -> LeftoverThrottles:
        return places(self.release.changes)

    @property
    def notes(self) -> list[str]:
        """A dry run's notes on the rates that would be restored or deleted, and on the throttles that would stay."""
        return [
            *render.planned_rates(_restored_rates(self.release.changes, self.release), self.release.deleted),
            *render.planned_remaining_throttles(places(self.release.in_use).without(self.changed)),
            *render.planned_unreachable_throttles(self.dead),
            *_replaced_elsewhere(self.release.elsewhere),
            *_unknown_leftovers(self.unreadable),
        ]


class Preview(NamedTuple):
    """What a dry run says about throttles: its changes for standard output, and its notes for standard error."""

    changes: Sequence[str] = ()
    notes: Sequence[str] = ()


def unreleased_entries(history: Entries) -> list[RecordedReassignment]:
    """Return the entries with unmarked throttles that no running command is going to release."""
    return [entry for entry in history if entry.has_unmarked_throttles and not live_entry.is_running(entry.id)]


def standing_claims(admin: Admin, history: Entries) -> Claims:
    """Return the claims whose throttles nobody else has cleared. Their topics are read. Raises Failure."""
    topics = places(unreleased_claims(history)).topics
    configs = cluster_throttles.read_throttles(admin, (), topics)[0] if topics else {}
    return unreleased_claims([with_standing_claims(entry, configs) for entry in history])


def dry_run_preview(admin: Admin, preview: Callable[[], Preview], assumed: Sequence[str]) -> Preview:
    """If `preview` cannot read the throttles, the dry run says so, lists the `assumed` changes, and succeeds."""
    result = if_available(admin, preview)
    if isinstance(result, Unknown):
        return Preview(assumed, [f"It is unknown which throttles would be cleared: {result.failure.message}"])
    return result


def forecast(admin: Admin, scope: Scope, ending: Collection[TopicPartition] = ()) -> Forecast:
    """Decide a release as if the `ending` partitions no longer moved. Raises Failure."""
    own = own_throttles.read(admin.cluster_id())
    # Another command may have released some claims since the caller has read them.
    entries = [*filter(None, (journal.JOURNAL.get(entry.id) for entry in scope.entries))]
    written: dict[ConfigKey, str | None] = {
        key: claim.value for key, claim in unreleased_claims(entries).items() if claim.value is not None
    }
    written |= {key: list_text(own[key].values) if key.kind == "topic" else own[key].values[0] for key in own}
    if scope.topics_only is not None:
        cluster = _read_at_controllers(admin, scope.topics_only, written, ending)
        entries = scope.claiming(entries, cluster.configs)
        return Forecast(cluster, decide_release(cluster, entries), entries, own, {}, frozenset())
    cluster, topics, unresponsive = _read_cluster(admin, scope, written, ending)
    entries = scope.claiming(entries, cluster.configs)
    release = decide_release(cluster, entries, scope.foreign)
    if scope.is_partial:
        changes = {key: release.changes[key] for key in scope.concerns(release.changes)}
        release = release._replace(changes=changes, after=throttle_configs.with_changes(cluster.configs, changes))
    # This machine remembers only the rates of its throttle, since the lists show their marks themselves.
    own_lists = _config_keys((), _own_topics(admin, scope)) if own else set()
    unread_keys = {*own, *unreleased_claims(entries), *own_lists} - cluster.configs.keys()
    dead = {*places(unread_keys).brokers, *release.named}.difference(cluster.alive)
    removed = unregistered_brokers(admin, query_release(admin), dead) if dead else frozenset()
    unread = dict[ConfigKey, Failure]()
    for key in scope.concerns(unread_keys):
        if key.kind == "topic" or int(key.name) in {*cluster.alive} - unresponsive:
            unread[key] = Failure("it cannot be read, which needs the DescribeConfigs permission")
        elif int(key.name) in unresponsive:
            unread[key] = Unreachable("it does not respond")
        elif not (scope.may_be_dead or int(key.name) in removed):
            unread[key] = Failure("it is not alive")
    swept = _config_keys(cluster.alive, topics) if scope.is_sweep else set()
    unreadable = places(swept - cluster.configs.keys() - unread.keys())
    return Forecast(cluster, release, entries, own, unread, frozenset(dead - removed), unreadable)


def _own_topics(admin: Admin, scope: Scope) -> set[str]:
    """Return the topics in the scope that a reassignment of this machine may have throttled."""
    if not scope.is_sweep:
        return scope.plan_topics if scope.is_own_plan else set()
    history = journal.recent_entries(admin.cluster_id())
    return {target.topic for entry in history if entry.throttle and entry.outcome != "done" for target in entry.plan}


def _config_keys(brokers: Collection[int], topics: Iterable[str]) -> set[ConfigKey]:
    """Return the keys whose absence shows that the throttles of these brokers and topics are unknown."""
    lists = {ConfigKey("topic", topic, throttle_configs.FOLLOWERS) for topic in topics}
    return throttle_configs.rate_keys(brokers) | lists


def _read_cluster(
    admin: Admin, scope: Scope, written: ThrottleConfigs, ending: Collection[TopicPartition]
) -> tuple[ClusterThrottles, set[str], set[int]]:
    """Return all throttles, all topics, and the brokers that do not respond.

    written  what this machine has set. It stands for the rates that an old broker hides. Somebody may have replaced it
             since, so it stands for the configs that the user may not read only at the end of this machine's own plan
    """
    alive = {broker.id for broker in admin.describe_cluster().brokers}
    topics = {*(topic.name for topic in admin.list_topics()), *places(written).topics, *scope.plan_topics}
    visible, unresponsive = cluster_throttles.read_throttles(admin, alive, topics)
    responding = alive - unresponsive
    configs = {
        key: value
        for key, value in written.items()
        if throttle_configs.is_hidden(key, visible)
        or (scope.is_own_plan and (key.kind == "topic" or int(key.name) in responding))
    }
    configs.update(visible)
    # The moves are read last, because a throttle is set before its move starts.
    moves = {move.topic_partition: move for move in admin.list_partition_reassignments()}
    has_directory_rate = any(value for key, value in configs.items() if key.config == DIRECTORY_RATE)
    relocating = log_dir_moves_in_progress(admin) if has_directory_rate else {}
    has_unmarked = any(marks.unmarked_items(value) for value in configs.values())
    partitions = partitions_of(admin.describe_topics()) if has_unmarked else {}
    relocations = [replica for replica in relocating if replica.topic_partition not in ending]
    # The new replicas of an ending move must not count as replicas that are catching up.
    for partition in moves.keys() & ending:
        del moves[partition]
        partitions.pop(partition, None)
    return ClusterThrottles(configs, alive, [*moves.values()], relocations, partitions), topics, unresponsive


def _read_at_controllers(
    admin: Admin, topics: Collection[str], written: ThrottleConfigs, ending: Collection[TopicPartition]
) -> ClusterThrottles:
    """Controllers report no moves between log directories, so the rate for those stays."""
    moves = [move for move in admin.list_partition_reassignments() if move.topic_partition not in ending]
    visible, _ = cluster_throttles.read_throttles(admin, (), {*topics, *(move.topic for move in moves)})
    rates = {key: value for key, value in written.items() if key.config in throttle_configs.RATE_CONFIGS}
    return ClusterThrottles({**rates, **visible}, (), moves)


def release(admin: Admin, scope: Scope) -> ClearedThrottles:
    """Remove the throttles that release_rule.py names, and restore the rates that they replaced. Raises Failure."""
    if scope.topics_only is None:
        cluster_throttles.confirm_marks(admin, own_throttles.read(admin.cluster_id()))
    changes = ConfigChanges()
    for _ in range(MAX_PASSES):
        planned = forecast(admin, scope)
        sent, rejections = _send(admin, planned)
        changes |= sent
        _record(admin, planned, planned.release.changes.keys() - sent.keys())
        if not (sent and _put_back(admin, planned.cluster)):
            break
    return _result(admin, scope, planned, changes, rejections)


def _send(admin: Admin, planned: Forecast) -> tuple[ConfigChanges, dict[ConfigKey, Failure]]:
    """Return the accepted changes, and the errors of the others."""
    changes = planned.release.changes
    requests = [changes]
    if planned.release.deleted:  # without the list items, a repetition would not find these rates
        requests = [{key: changes[key] for key in changes if key.kind == kind} for kind in ("broker", "topic")]
    sent = ConfigChanges()
    rejections = dict[ConfigKey, Failure]()
    for request in requests:
        if any(map(is_transient, rejections.values())):
            break
        rejections |= cluster_throttles.change_throttles(admin, marks.as_stored(request, planned.own))
        sent |= {key: request[key] for key in request.keys() - rejections.keys()}
    return sent, rejections


def _record(admin: Admin, planned: Forecast, failed: Collection[ConfigKey]) -> None:
    """Remove from the journal what is no longer set. A saved rate stays until its broker shows that it is back."""
    release = planned.release
    moving = {move.topic_partition for move in planned.cluster.moves}
    for entry in planned.entries:
        claims = {key: claim for key, claim in entry.claims.items() if key in release.claims[entry.id] or key in failed}
        if claims != entry.claims:
            journal.record_claims(entry.id, claims)
        if entry.is_taken_over and not failed and moving.isdisjoint(target.topic_partition for target in entry.plan):
            journal.JOURNAL.complete(entry.id, taken_over=False)
    ended = {
        key
        for key in planned.own.keys() & release.after.keys()
        if key not in failed and not any(map(marks.is_marked, throttle_configs.parse_list(release.after[key])))
    }
    restored = {key for key in ended if planned.own[key].replaced and int(key.name) in planned.cluster.alive}
    restored &= release.changes.keys()
    stored = cluster_throttles.wait_for_configs(admin, restored, lambda key, stored: not marks.is_marked(stored[key]))
    ended -= {key for key in restored if marks.is_marked(stored.get(key))}
    own_throttles.update(admin.cluster_id(), dict.fromkeys(ended), previous=planned.own)


def _put_back(admin: Admin, before: ClusterThrottles) -> bool:
    """Restore the throttle of a move that has started while it was being removed. Return whether there was one."""
    known = {move.topic_partition for move in before.moves}
    moves = [move for move in admin.list_partition_reassignments() if move.topic_partition not in known]
    routes = throttle_configs.replication_routes(moves, (), {})
    if not routes:
        return False
    use = ThrottleUse(routes)
    brokers = throttle_configs.brokers_on(routes).intersection(before.alive)
    configs, _ = cluster_throttles.read_throttles(admin, brokers, {move.topic for move in moves})
    needed = {
        key: {item for item in items if f"0{item}" in throttle_configs.parse_list(before.configs.get(key))}
        for key, items in throttle_configs.replica_lists(routes).items()
        if key in configs
    }
    changes = marks.additions(needed, configs)
    listed = throttle_configs.listed_routes(routes, throttle_configs.with_changes(configs, changes), wildcard=True)
    for key in use._replace(routes=listed).rate_keys & configs.keys():
        rate = before.configs.get(key)
        if rate and marks.is_marked(rate) and configs[key] == marks.base_value(key, before.configs) != rate:
            changes |= marks.rate_changes({key: int(rate)}, configs)
    cluster_throttles.require_accepted(admin, cluster_throttles.set_throttles(admin, changes, configs))
    return bool(changes)


def _result(
    admin: Admin, scope: Scope, planned: Forecast, changes: ConfigChanges, rejections: Mapping[ConfigKey, Failure]
) -> ClearedThrottles:
    release = planned.release
    failures = {key: rejections[key] for key in scope.concerns(rejections)} | dict(planned.unread)
    others_failures = {key: rejections[key] for key in rejections.keys() - failures.keys()}
    cleared = changes.keys() - release.in_use
    own_keys = {*planned.own, *unreleased_claims(planned.entries)}
    in_use = scope.concerns(release.in_use)
    # Once the list items of another tool's plan are gone, nothing shows that its rates were temporary.
    unmarked = {key for key in in_use - own_keys if key.kind == "broker" and not marks.is_marked(release.after[key])}
    leftovers = unthrottle_command("--leftovers")
    notes = [*_uncleared(others_failures), *_replaced_elsewhere(release.elsewhere)]
    for keys, command in ((in_use - unmarked, leftovers), (unmarked, unthrottle_command())):
        if keys:
            notes.append(render.throttle_in_use(places(keys), command))
    command = unthrottle_command() if release.deleted else leftovers
    dead = sorted(planned.dead.difference(places(failures).brokers))
    notes += [render.throttle_of_dead_broker(broker, command) for broker in dead]
    if scope.is_sweep:
        notes += _unknown_leftovers(planned.unreadable)
    elif any(unknown := _unknown_places(scope, planned)):
        notes.append(render.unreadable_throttles(unknown))
    return ClearedThrottles(
        places=places(cleared),
        remaining=tuple(_uncleared(failures)),
        notes=tuple(notes),
        restored=_restored_rates(changes, release),
        deleted={key: rate for key, rate in release.deleted.items() if key in changes},
        failures=failures,
        is_own_in_use=not own_keys.isdisjoint(in_use),
        after=release.after,
        idle=places(release.idle - rejections.keys()),
    )


def _restored_rates(changes: ConfigChanges, release: Release) -> dict[ConfigKey, str]:
    released = changes.keys() - release.in_use
    return {key: rate for key in released if key.kind == "broker" and (rate := changes[key].value)}


def _unknown_places(scope: Scope, planned: Forecast) -> LeftoverThrottles:
    """Return where a plan may have a throttle that this user cannot see."""
    topics = scope.plan_topics if scope.topics_only is None else ()
    keys = _config_keys(planned.release.named.intersection(planned.cluster.alive), topics)
    return places(keys - planned.cluster.configs.keys() - planned.unread.keys())


def _unknown_leftovers(unreadable: LeftoverThrottles) -> list[str]:
    return [render.unknown_leftovers(unreadable, unthrottle_command("--leftovers"))] if any(unreadable) else []


def _uncleared(failures: Mapping[ConfigKey, Failure]) -> list[str]:
    reasons = {f"{key.kind} {key.name}": failures[key].message for key in sorted(failures)}
    return [render.uncleared_throttle(place, reasons[place], unthrottle_command("--leftovers")) for place in reasons]


def _replaced_elsewhere(keys: Collection[ConfigKey]) -> list[str]:
    return [render.rates_replaced_elsewhere(places(keys), unthrottle_command("--leftovers"))] if keys else []


def cancelled_throttle_notes(cancelled: Iterable[Reassignment], cleared: ClearedThrottles) -> list[str]:
    """Say which of these moves are still listed as throttled, because another tool has listed them."""
    routes = throttle_configs.listed_routes(throttle_configs.replication_routes(cancelled, (), {}), cleared.after)
    listed = places(throttle_configs.replica_lists(routes))
    return [render.throttle_of_cancelled_moves(listed, unthrottle_command())] if routes else []


def warn_of_throttles(admin: Admin, cleared: LeftoverThrottles = NOWHERE) -> None:
    """Print the throttles that are set while nothing uses them, for a command that releases none.

    cleared  brokers and topics that were just cleared, which a broker may not know yet
    """
    throttled = throttle_configs.find_leftover(cluster_throttles.describe_all_throttles(admin)).without(cleared)
    if throttled == NOWHERE or admin.list_partition_reassignments():
        return
    history = journal.recent_entries(admin.cluster_id())
    if any(live_entry.is_running(entry.id) for entry in history):  # it is between two batches
        return
    planned = forecast(admin, Scope(unreleased_entries(history)))
    if any(leftovers := planned.changed.without(cleared)):
        print_message(render.idle_throttles(leftovers))
        for line in _leftover_advice(planned.own, planned.entries):
            print_message(line)
    elif elsewhere := [key for key in planned.release.elsewhere if int(key.name) not in cleared.brokers]:
        print_message(*_replaced_elsewhere(elsewhere))
    else:
        warn_of_idle_throttles(admin, places(planned.release.idle).without(cleared))


def warn_of_idle_throttles(admin: Admin, idle: LeftoverThrottles) -> None:
    """Print the throttles that are not kcli's, and that nothing uses."""
    if any(idle):
        for line in (render.idle_throttles(idle), *_unmarked_advice(throttled_brokers(admin))):
            print_message(line)


def removal_advice(admin: Admin, cluster: ClusterThrottles) -> list[str]:
    """Say how to remove unused throttles. kcli's own come first: clearing all would lose the replaced rates."""
    entries = Scope().claiming(unreleased_entries(journal.recent_entries(admin.cluster_id())), cluster.configs)
    release = decide_release(cluster, entries)
    elsewhere = _replaced_elsewhere(release.elsewhere)
    if release.changes:
        return [*_leftover_advice(own_throttles.read(admin.cluster_id()), entries), *elsewhere]
    return elsewhere or [*_unmarked_advice(throttled_brokers(admin))]


def _leftover_advice(own: marks.OwnThrottles, entries: Entries) -> Iterator[str]:
    if own or entries:  # the run of another machine may be between two batches
        yield f"To clear those that kcli has left behind: {unthrottle_command('--leftovers')}"


def _unmarked_advice(replaced_brokers: Collection[int]) -> Iterator[str]:
    """Clearing all throttles would lose the rates that `throttle --broker` has replaced."""
    for broker in replaced_brokers:
        yield f"To remove that for broker {broker}: {unthrottle_command('--broker', str(broker))}"
    if not replaced_brokers:
        yield f"Unless they are permanent, clear them: {unthrottle_command()}"
