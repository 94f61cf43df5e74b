"""Which throttles go, and which stay. `decide_release` answers that for every command, dry run and check.

1. A marked throttle goes once no move needs it. A rate that has replaced another gives way to the saved one, or stays
   if only another machine has that.
2. `--execute` sets no marks, and neither did kcli before 3.0.0. Their journal entries have *claims*, which say what to
   restore as long as a config still has the claimed value. An equal value proves nothing, so other commands than those
   of the claiming plan follow a claim only while that plan's replicas are still listed as throttled.
3. The plan of another tool loses the unmarked list items of its partitions, and the unmarked, unused rates of the
   brokers that those items name.

Nothing else is ever changed: a throttle that seems to be temporary may be a permanent one.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.client.model.moves import Claims, ConfigKey, ReassignmentPlan, RecordedReassignment, ReplicaKey, ThrottleClaim
from kcli.reassignments.rules.broker_health import refill_copies, with_stopped_replicas
from kcli.reassignments.rules.entries import plan_of
from kcli.reassignments.throttles import marks, throttle_configs, throttle_use
from kcli.reassignments.throttles.throttle_configs import (
    ALL_REPLICAS,
    DEFAULT,
    DIRECTORY_RATE,
    HIDDEN,
    ConfigChanges,
    ThrottleConfigs,
    broker_of,
    list_text,
    parse_list,
    partition_of,
)
from kcli.reassignments.throttles.throttle_use import ThrottlesInUse


class ClusterThrottles(NamedTuple):
    """The throttles of a cluster, and the copies that may need them.

    relocating  the replicas that are being copied to another log directory
    partitions  shows the replicas that are catching up or down. They matter only if a throttle has no mark
    """

    configs: ThrottleConfigs
    alive: Collection[int]
    moves: Sequence[Reassignment] = ()
    relocating: Collection[ReplicaKey] = ()
    partitions: Mapping[TopicPartition, Partition] = {}


class Release(NamedTuple):
    """What a release changes, and what it leaves.

    after      the configs after the changes
    in_use     the configs that would go if no copy needed them
    elsewhere  the rates that only another machine can restore
    deleted    the rates that go with the plan of another tool, with their values
    named      the brokers in the list items that go. They may have a rate that could not be read
    claims     the claims that remain, for each entry
    idle       the configs that stay although nothing is being copied with a throttle, and that are not kcli's
    """

    changes: ConfigChanges
    after: ThrottleConfigs
    in_use: frozenset[ConfigKey]
    elsewhere: frozenset[ConfigKey]
    deleted: Mapping[ConfigKey, str]
    named: frozenset[int]
    claims: Mapping[str, Claims]
    idle: frozenset[ConfigKey]


def decide_release(
    cluster: ClusterThrottles, entries: Sequence[RecordedReassignment] = (), foreign: ReassignmentPlan | None = None
) -> Release:
    """Apply the three rules.

    entries  of this machine's journal, the newest first, since a newer one may have overwritten an older throttle
    foreign  a plan that this machine has not started. An entry that has taken over a plan counts as one, too
    """
    plans = [plan_of(entry) for entry in entries if entry.is_taken_over] + ([foreign] if foreign else [])
    draft = _Draft(cluster, entries)
    # The lists come first, because those that stay determine which rates are in use.
    draft.unlist_marked()
    for entry in entries:
        draft.unlist_claimed(entry)
    foreign_rates = draft.unlist_foreign(plans)
    use = _remaining_use(cluster._replace(configs=draft.after))
    draft.release_marked_rates(use)
    for entry in entries:
        draft.release_claimed_rates(entry, use)
    draft.delete_foreign_rates(foreign_rates, use)
    is_idle = not (cluster.moves or use.values(draft.after))
    return Release(
        changes=throttle_configs.changes_between(cluster.configs, draft.after),
        after=draft.after,
        in_use=frozenset(filter(draft.after.get, draft.in_use)),
        elsewhere=frozenset(draft.elsewhere),
        deleted=draft.deleted,
        named=frozenset(draft.named),
        claims=draft.claims,
        idle=frozenset(_set_keys(draft.after) - draft.elsewhere if is_idle else ()),
    )


def with_standing_claims(entry: RecordedReassignment, configs: ThrottleConfigs) -> RecordedReassignment:
    """Return the entry without its claims if somebody else has cleared its throttle: any rate was set afterward."""
    lists = [key for key in entry.claims if key.kind == "topic"]
    if entry.action != "execute" or not lists or not all(key in configs for key in lists):
        return entry
    partitions = {target.topic_partition for target in entry.plan}
    for key in lists:
        items = marks.unmarked_items(configs[key])
        if ALL_REPLICAS in items or any(partition_of(key, item) in partitions for item in items):
            return entry
    return entry._replace(claims={})


def new_claims(values: ThrottleConfigs, configs: ThrottleConfigs, earlier: Claims) -> Claims:
    """Return the claims for setting unmarked `values`. If one replaces an `earlier` claim's, that original counts."""
    claims = {}
    for key, value in values.items():
        original = marks.base_value(key, configs)
        if key in earlier and original == earlier[key].value:
            original = earlier[key].original
        claims[key] = ThrottleClaim(original, value)
    return claims


class _Draft:
    """The configs while the rules are applied, one after the other. `Release` describes the attributes."""

    def __init__(self, cluster: ClusterThrottles, entries: Iterable[RecordedReassignment]) -> None:
        self._moving = {move.topic_partition for move in cluster.moves}
        self.after = dict(cluster.configs)
        self.in_use = set[ConfigKey]()
        self.elsewhere = set[ConfigKey]()
        self.deleted = dict[ConfigKey, str]()
        self.named = set[int]()
        self.claims = {
            entry.id: {key: claim for key, claim in entry.claims.items() if key not in cluster.configs}
            for entry in entries
        }

    def unlist_marked(self) -> None:
        for key in self._keys("topic"):
            self._unlist(key, filter(marks.is_marked, parse_list(self.after[key])))

    def unlist_claimed(self, entry: RecordedReassignment) -> None:
        partitions = {target.topic_partition for target in entry.plan}
        moving_topics = {topic for topic, _ in self._moving}
        for key in self._keys("topic", entry.claims):
            claim = entry.claims[key]
            listed = marks.unmarked_items(self.after[key])
            if claim.value is not None and listed == parse_list(claim.value):  # the whole list was replaced
                is_released = key.name not in moving_topics
                if is_released:
                    self.after[key] = claim.original or None
            else:
                added = listed - parse_list(claim.original) - {ALL_REPLICAS}
                is_released = self._unlist(key, (item for item in added if partition_of(key, item) in partitions))
            if not is_released:
                self._keep_claim(entry, key)

    def unlist_foreign(self, plans: Collection[ReassignmentPlan]) -> set[ConfigKey]:
        """Return the rates that these plans may have set."""
        partitions = {target.topic_partition for plan in plans for target in plan.targets}
        relocating = {replica.broker for plan in plans for replica in plan.directories}
        brokers = set[int]()
        for key in self._keys("topic") if plans else ():
            listed = marks.unmarked_items(self.after[key]) - {ALL_REPLICAS}
            items = {item for item in listed if partition_of(key, item) in partitions}
            brokers.update(map(broker_of, items))
            self._unlist(key, items)
        return throttle_configs.rate_keys(brokers) | throttle_configs.rate_keys(relocating, [DIRECTORY_RATE])

    def release_marked_rates(self, use: ThrottlesInUse) -> None:
        for key in self._keys("broker"):
            if not marks.is_marked(self.after[key]):
                continue
            if key in use.of_moves:
                self.in_use.add(key)
            elif marks.is_replaced_elsewhere(key, self.after):
                self.elsewhere.add(key)
            else:
                self.after[key] = marks.base_value(key, self.after)

    def release_claimed_rates(self, entry: RecordedReassignment, use: ThrottlesInUse) -> None:
        for key in self._keys("broker", entry.claims):
            claim = entry.claims[key]
            rate = self.after[key]
            if key in self.elsewhere:  # the rate that the other machine restores may be the claimed one
                self.claims[entry.id][key] = claim
                continue
            is_claimed = claim.value is not None and rate is not None and rate in (claim.value, claim.stale_value)
            # A replica that is catching up gets back the rate that it had before, but never loses its only limit.
            has_other_rate = claim.original is not None or key._replace(kind=DEFAULT) in self.after
            is_last_limit = (key in use.of_refills or key in use.of_stopped) and not has_other_rate
            if key in use.of_moves or (is_claimed and is_last_limit):
                self._keep_claim(entry, key)
            elif is_claimed:
                self.after[key] = claim.original

    def delete_foreign_rates(self, keys: Iterable[ConfigKey], use: ThrottlesInUse) -> None:
        needed = use.keys | use.of_stopped
        for key in keys:
            rate = self.after.get(key)
            if rate is None or marks.is_marked(rate):
                continue
            if key in needed:
                self.in_use.add(key)
            else:
                self.deleted[key] = rate
                self.after[key] = None

    def _keys(self, kind: str, among: Collection[ConfigKey] | None = None) -> list[ConfigKey]:
        """Return the keys of this kind that could be read."""
        return [key for key in (self.after if among is None else among) if key.kind == kind and key in self.after]

    def _unlist(self, key: ConfigKey, items: Iterable[str]) -> bool:
        """Remove these items from a list, except those of moving partitions. Return whether all are gone."""
        items = {*items}
        stale = {item for item in items if partition_of(key, item) not in self._moving}
        if stale:
            self.after[key] = list_text(parse_list(self.after[key]) - stale)
            self.named.update(map(broker_of, stale))
        if stale != items:
            self.in_use.add(key)
        return stale == items

    def _keep_claim(self, entry: RecordedReassignment, key: ConfigKey) -> None:
        self.claims[entry.id][key] = entry.claims[key]
        self.in_use.add(key)


def _remaining_use(cluster: ClusterThrottles) -> ThrottlesInUse:
    refills = refill_copies(cluster.partitions, cluster.moves, cluster.alive)
    waiting = with_stopped_replicas(cluster.partitions, cluster.alive)
    use = throttle_use.throttles_in_use(cluster.configs, cluster.moves, refills, cluster.relocating)
    return use._replace(of_stopped=throttle_use.throttles_of_stopped(cluster.configs, waiting))


def _set_keys(configs: ThrottleConfigs) -> set[ConfigKey]:
    """Return the configs that are set, even if their value is hidden."""
    hidden = {key._replace(kind="broker") for key in configs if key.kind == HIDDEN} - configs.keys()
    return hidden.union(key for key, value in configs.items() if value and key.kind in ("broker", "topic"))
