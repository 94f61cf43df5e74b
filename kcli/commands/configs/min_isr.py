"""The warning of `kcli configs` about a min.insync.replicas that leaves a topic no replica to spare."""

from collections.abc import Mapping

from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.commands.configs.resources import Values
from kcli.errors import BrokerError, Failure
from kcli.printing import print_message
from kcli.topics.factors import partition_factors, read_moves
from kcli.topics.plan import min_isr
from kcli.topics.plan.selection import MIN_ISR


def warn(admin: Admin, changes: Mapping[ConfigResource, Values]) -> None:
    """Check the topics whose min.insync.replicas a change sets, or resets to the default. This never fails."""
    values = {
        resource.name: None if configs[MIN_ISR] is None else str(configs[MIN_ISR])
        for resource, configs in changes.items()
        if resource.kind == "topic" and MIN_ISR in configs
    }
    if not values:
        return
    reset = [ConfigResource("topic", name) for name, value in values.items() if value is None]
    try:
        topics = admin.describe_topics(sorted(values))
        moves = read_moves(admin, topics)
        responses = admin.describe_configs(reset, [MIN_ISR], synonyms=True) if reset else {}
    except Failure as failure:
        print_message(f"Warning: {MIN_ISR} was not compared with the replication factor: {failure.message}")
        return
    for resource, configs in responses.items():
        if not isinstance(configs, BrokerError):
            values[resource.name] = min_isr.inherited(configs)
    replications = [
        min_isr.Replication(topic.name, min(partition_factors(topic, moves), default=0), values[topic.name])
        for topic in topics
    ]
    for warning in min_isr.warnings(replications):
        print_message(f"Warning: {warning}")
