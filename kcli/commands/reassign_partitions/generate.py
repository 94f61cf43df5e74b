"""--generate: propose new replicas for the partitions of topics."""

import random
from collections.abc import Sequence

from kcli.brokers.offered import require_replicas
from kcli.client.admin import Admin
from kcli.client.model.moves import ReassignmentPlan
from kcli.commands.reassign_partitions.plan import assignment
from kcli.commands.reassign_partitions.plan_files import read_document, write_plan
from kcli.printing import print_message
from kcli.reassignments import queries, render
from kcli.reassignments.plans.documents import is_valid_topics_document, parse_topics
from kcli.reassignments.plans.partition_status import current_targets, replicas_by_partition
from kcli.report import Report

NOT_JSON = "The input string is not a valid JSON"
TOPICS_EXAMPLE = 'Expected format: {"topics": [{"topic": "orders"}], "version": 1}'


def generate(
    admin: Admin,
    *,
    topic_names: Sequence[str],
    topics_file: str | None,
    broker_list: str | None,
    plan_file: str | None,
    seed: int | None,
    rack_aware: bool,
) -> Report:
    """Propose new replicas.

    topic_names, topics_file  the topics to move; without either, all topics that are not internal
    broker_list               None: all live brokers
    plan_file                 also write the plan there, with the id of the cluster
    seed                      the same seed gives the same plan
    """
    document = None
    if topics_file is not None:
        document = read_document(topics_file, "topics-to-move", NOT_JSON, is_valid_topics_document)
    selected_brokers = None if broker_list is None else assignment.parse_broker_list(broker_list)
    if topic_names:
        topics = queries.describe_topics(admin, topic_names)
    elif document is None:
        topics = tuple(topic for topic in admin.describe_topics() if not topic.internal)
    else:
        topics = queries.describe_topics(admin, parse_topics(document))
        if not topics:
            print_message(f"{topics_file} lists no topics. {TOPICS_EXAMPLE}")
    require_replicas(topics, "kcli cannot plan a reassignment")
    replicas = replicas_by_partition(topics)
    cluster = admin.describe_cluster()
    for broker in sorted({*(selected_brokers or ())} - {broker.id for broker in cluster.brokers}):
        print_message(f"Broker {broker} is not used: it is not in the cluster, or not alive.")
    log_dirs = queries.log_dirs_of_replicas(admin, cluster, replicas.values())
    brokers = assignment.usable_brokers(cluster.brokers, selected_brokers, rack_aware=rack_aware)
    proposed = tuple(sorted(assignment.propose(topics, brokers, random.Random(seed).randrange)))
    current = current_targets(proposed, replicas, log_dirs)
    if plan_file is not None:
        write_plan(plan_file, ReassignmentPlan(proposed, cluster.id, replicas))
    data = {
        "action": "generate",
        "clusterId": cluster.id,
        "current": render.document(current),
        "proposed": render.document(proposed),
    }
    return Report(render.generated(current, proposed), data)
