"""kcli reassign-partitions: move partitions to other brokers or directories (bin/kafka-reassign-partitions.sh).

In addition to Kafka's tool: --generate needs no files; --verify can wait, and report the status by its exit code; each
--execute is recorded in a journal, so that `rollback` can undo it; a plan may contain the id of its cluster.
"""

from typing import NamedTuple

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.reassign_partitions import verify
from kcli.commands.reassign_partitions.cancel import cancel, planned_cancellation
from kcli.commands.reassign_partitions.execute import ExecuteOptions, execute
from kcli.commands.reassign_partitions.generate import generate
from kcli.commands.reassign_partitions.plan_files import read_plan
from kcli.commands.reassign_partitions.subcommands import SUBCOMMANDS
from kcli.errors import Failure, UsageError
from kcli.reassignments.runs.apply_options import parse_rate_option
from kcli.reassignments.runs.output import with_kafka_errors
from kcli.report import Report

EXAMPLES = """
    kcli reassign generate first --brokers 0,1,2 --plan-file plan.json
    kcli reassign execute plan.json --throttle 50MB
    kcli reassign verify plan.json --wait
    kcli reassign cancel plan.json
    kcli reassign list --watch
    kcli reassign balance
    kcli reassign rollback
"""
ACTIONS = {
    "generate": "Propose a reassignment plan without executing it.",
    "execute": "Start the reassignments in a plan.",
    "verify": "Show the status of a plan, and clear the throttles once it is complete.",
    "cancel": "Cancel a plan's reassignments that are still in progress.",
    "list": "List the reassignments in progress.",
}
# The actions that require a plan, with the advice for a line that has none.
MISSING_PLAN = {
    "execute": "Add the plan file. To make one: kcli reassign generate TOPIC --plan-file PLAN",
    "verify": "Add the plan file. For all reassignments in progress: kcli reassign list",
    "cancel": "Add the plan file. To cancel all reassignments: kcli reassign stop",
}
WAITING_ADVICE = "Wait with kcli reassign verify PLAN --wait, or do both with kcli reassign apply PLAN."
BROKERS = "bootstrap-server"
CONTROLLERS = "bootstrap-controller"
CHANGE = {"dry-run", "yes"}
# An option that no action lists, such as --context, applies to all of them.
OPTIONS_BY_ACTION = {
    "generate": {
        "topic", "topics-to-move-json-file", "broker-list", "disable-rack-aware", "seed", "plan-file",
    },
    "execute": {
        "reassignment-json-file", "additional", "throttle", "replica-alter-log-dirs-throttle", "timeout",
        "disallow-replication-factor-change", "force", *CHANGE,
    },
    "verify": {"reassignment-json-file", "preserve-throttles", "strict", "wait", "watch", "timeout", *CHANGE},
    "cancel": {CONTROLLERS, "reassignment-json-file", "preserve-throttles", "timeout", *CHANGE},
    "list": {CONTROLLERS, "watch"},
}  # fmt: skip
TIMEOUT_MS = 10_000


class ReassignRequest(NamedTuple):
    """The options in Kafka's syntax.

    Rates and the timeout are strings, since Kafka's tool parses them after connecting.
    """

    reassignment_json_file: str
    topic: tuple[str, ...]
    topics_to_move_json_file: str | None
    broker_list: str | None
    disable_rack_aware: bool
    seed: int | None
    plan_file: str | None
    additional: bool
    throttle: str
    replica_alter_log_dirs_throttle: str
    preserve_throttles: bool
    disallow_replication_factor_change: bool
    force: bool
    strict: bool
    wait: bool
    watch: bool
    timeout: str | None
    dry_run: bool


def check_options(given: GivenOptions) -> None:
    """Validate the combination of options in the same order as Kafka's tool.

    Unlike there, --generate needs no files.
    """
    if given.has(BROKERS) and given.has(CONTROLLERS):
        raise UsageError("Please don't specify both --bootstrap-server and --bootstrap-controller")
    (action,) = filter(given.has, ACTIONS)
    if action in MISSING_PLAN:
        given.need("reassignment-json-file", advice=MISSING_PLAN[action])
    for name in given.names():
        if name not in OPTIONS_BY_ACTION[action] and any(name in names for names in OPTIONS_BY_ACTION.values()):
            advice = WAITING_ADVICE if action == "execute" and name in ("wait", "watch") else None
            raise UsageError(f'Option "[{name}]" can\'t be used with action "[{action}]"', advice)
    given.forbid("topic", "topics-to-move-json-file")
    if action == "verify" and given.has("timeout") and not (given.has("wait") or given.has("watch")):
        raise UsageError(
            'Option "[timeout]" can\'t be used with action "[verify]"', "--timeout requires --verify --wait."
        )


@click.command(
    cls=options.ToolWithSubcommands,
    actions=ACTIONS,
    options_by_action=OPTIONS_BY_ACTION,
    joint=", ",
    check=check_options,
    subcommands=SUBCOMMANDS,
    examples=EXAMPLES,
    purpose="This tool helps to move topic partitions between replicas.",
)
@click.option(
    "--reassignment-json-file", metavar="FILE", help="The plan, from 'generate' or written by hand; -: standard input."
)
@click.option(
    "--topic",
    multiple=True,
    metavar="TOPIC,...",
    shell_complete=options.topic_names,
    help="With --generate: the topics to move. Default: all non-internal topics.",
)
@click.option(
    "--topics-to-move-json-file",
    metavar="FILE",
    help='With --generate: the topics to move, as {"version": 1, "topics": [{"topic": "orders"}]}',
)
@click.option("--broker-list", metavar="0,1,2", help="The target brokers for --generate. Default: all live brokers.")
@click.option("--disable-rack-aware", is_flag=True, help="With --generate: ignore racks.")
@click.option(
    "--seed", type=options.LONG, metavar="N", help="With --generate: the random seed, for a reproducible plan."
)
@click.option("--plan-file", metavar="FILE", help="With --generate: also save the proposal, with the cluster id.")
@click.option(
    "--additional",
    is_flag=True,
    help="Execute even if reassignments are in progress. Can be used to change the throttle.",
)
@click.option(
    "--throttle", default="-1", metavar="BYTES/S", help="Replication throttle, such as 5000000, 50MB or 1GiB/s."
)
@click.option(
    "--replica-alter-log-dirs-throttle",
    default="-1",
    metavar="BYTES/S",
    help="Throttle for moves between the log directories of a broker.",
)
@click.option("--preserve-throttles", is_flag=True, help="With --verify or --cancel: do not clear the throttles.")
@click.option(
    "--disallow-replication-factor-change",
    is_flag=True,
    help="Reject reassignments that change the replication factor.",
)
@click.option("--force", is_flag=True, help="Proceed even if the plan is outdated or for another cluster.")
@click.option("--strict", is_flag=True, help="With --verify: exit with 0 if complete, 1 if failed, 2 if in progress.")
@click.option("--wait", is_flag=True, help="With --verify: wait until no reassignment in the plan is in progress.")
@click.option("--watch", is_flag=True, help="With --list or --verify: show the progress until the reassignments end.")
@click.option(
    "--timeout",
    metavar="MS",
    help=(
        f"How long to wait for log directory moves to start (default: {TIMEOUT_MS}), or for --wait (default: no limit)."
    ),
)
@options.dry_run
@options.connection(controllers=True)
@options.output
@with_kafka_errors
@options.gathered(request=ReassignRequest)
def command(admin: Admin, action: str, controllers: bool, request: ReassignRequest) -> Report:
    """Reassign partition replicas: generate a plan, execute it, and verify it.

    execute starts a whole plan and exits; apply runs it in batches, and waits.

    cancel ends the reassignments of one plan; stop ends all, whoever started them.
    """
    if action == "generate":
        return generate(
            admin,
            topic_names=[name for names in request.topic for name in names.split(",")],
            topics_file=request.topics_to_move_json_file,
            broker_list=request.broker_list,
            plan_file=request.plan_file,
            seed=request.seed,
            rack_aware=not request.disable_rack_aware,
        )
    if action == "list":
        return verify.list_reassignments(admin, controllers=controllers, watch=request.watch)
    plan = read_plan(request.reassignment_json_file)
    timeout_ms = _parse_timeout(request.timeout)
    if action == "verify":
        verify_options = verify.VerifyOptions(
            preserve_throttles=request.preserve_throttles,
            strict=request.strict,
            wait=request.wait or request.watch,
            timeout_ms=timeout_ms,
            dry_run=request.dry_run,
        )
        return verify.verify(admin, plan, verify_options)
    start_timeout_ms = TIMEOUT_MS if timeout_ms is None else timeout_ms
    if action == "cancel" and request.dry_run:
        return planned_cancellation(admin, plan, preserve_throttles=request.preserve_throttles)
    if action == "cancel":
        return cancel(
            admin, plan, start_timeout_ms, preserve_throttles=request.preserve_throttles, controllers=controllers
        )
    execute_options = ExecuteOptions(
        throttle=parse_rate_option("throttle", request.throttle),
        log_dir_throttle=parse_rate_option("replica-alter-log-dirs-throttle", request.replica_alter_log_dirs_throttle),
        timeout_ms=start_timeout_ms,
        additional=request.additional,
        allow_factor_change=not request.disallow_replication_factor_change,
        force=request.force,
        dry_run=request.dry_run,
    )
    return execute(admin, plan, execute_options)


def _parse_timeout(text: str | None) -> int | None:
    """Parse --timeout. Like Kafka's tool, it raises Failure only after the connection has been opened."""
    try:
        return None if text is None else options.LONG(text)
    except ValueError as error:
        raise Failure(f"Cannot parse argument '{text}' of option timeout", "Specify an integer.") from error
