"""generate: propose new replicas for the partitions of topics."""

import random
from collections.abc import Collection
from typing import NamedTuple

from kcli.brokers.offered import require_replicas
from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import Cluster, Topic
from kcli.client.model.moves import ReassignmentPlan, TargetReplicas
from kcli.command_line.conventions import Hint
from kcli.command_line.suggestions import hint_text, suggest_command
from kcli.commands.reassign_partitions import preflight
from kcli.commands.reassign_partitions.plan_files import read_document, write_plan
from kcli.commands.reassign_partitions.request import GenerateRequest
from kcli.errors import Failure
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.reassignments import queries, render
from kcli.reassignments.planner import kafka_placement
from kcli.reassignments.rules.documents import parse_topics
from kcli.reassignments.rules.partition_status import current_targets, replicas_by_partition
from kcli.reassignments.runs.decisions.observation import Observation
from kcli.reassignments.runs.decisions.preview import PlanLimits, PlanPreview
from kcli.report import Report
from kcli.text.shell_commands import path_argument
from kcli.text.tables import wrapped_text
from kcli.text.units import brokers_text

NOT_JSON = "The input string is not a valid JSON"
TOPICS_EXAMPLE = 'Expected format: {"topics": [{"topic": "orders"}], "version": 1}'
LISTING_ADVICE = Hint("To list all: {} | cat", "reassign execute PLAN --dry-run")
SEEDS = 100_000  # a random seed is short, because the user may type it to get the same plan again


class Selection(NamedTuple):
    """What to move, and where.

    topics      None: all that are not internal
    partitions  empty: all partitions of each topic
    brokers     the value of --broker-list or --replicas; None: all live brokers
    """

    topics: tuple[str, ...] | None
    partitions: frozenset[int]
    brokers: tuple[int, ...] | None
    seed: int


def generate(admin: Admin, request: GenerateRequest, presentation: Presentation) -> Report:
    selection = _parse_selection(request)
    topics = _read_topics(admin, selection)
    cluster = admin.describe_cluster()
    observed = _observe(admin, cluster, topics, selection)
    targets = _propose(request, selection, topics, cluster, observed)
    limits = preflight.with_default_throttle(PlanLimits(), observed) if request.uses_context_throttle else PlanLimits()
    preview = preflight.read_preview(admin, targets, cluster, observed, limits)
    if request.plan_file is not None:
        previous = {partition: observed.replicas(partition) for partition in observed.partitions}
        write_plan(request.plan_file, ReassignmentPlan(targets, cluster.id, previous))

    preflight.show_preview("Proposal", preview, presentation, listing_advice=hint_text(LISTING_ADVICE))
    current = current_targets(targets, replicas_by_partition(topics), observed.log_dirs)
    data = {
        "action": "generate",
        "clusterId": cluster.id,
        "current": render.document(current),
        "proposed": render.document(targets),
    }
    if presentation.is_terminal_view:
        return Report(wrapped_text(_next_steps(request, selection, preview, observed.controller.alive)), data)
    return Report(render.generated(current, targets), data)


def _parse_selection(request: GenerateRequest) -> Selection:
    path = request.topics_to_move_json_file
    document = None if path is None else read_document(path, "topics-to-move", NOT_JSON)
    broker_list = request.broker_list if request.replicas is None else request.replicas
    brokers = None if broker_list is None else kafka_placement.parse_broker_list(broker_list)
    topics = tuple(name for names in request.topic for name in names.split(",")) or None
    if document is not None and not (topics := parse_topics(document)):
        print_message(f"{path} lists no topics. {TOPICS_EXAMPLE}")
    seed = random.randrange(SEEDS) if request.seed is None else request.seed
    return Selection(topics, kafka_placement.parse_partitions(request.partition), brokers, seed)


def _read_topics(admin: Admin, selection: Selection) -> list[Topic]:
    if selection.topics is None:
        topics = tuple(topic for topic in admin.describe_topics() if not topic.internal)
    else:
        topics = queries.describe_topics(admin, selection.topics)
    require_replicas(topics, "kcli cannot plan a reassignment")
    return [kafka_placement.with_partitions(topic, selection.partitions) for topic in topics]


def _observe(admin: Admin, cluster: Cluster, topics: Collection[Topic], selection: Selection) -> Observation:
    # Unlike the other actions, this one works on clusters that do not list their reassignments.
    moves = if_available(admin, admin.list_partition_reassignments, is_preview=False)
    candidates = {*(selection.brokers or (broker.id for broker in cluster.brokers))}
    brokers = candidates.union(*replicas_by_partition(topics).values())
    return preflight.observe(admin, cluster, topics, () if isinstance(moves, Unknown) else moves, brokers)


def _propose(
    request: GenerateRequest, selection: Selection, topics: Collection[Topic], cluster: Cluster, observed: Observation
) -> tuple[TargetReplicas, ...]:
    alive = observed.controller.alive
    if request.replicas is not None:
        return kafka_placement.assign(topics, selection.brokers or (), alive)
    selected = {*(selection.brokers or alive)}
    # Kafka's tool proposes cordoned brokers, although the controller rejects them.
    cordoned = selected.intersection(observed.controller.cordoned if request.respects_cordons else ())
    for broker in sorted(selected.difference(alive) | cordoned):
        reason = "cordoned" if broker in cordoned else "not in the cluster, or not alive"
        print_message(f"Broker {broker} is not used: it is {reason}.")
    brokers = kafka_placement.usable_brokers(
        cluster.brokers, selected - cordoned, rack_aware=not request.disable_rack_aware
    )
    factors = {tp: len(observed.replicas(tp)) for tp in observed.partitions} if request.keeps_replica_counts else None
    try:
        return tuple(sorted(kafka_placement.propose(topics, brokers, random.Random(selection.seed).randrange, factors)))
    except Failure as failure:  # Kafka's message speaks of the selected brokers as if there were no others
        if others := {*alive}.difference(selected, observed.controller.cordoned):
            failure.advice = f"Only the brokers that you list are used. The cluster also has {brokers_text(others)}."
        raise


def _next_steps(
    request: GenerateRequest, selection: Selection, preview: PlanPreview, alive: Collection[int]
) -> list[str]:
    if request.plan_file is None:
        seed = f"--seed {selection.seed} " if request.seed is None and request.replicas is None else ""
        return [f"To save this plan, add: {seed}--plan-file plan.json"] if preview.moves else []
    saved = f"Saved the plan to {request.plan_file}."
    if not preview.moves:
        return [saved]
    # Like Kafka's tool, `execute` rejects a plan with a dead broker.
    action = "execute" if all(broker in alive for move in preview.moves for broker in move.after) else "apply"
    return [saved, f"Start it with: {suggest_command('reassign', action, path_argument(request.plan_file))}"]
