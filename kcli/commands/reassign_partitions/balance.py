"""kcli reassign balance: even out the load of brokers, or of their log directories."""

from collections.abc import Iterator
from typing import NamedTuple

import click

from kcli.client.admin import Admin
from kcli.client.model import Reassignment, TopicPartition
from kcli.command_line import options
from kcli.command_line.option_types import SIZE_TEXT, ListOf
from kcli.command_line.progress import ProgressLine
from kcli.commands.reassign_partitions import disks
from kcli.commands.reassign_partitions.plan_input import wait_for_other_moves
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, planner_options, show_and_execute
from kcli.errors import UsageError
from kcli.reassignments.model import TOLERANCE, Moves, ReplicaLayout
from kcli.reassignments.planner import balancing, equal_counts, obstacles, replica_placement
from kcli.reassignments.planner.balance_scope import BalanceScope
from kcli.reassignments.planner.comparison import Comparison
from kcli.reassignments.runs.options import number_callback
from kcli.report import Report
from kcli.text.quantities import parse_rate, parse_share

MIN_TOLERANCE = 0.01
EXAMPLES = """
    kcli reassign balance
    kcli reassign balance --leaders-only --execute
    kcli reassign balance --to 54,55
    kcli reassign balance --disks
    kcli reassign balance --tolerance 10% --max-disk 80%
    kcli reassign balance --exclude-brokers 7,8 --exclude-topic 'tmp-.*'
    kcli reassign balance --rules placement.json
    kcli reassign balance --max-bytes 200GB --execute
    kcli reassign balance --topic 'orders.*' --plan-file plan.json
    kcli reassign balance --snapshot cluster.json --add-brokers 3
"""


class BalanceRequest(NamedTuple):
    """The options that only `balance` has."""

    leaders_only: bool
    disks: bool
    by: str
    scope: BalanceScope

    def check(self) -> None:
        for option, value in (("--max-bytes", self.scope.max_bytes), ("--tolerance", self.scope.tolerance)):
            if self.by == "replicas" and value is not None:
                raise UsageError(f"{option} cannot be used with --by replicas")
        if self.scope.to and (self.disks or self.leaders_only or self.by == "replicas"):
            raise UsageError("--to cannot be used with --disks, --leaders-only or --by replicas")
        if self.disks and (self.leaders_only or self.by == "replicas"):
            raise UsageError("--disks cannot be used with --leaders-only or --by replicas")

    def make_moves(self, layout: ReplicaLayout) -> Moves:
        topics = self.scope.topics(layout)
        if self.by == "replicas":
            partitions = {
                partition: replicas for partition, replicas in layout.partitions.items() if partition.topic in topics
            }
            balance_counts = equal_counts.balance_leaders if self.leaders_only else equal_counts.balance
            return balance_counts(layout._replace(partitions=partitions))
        with ProgressLine() as progress:

            def report(text: str) -> None:
                if progress.is_due():
                    progress.show(f"Planning: {text}")

            return balancing.balance(
                layout, topics=topics, max_bytes=self.scope.max_bytes, leaders_only=self.leaders_only, report=report
            )

    def serves_goal(self, layout: ReplicaLayout, move: Reassignment) -> bool:
        is_balancing = (
            len(move.adding) == len(move.removing) and {*move.adding, *move.removing} <= layout.eligible_brokers
        )
        is_allowed = not self.scope.to or self.scope.to.issuperset(move.adding)
        return is_balancing and is_allowed and not self.leaders_only and move.topic in self.scope.topics(layout)

    def must_lead(self, layout: ReplicaLayout) -> Iterator[TopicPartition]:
        """Yield the partitions that need a preferred leader election.

        Reordering a replica list does not by itself change the leader.
        """
        topics = self.scope.topics(layout)
        leaders = layout.brokers.keys() - layout.policy.demoted - layout.unhealthy.keys()
        for partition, replicas in layout.partitions.items():
            is_included = partition.topic in topics and layout.policy.excluded.isdisjoint(replicas)
            if is_included and not leaders.isdisjoint(replicas[:1]):
                yield partition

    def limit(self) -> str:
        """Return why a named topic may stay uneven."""
        given_options = {
            "--by replicas": self.by == "replicas",
            "--leaders-only": self.leaders_only,
            "--max-bytes": self.scope.max_bytes is not None,
            "--to": bool(self.scope.to),
        }
        if limiting := [option for option, is_given in given_options.items() if is_given]:
            return f"a plan without {' and '.join(limiting)} may do better."
        return "some partitions cannot be moved, or fit on no other disk within --max-disk."

    def explain(self, comparison: Comparison) -> Iterator[str]:
        yield from replica_placement.unused_expressions(comparison.before.layout, self.scope.exclude_topic)
        yield from obstacles.left_out_brokers(comparison.before.layout)
        yield from obstacles.fixed_partitions(comparison.before.layout)
        if self.by == "replicas":
            return
        yield from obstacles.unknown_weights(comparison.after.layout)
        restriction = " and ".join(
            [*self.scope.restrictions(comparison.before.layout), *(["--leaders-only"] if self.leaders_only else [])]
        )
        if not restriction:
            yield from obstacles.expansion_costs(comparison)
        yield from obstacles.missed_goals(comparison, restriction or None, leaders_only=self.leaders_only)


def _parse_brokers(context: click.Context, parameter: click.Parameter, texts: tuple[str, ...]) -> frozenset[int]:
    try:
        return frozenset(options.INT(word) for text in texts for word in text.replace(",", " ").split())
    except ValueError as error:
        raise UsageError(
            f"{parameter.opts[0]} {' '.join(texts)} is not a list of broker ids", "Example: 7,8."
        ) from error


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.option("--leaders-only", is_flag=True, help="Balance only leaders, which copies no data.")
@click.option("--disks", is_flag=True, help="Balance only the log directories within each broker (JBOD).")
@click.option(
    "--max-bytes",
    type=SIZE_TEXT,
    metavar="BYTES",
    callback=number_callback(parse_rate, minimum=0, expected="a number of bytes", examples="500MB, 200GB or 2TiB"),
    help="The maximum amount of data to copy, such as 200GB or 2TiB.",
)
@click.option(
    "--topic",
    metavar="REGEX",
    shell_complete=options.topic_names,
    help="Spread the topics that match this regular expression evenly, and move no others.",
)
@click.option(
    "--exclude-topic",
    metavar="REGEX",
    multiple=True,
    shell_complete=options.topic_names,
    help="Do not move the topics that match; repeatable.",
)
@click.option(
    "--exclude-brokers",
    type=ListOf("ID"),
    multiple=True,
    callback=_parse_brokers,
    help="Do not move replicas or leaders to or from these brokers.",
)
@click.option(
    "--to",
    type=ListOf("ID"),
    multiple=True,
    callback=_parse_brokers,
    help="Copy only to these brokers, such as new ones.",
)
@click.option(
    "--tolerance",
    metavar="PERCENT",
    callback=number_callback(
        parse_share, minimum=MIN_TOLERANCE, expected=f"a percentage of at least {MIN_TOLERANCE:.0%}", examples="10%"
    ),
    help=f"How far a broker's load may exceed its fair share. Default: {TOLERANCE:.0%}.",
)
@click.option(
    "--by",
    type=click.Choice(["load", "replicas"]),
    default="load",
    help="Balance by load, or only by replica and leader counts. Default: load.",
)
@planner_options
@options.gathered(scope=BalanceScope, request=BalanceRequest)
def balance(admin: Admin | None, request: BalanceRequest, plan_options: PlanOptions) -> Report:
    """Rebalance disk usage, traffic, leaders and topics across brokers, copying as little data as possible.

    Also repairs partitions that violate rack awareness or a placement rule. The most useful reassignments come first.
    No data is copied for gains that are within measurement noise, or to or from a broker that is not healthy.
    Before it saves or applies a plan, it waits for the reassignments of others.
    """
    request.check()
    if admin and (plan_options.is_carried_out or plan_options.plan_file):
        wait_for_other_moves(admin)
    if request.disks:
        return disks.balance_disks(admin, request.scope, plan_options)
    planner = Planner(
        action="balance",
        title="Balance leaders" if request.leaders_only else "Balance",
        make_moves=request.make_moves,
        explain=request.explain,
        restrict=request.scope.restrict,
        named_topics=request.scope.named_topics,
        limit=request.limit(),
        must_lead=request.must_lead,
        needs_leaders=request.leaders_only,
        serves_goal=request.serves_goal,
        has_exact_goal=False,
    )
    return show_and_execute(admin, planner, plan_options)
