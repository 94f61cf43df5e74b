"""`verify` and `cancel` end by clearing throttles.

Kafka's tool clears those of all brokers and of the plan's topics. Without dashes, the actions restore what this machine
has set, and keep permanent rates. If the plan may have a throttle that the journal does not account for, they clear
every rate that can be the plan's.
"""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, ConfigResource
from kcli.client.model.moves import Claims, LeftoverThrottles, ReassignmentPlan
from kcli.errors import BrokerError, Failure
from kcli.presentation import Presentation
from kcli.reassignments import journal, queries, render
from kcli.reassignments.rules.entries import Entries, entries_of_plan, unreleased_claims
from kcli.reassignments.throttles import cluster_throttles, throttle_claims, throttle_configs
from kcli.reassignments.throttles.cluster_throttles import ClearedThrottles
from kcli.reassignments.throttles.release_forecast import PendingRelease, ended_entries, forecast
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

Described = Mapping[ConfigResource, tuple[ConfigEntry, ...] | BrokerError]
DENIALS = (ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.TOPIC_AUTHORIZATION_FAILED)


class PlanThrottles(NamedTuple):
    """The throttles to clear after a plan.

    brokers   the live brokers and those of the plan
    dead      the brokers that may have a throttle, which will be in force again when they are back
    in_force  where a throttle is set; None if that is not known everywhere
    in_use    where a throttle stays, because other copies use it
    releases  how each journal entry is released, by its id; None if all throttles are cleared instead
    restored  at controllers, which report no rates: the claims whose original values are set, or None as above
    """

    cluster_id: str | None
    brokers: Collection[int]
    topics: Collection[str]
    dead: Collection[int] = ()
    in_force: LeftoverThrottles | None = None
    in_use: LeftoverThrottles = cluster_throttles.NOWHERE
    releases: Mapping[str, PendingRelease] | None = None
    restored: Claims | None = None

    @property
    def is_from_journal(self) -> bool:
        return self.releases is not None or self.restored is not None


class Clearing(NamedTuple):
    """The outcome of `clear`. `failure` is what has ended it early."""

    planned: PlanThrottles
    cleared: ClearedThrottles
    failure: Failure | None = None


def read(admin: Admin, plan: ReassignmentPlan, *, keeps_used: bool) -> PlanThrottles:
    cluster = admin.describe_cluster()
    alive = {broker.id for broker in cluster.brokers}
    topics = sorted({target.topic for target in plan.targets})
    described = cluster_throttles.describe_throttles(admin, alive, topics)
    planned = {broker for target in plan.targets for broker in target.replicas}
    involved = planned | throttle_configs.throttled_brokers(described)
    dead = sorted(involved - alive)
    is_known = not any(isinstance(configs, Failure) for configs in described.values())
    in_force = throttle_configs.find_leftover(described)
    in_use = _used_by_others(admin, plan, in_force) if keeps_used else cluster_throttles.NOWHERE
    if keeps_used and (entries := _accounting_entries(cluster.id, plan, described, in_use)):
        return _read_releases(admin, cluster.id, plan, entries[0].id, alive)
    if keeps_used and is_known and not (in_force.topics or plan.directories):
        # No rate applies to this plan. It was never started, had no throttle, or has been verified elsewhere.
        return PlanThrottles(cluster.id, (), (), in_force=cluster_throttles.NOWHERE, releases={})
    kept_places = in_use
    if keeps_used and is_known:
        unrelated = throttle_configs.unrelated_brokers(throttle_configs.throttle_configs(described), involved)
        kept_places = kept_places._replace(brokers=tuple(unrelated.union(kept_places.brokers)))
    return PlanThrottles(
        cluster.id,
        (alive | planned).difference(kept_places.brokers),
        [topic for topic in topics if topic not in kept_places.topics],
        dead,
        in_force.without(kept_places) if is_known else None,
        in_use,
    )


def _accounting_entries(
    cluster_id: str | None, plan: ReassignmentPlan, described: Described, in_use: LeftoverThrottles
) -> Entries:
    """Return the plan's journal entries, unless it may have a throttle that they lack.

    It may if somebody else has listed its new replicas, or if the user cannot read what `execute` set.
    """
    if any(isinstance(result, BrokerError) and result.code in DENIALS for result in described.values()):
        return ()
    configs = throttle_configs.throttle_configs(described)
    entries = entries_of_plan(journal.recent_entries(cluster_id), plan)
    claims = unreleased_claims(entries)
    former = {target.topic_partition: target.replicas for entry in entries for target in entry.former}
    targets = [target for target in plan.targets if target.topic_partition in former]
    routes = throttle_configs.replication_routes((), targets, former)
    lists = throttle_configs.replica_lists(throttle_configs.listed_routes(routes, configs))
    return entries if all(key in claims or key.name in in_use.topics for key in lists) else ()


def _read_releases(
    admin: Admin, cluster_id: str | None, plan: ReassignmentPlan, entry_id: str, alive: Collection[int]
) -> PlanThrottles:
    """Release all ended entries, because the plan may have been the last to use the rate of another one.

    entry_id  the plan's newest entry. Whoever has changed its rate has meant it to end with the plan, so it is not late
    """
    entries = ended_entries(journal.recent_entries(cluster_id))
    releases = {entry.id: PendingRelease.of(entry, is_late=entry.id != entry_id) for entry in entries}
    changed, in_use = forecast(admin, [*releases.values()], {target.topic_partition for target in plan.targets})
    dead = sorted({*throttle_claims.places(unreleased_claims(entries)).brokers}.difference(alive))
    return PlanThrottles(cluster_id, *changed, dead, changed, in_use.without(changed), releases)


def _used_by_others(admin: Admin, plan: ReassignmentPlan, in_force: LeftoverThrottles) -> LeftoverThrottles:
    return cluster_throttles.places_in_use(admin, in_force, {target.topic_partition for target in plan.targets})


def read_at_controllers(
    admin: Admin, plan: ReassignmentPlan, sources: Collection[int], *, keeps_used: bool = False
) -> PlanThrottles:
    """Controllers list no brokers, but can alter the configs of any. `sources` are the brokers that the moves left."""
    cluster = admin.describe_cluster(controllers=True)
    nodes = {node.id for node in cluster.brokers}.union(sources, *(target.replicas for target in plan.targets))
    places = LeftoverThrottles(tuple(sorted(nodes)), tuple(sorted({target.topic for target in plan.targets})))
    in_use = _used_by_other_moves(admin, plan, places) if keeps_used else cluster_throttles.NOWHERE
    if keeps_used:
        described = cluster_throttles.describe_throttles(admin, (), places.topics)
        if entries := _accounting_entries(cluster.id, plan, described, in_use):
            restored = _unused_claims(admin, plan, unreleased_claims(ended_entries(entries)))
            return PlanThrottles(cluster.id, *throttle_claims.places(restored), in_use=in_use, restored=restored)
    brokers, topics = places.without(in_use)
    return PlanThrottles(cluster.id, brokers, topics, in_use=in_use)


def _unused_claims(admin: Admin, plan: ReassignmentPlan, claims: Claims) -> Claims:
    in_use = _used_by_other_moves(admin, plan, throttle_claims.places(claims))
    return {key: claim for key, claim in claims.items() if any(throttle_claims.places([key]).without(in_use))}


def _used_by_other_moves(admin: Admin, plan: ReassignmentPlan, places: LeftoverThrottles) -> LeftoverThrottles:
    own = {target.topic_partition for target in plan.targets}
    return places.shared_with(cluster_throttles.places_of_other_moves(admin, own))


def describe_clearing_at_controllers(
    admin: Admin, plan: ReassignmentPlan, planned: PlanThrottles, *, keeps_used: bool
) -> list[str]:
    """Like `describe_clearing`, for the result of `read_at_controllers`."""
    cleared = LeftoverThrottles(tuple(planned.brokers), tuple(planned.topics))
    notes = [*render.planned_clearing_at_controllers(cleared), *render.planned_remaining_throttles(planned.in_use)]
    if not keeps_used and any(in_use := _used_by_other_moves(admin, plan, cleared)):
        notes.append(render.unthrottled_copies(in_use))
    return notes


def describe_clearing(admin: Admin, plan: ReassignmentPlan, planned: PlanThrottles, *, keeps_used: bool) -> list[str]:
    """Return a dry run's notes on the throttles that `clear` would remove, and on those that other copies use."""
    remaining = render.planned_remaining_throttles(planned.in_use)
    cleared = planned.in_force
    if cleared != cluster_throttles.NOWHERE or remaining or planned.is_from_journal:
        remaining += render.planned_unreachable_throttles(planned.dead)
    if cleared is None:
        places = LeftoverThrottles(tuple(sorted({*planned.brokers}.difference(planned.dead))), tuple(planned.topics))
        return [render.planned_blind_clearing(places), *remaining] if any(places) else remaining
    notes = [*render.planned_throttles("clear", cleared), *remaining]
    if not keeps_used and any(in_use := cleared.shared_with(_used_by_others(admin, plan, cleared))):
        notes.append(render.unthrottled_copies(in_use))
    return notes


def clear(admin: Admin, planned: PlanThrottles) -> Clearing:
    if planned.releases is not None:
        return _release(admin, planned, planned.releases)
    if planned.restored is not None:
        return _restore(admin, planned, planned.restored)
    return _clear_all(admin, planned)


def _release(admin: Admin, planned: PlanThrottles, releases: Mapping[str, PendingRelease]) -> Clearing:
    """A broker that is down is no failure. Its claims stay in the journal."""
    total = ClearedThrottles()
    for entry_id, (claims, partitions, is_late) in releases.items():
        of_dead = {key: claims[key] for key in claims if key.kind == "broker" and int(key.name) in planned.dead}
        of_live = {key: claims[key] for key in claims.keys() - of_dead.keys()}
        try:
            cleared = cluster_throttles.release(admin, of_live, partitions, is_late=is_late)
        except Failure as failure:
            return Clearing(planned, total, failure)
        journal.record_claims(entry_id, {**of_dead, **cleared.claims})
        total = total.together_with(cleared)
    return Clearing(planned, total)


def _restore(admin: Admin, planned: PlanThrottles, claims: Claims) -> Clearing:
    originals = {key: claim.original for key, claim in claims.items()}
    try:
        changes = {key: throttle_claims.config_change(key, value) for key, value in originals.items()}
        for rejection in cluster_throttles.change_throttles(admin, changes).values():
            raise rejection
    except Failure as failure:
        return Clearing(planned, ClearedThrottles(), failure)
    places = throttle_claims.places(claims)
    cluster_throttles.drop_claims(planned.cluster_id, places)
    return Clearing(
        planned, ClearedThrottles(places, rates={key: originals[key] for key in claims if key.kind == "broker"})
    )


def _clear_all(admin: Admin, planned: PlanThrottles) -> Clearing:
    """Clear the throttles, even those that seem to be unset: the broker that said so may lag."""
    cleared = ClearedThrottles()
    try:
        cleared = cluster_throttles.clear_throttles(admin, {*planned.brokers}.difference(planned.dead), ())
        queries.change_configs(admin, throttle_configs.clear_throttles((), planned.topics)[1])
    except Failure as failure:
        return Clearing(planned, cleared, failure)
    places = cleared.places._replace(topics=tuple(planned.topics))
    cluster_throttles.drop_claims(planned.cluster_id, places)
    return Clearing(planned, cleared._replace(places=places))


def add_to_report(report: Report, clearing: Clearing | None, presentation: Presentation) -> Report:
    if clearing is None:
        return report
    planned, cleared, failure = clearing
    if presentation.is_terminal_view:
        is_unchanged = not any(cleared.places) or planned.in_force == cluster_throttles.NOWHERE
        is_partial = failure or cleared.remaining or any(planned.in_use)
        text = "" if is_unchanged or is_partial else "The throttles have been cleared.\n"
    elif planned.is_from_journal:
        brokers, topics = cleared.places
        text = (render.clearing_brokers(brokers) if brokers else "") + (
            render.clearing_topics(topics) if topics else ""
        )
        text = text or ("\n" if report.text.endswith(render.NO_MOVES) else "")
    else:
        text = render.clearing_brokers(planned.brokers) + render.clearing_topics(planned.topics)
    command = cluster_throttles.unthrottle_command(*(["--leftovers"] if planned.is_from_journal else []))
    notes = [
        *render.restored_rates(cleared.rates),
        *(render.throttle_of_dead_broker(broker, command) for broker in planned.dead),
    ]
    if any(planned.in_use):
        notes.append(render.throttle_in_use(planned.in_use, command))
    return report._replace(
        text=report.text + text, failures=(*report.failures, *cleared.remaining), advice="\n".join(notes)
    )
