"""kcli reassign drain: move all replicas off brokers or log directories."""

from collections.abc import Iterator

import click

from kcli.client.admin import Admin
from kcli.client.model import Reassignment
from kcli.client.model.moves import ALL_LOG_DIRS, Cordons
from kcli.command_line import options
from kcli.commands.reassign_partitions import disks
from kcli.commands.reassign_partitions.end_maintenance import end_drains
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, planner_options, show_and_execute
from kcli.errors import UsageError
from kcli.reassignments import journal
from kcli.reassignments.model import Moves, ReplicaLayout
from kcli.reassignments.planner import obstacles, replica_placement
from kcli.reassignments.planner.comparison import Comparison
from kcli.report import Report

DRAIN_ADVICE = "Specify a broker as 2, or one of its log directories as 2:/disk1."
EXAMPLES = """
    kcli reassign drain 3
    kcli reassign drain 3 4 --plan-file plan.json
    kcli reassign drain 2 --to 5
    kcli reassign drain 2:/disk1
    kcli reassign drain 3 --execute --throttle 50MB
    kcli reassign drain 3 --end --execute
"""


def _parse_places(context: click.Context, parameter: click.Parameter, words: tuple[str, ...]) -> Cordons:
    """Parse BROKER[:DIRECTORY] arguments into the directories to drain, by broker.

    ALL_LOG_DIRS stands for a whole broker.
    """
    places: dict[int, tuple[str, ...]] = {}
    for word in words:
        number, colon, path = word.partition(":")
        try:
            broker = options.INT(number)
        except ValueError as error:
            raise UsageError(f"'{word}' is neither a broker nor a directory", DRAIN_ADVICE) from error
        if colon and path in ("", ALL_LOG_DIRS):
            raise UsageError(f"'{word}' does not specify a directory", DRAIN_ADVICE)
        paths = (*places.get(broker, ()), (path.rstrip("/") or path) if colon else ALL_LOG_DIRS)
        places[broker] = tuple(dict.fromkeys(paths))
    return places


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("places", metavar="BROKER[:DIRECTORY]...", callback=_parse_places, nargs=-1, required=True)
@click.option("--to", "successor", metavar="BROKER", type=options.INT, help="The replacement broker.")
@click.option("--end", is_flag=True, help="End the drain: remove the cordon, and let plans use the broker again.")
@planner_options
def drain(admin: Admin | None, places: Cordons, successor: int | None, end: bool, plan_options: PlanOptions) -> Report:
    """Move all replicas off brokers or log directories, to decommission or replace them.

    With BROKER:DIRECTORY, replicas move to the broker's other log directories. On Kafka 4.3 or later, the broker or
    directory is cordoned first so that it receives no new partitions, except a directory of a broker with dynamic
    configs. On any version, later plans of this machine give a drained broker no replicas until --end or 'rollback'.
    The exit code is 1 unless it is empty in the end. For a directory, --end checks that again.
    """
    if end:
        if successor is not None:
            raise UsageError("--end cannot be used with --to")
        return end_drains(admin, places, plan_options)
    if any(paths != (ALL_LOG_DIRS,) for paths in places.values()):
        if successor is not None or any(ALL_LOG_DIRS in paths for paths in places.values()):
            raise UsageError("Log directories cannot be drained together with whole brokers or with --to")
        return disks.drain_disks(admin, places, plan_options)
    brokers = [*places]
    title = f"Drain broker{'s' if len(brokers) > 1 else ''} {', '.join(map(str, brokers))}"
    if successor is not None:
        title += f" to broker {successor}"

    def make_moves(layout: ReplicaLayout) -> Moves:
        # A broker that is down and empty is not in the layout. Unlike a mistyped id, it is drained already.
        absent = places.keys() - layout.brokers.keys() - layout.dead_brokers
        emptied = absent & _known_brokers(admin) if admin and absent else set()
        return replica_placement.drain(layout, places.keys() - emptied, successor)

    def serves_goal(layout: ReplicaLayout, move: Reassignment) -> bool:
        return places.keys().isdisjoint(move.target) and not places.keys().isdisjoint(move.removing)

    def explain(comparison: Comparison) -> Iterator[str]:
        if successor is not None:
            yield from obstacles.held_by_successor(comparison.before.layout, brokers, successor)
        yield from obstacles.unhealthy_destinations(comparison, [*brokers, successor])

    planner = Planner(
        "drain",
        title,
        make_moves,
        skip_leaderless=True,
        explain=explain,
        cordons=places,
        serves_goal=serves_goal,
        arguments=() if successor is None else ("--to", str(successor)),
    )
    return show_and_execute(admin, planner, plan_options)


def _known_brokers(admin: Admin) -> set[int]:
    cluster = admin.describe_cluster(fenced=True)
    drained = {broker for entry in journal.recent_entries(cluster.id) for broker in entry.cordons}
    return drained | {broker.id for broker in cluster.brokers}
