"""Check whether some nodes of a cluster can be stopped safely, and wait until they can.

`kcli brokers can-stop` and the rolling restarts of `kcli cluster` and `kcli hosts` share this.
"""

import math
from collections.abc import Callable, Collection, Sequence, Set
from typing import NamedTuple

from kcli.access import hidden
from kcli.brokers import outage_text
from kcli.brokers.offered import is_not_offered, require_replicas
from kcli.brokers.plan.outages import UNRELIABLE_VOTER_MS, Outage, predict_outage, rules_from_configs, silent_voters
from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.client.model.results import require
from kcli.command_line import options
from kcli.command_line.suggestions import address_options
from kcli.doctor import plan
from kcli.doctor.model import Snapshot
from kcli.doctor.queries import NO_CONTROLLER_ERRORS
from kcli.doctor.snapshot import TIMEOUTS, take_snapshot
from kcli.errors import BrokerError, Failure, Unreachable, few_of
from kcli.polling import Polling
from kcli.printing import print_message
from kcli.text import shell_commands, spelling
from kcli.waits import Wait

POLL_S = 1.0
QUORUM_POLL_S = 0.1


class Forecast(NamedTuple):
    """The predicted effects of stopping nodes, and the cluster snapshot that the prediction is based on."""

    outage: Outage
    snapshot: Snapshot


def wait_for_stop(
    connection: Connection,
    ids: Collection[int],
    racks: Sequence[str],
    *,
    should_wait: Callable[[Forecast], bool],
    timeout_s: float | None,
) -> Forecast:
    """Repeatedly predict the effects of stopping the nodes and racks, until the stop is harmless or time runs out.

    should_wait  whether to wait for a forecast's harmful effects to clear; the user is shown the reason
    Raises Failure if part of the cluster's state is unknown, since then no verdict is reliable.
    """
    polling = Polling(math.inf if timeout_s is None else timeout_s, POLL_S)
    printed_summary = None
    while True:
        snapshot = take_snapshot(
            options.admin_factory(), connection, (plan.BROKERS, plan.TOPICS, plan.QUORUM), is_view=False
        )
        snapshot, dead_voters = _watch_quorum(connection, snapshot, ids)
        forecast = Forecast(_predict(snapshot, ids, racks, dead_voters), snapshot)
        if forecast.outage.is_harmless:
            _require_visible_topics(connection, forecast)
        if forecast.outage.is_harmless or not should_wait(forecast) or polling.has_timed_out():
            return forecast
        if (summary := outage_text.summary(forecast.outage)) != printed_summary:
            print_message(f"Waiting, because {summary}.")
            printed_summary = summary
        polling.pause()


def wait_for_restart(connection: Connection, stopped: Set[int], running: Set[int], timeout_s: int) -> None:
    """Wait until the nodes in `stopped` can be restarted with the least possible effect on clients.

    Waits only for what the `running` nodes can improve, such as rejoining the ISR. Unavoidable effects, as on a
    partition with one replica, only cause a warning. Raises Failure on timeout.
    """

    def can_improve(forecast: Forecast) -> bool:
        # A partition that has no leader now may be waiting for a node that is lost.
        leaderless = {tp for tp, partition in forecast.snapshot.partitions if partition.leader is None}
        partitions = tuple(
            partition
            for partition in forecast.outage.partitions
            if (partition.topic, partition.partition) not in leaderless
        )
        return forecast.outage._replace(partitions=partitions).awaits_any_of(running)

    names = outage_text.node_names(stopped)
    try:
        forecast = wait_for_stop(connection, stopped, (), should_wait=can_improve, timeout_s=timeout_s)
    except Failure as failure:
        print_message(f"Warning: without {names}, the effects on clients are unknown: {failure.message.rstrip('.')}.")
        return
    effects = outage_text.summary(forecast.outage)
    if can_improve(forecast):
        details = ("brokers", "can-stop", *map(str, sorted(stopped)), *address_options(connection))
        raise Failure(
            f"After {timeout_s} s, it is still not safe to stop {names}: {effects}.",
            f"No further nodes will be restarted. Raise --timeout, or see the details: {shell_commands.line(details)}",
        )
    if effects:
        print_message(f"Warning: without {names}, {effects}.")


def _require_visible_topics(connection: Connection, forecast: Forecast) -> None:
    """Raise Failure if the brokers to be stopped host replicas of topics that are hidden from this user."""
    snapshot = forecast.snapshot
    visible_topics = [description.topic.name for description in snapshot.topics or ()]
    with _open_admin(connection, snapshot) as admin:
        try:
            brokers = sorted(snapshot.reachable.intersection(forecast.outage.nodes))
            directories = [
                directory for result in admin.describe_log_dirs(brokers).values() for directory in require(result)
            ]
        except Failure as failure:
            if is_not_offered(admin, failure):
                return
            raise
        if hidden.has_hidden_topics(admin, directories, visible_topics):
            raise Failure(f"{hidden.HIDDEN_TOPICS}, so the answer is unknown.")


def _open_admin(connection: Connection, snapshot: Snapshot) -> Admin:
    configs = {**TIMEOUTS, **connection.configs}
    return options.admin_factory()(connection._replace(bootstrap=snapshot.reachable_addresses, configs=configs))


def _watch_quorum(connection: Connection, snapshot: Snapshot, stopped: Collection[int]) -> tuple[Snapshot, set[int]]:
    """Poll the KRaft quorum until all dedicated controllers have fetched from its leader, or time is up.

    Return the updated snapshot, and the ids of the controllers that did not fetch. A controller that is also a broker
    was already contacted for the snapshot, so its fetches are not awaited.
    """
    if snapshot.quorum is None:
        return snapshot, set()
    quorums = [snapshot.quorum]
    unwatched = {*stopped, *(broker.id for broker in snapshot.brokers)}
    if not silent_voters(quorums) - unwatched:
        return snapshot, set()
    polling = Polling(UNRELIABLE_VOTER_MS / 1000, QUORUM_POLL_S)
    with _open_admin(connection, snapshot) as admin, Wait("all voters to fetch from the quorum's leader"):
        while (silent := silent_voters(quorums) - unwatched) and polling.pause():
            try:
                quorums.append(admin.describe_quorum())
            except BrokerError as error:
                if error.code not in NO_CONTROLLER_ERRORS:
                    raise
                return snapshot._replace(quorum=None, has_no_controller=True), set()
    return snapshot._replace(quorum=quorums[-1]), silent


def _predict(snapshot: Snapshot, ids: Collection[int], racks: Sequence[str], dead_voters: Set[int]) -> Outage:
    if snapshot.cluster is None:
        problem = next(filter(None, snapshot.addresses.values()))
        raise Unreachable(problem.message, problem.advice)
    if not snapshot.reachable:
        raise Unreachable("No broker responds at its advertised address.", "To see why:", command=("doctor",))
    # Without an active controller, stopping is unsafe whatever else is unknown.
    if snapshot.unknown and not snapshot.has_no_controller:
        part, reasons = next(iter(snapshot.unknown.items()))
        raise Failure(f"The {part} could not be read, so the answer is unknown: {reasons[0]}")
    topics = [description.topic for description in snapshot.topics or ()]
    require_replicas(topics, "the answer is unknown")
    rules = {topic.name: rules_from_configs(snapshot.topic_configs.get(topic.name, {})) for topic in topics}
    # Brokers before Kafka 4.0 do not list those that are down.
    brokers = {broker.id for broker in snapshot.brokers}.union(
        *(partition.replicas for _, partition in snapshot.partitions)
    )
    stopped = _named_nodes(snapshot, brokers, ids) | _brokers_in_racks(snapshot, racks)
    outage = predict_outage(stopped, (brokers - snapshot.reachable) | dead_voters, topics, rules, snapshot.quorum)
    return outage._replace(has_controller=False) if snapshot.has_no_controller else outage


def _named_nodes(snapshot: Snapshot, brokers: set[int], ids: Collection[int]) -> set[int]:
    controllers = (*snapshot.quorum.voters, *snapshot.quorum.observers) if snapshot.quorum else ()
    nodes = brokers | {node.id for node in controllers}
    if (unknown := {*ids} - nodes) and not snapshot.has_no_controller:
        raise Failure(f"The cluster has no node {min(unknown)}.", f"Nodes: {few_of(sorted(nodes), most=20)}.")
    return {*ids}


def _brokers_in_racks(snapshot: Snapshot, racks: Sequence[str]) -> set[int]:
    existing = sorted({broker.rack for broker in snapshot.brokers if broker.rack})
    for rack in racks:
        if rack not in existing:
            listing = f"Racks: {few_of(existing, most=20)}." if existing else "No broker has a rack (broker.rack)."
            raise Failure(f"No broker is in rack '{rack}'.", spelling.did_you_mean(rack, existing) or listing)
    return {broker.id for broker in snapshot.brokers if broker.rack in racks}
