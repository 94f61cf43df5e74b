"""kcli reassign demote: take leadership away from brokers before their maintenance."""

from collections.abc import Set

import click

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.command_line import options
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, planner_options, show_and_execute
from kcli.errors import few_of
from kcli.reassignments.plan import demotion
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

EXAMPLES = """
    kcli reassign demote 2
    kcli reassign demote 2 --execute
    kcli reassign rollback
"""


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("brokers", metavar="BROKER...", type=options.INT, nargs=-1, required=True)
@planner_options
def demote(admin: Admin | None, brokers: tuple[int, ...], plan_options: PlanOptions) -> Report:
    """Move leadership away from brokers without copying data. 'rollback' restores it.

    The brokers become the last replica of each of their partitions, so they do not regain leadership after a restart or
    from a later plan. Partitions that are being reassigned are skipped.
    """
    demoted = frozenset(brokers)
    planner = Planner(
        action="demote",
        title=f"Demote broker{'s' if len(demoted) > 1 else ''} {', '.join(map(str, sorted(demoted)))}",
        make_moves=lambda layout: demotion.demote(layout, demoted),
        explain=lambda comparison: demotion.remaining_leaderships(
            comparison.before.layout, comparison.after.layout, demoted
        ),
        demoted=tuple(sorted(demoted)),
    )
    report = show_and_execute(admin, planner, plan_options)
    is_confirmed = plan_options.yes or (isinstance(report.data, dict) and report.data["applied"] is not None)
    if admin is None or not is_confirmed or report.failed or not plan_options.apply_options.elect:
        return report
    if names := _elect_other_leaders(admin, demoted):
        return report._replace(failures=(*report.failures, f"Still led by a demoted broker: {few_of(names)}."))
    return report


def _elect_other_leaders(admin: Admin, demoted: Set[int]) -> list[str]:
    """Return the names of the partitions that keep a demoted leader.

    A plan elects only the preferred leaders that it changes. A broker may also lead in place of another one.
    """
    preferred = {
        TopicPartition(topic.name, partition.id): partition.replicas[0]
        for topic in admin.describe_topics()
        for partition in topic.partitions
        if partition.leader in demoted
    }
    electable = [key for key, broker in preferred.items() if broker not in demoted]
    refusals = admin.elect_leaders("PREFERRED", electable) if electable else {}
    elected = {key for key, refusal in refusals.items() if not refusal or refusal.code == ErrorCode.ELECTION_NOT_NEEDED}
    return [str(key) for key in sorted(preferred.keys() - elected)]
