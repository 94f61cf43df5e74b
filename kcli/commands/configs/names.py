"""The names of the entities that exist, for each type that has configs."""

from kcli.client.admin import Admin
from kcli.commands.configs import plan
from kcli.commands.configs.entities import QUOTA_TYPES
from kcli.errors import BrokerError

KINDS = {kind: option for kind, option in plan.TYPES.items() if kind not in QUOTA_TYPES}


def all_names(admin: Admin, kind: str, controllers: bool) -> tuple[str, ...]:
    if kind == "topics":
        return tuple(topic.name for topic in admin.list_topics())
    if kind == "brokers":
        return (*(str(broker.id) for broker in admin.describe_cluster(controllers=controllers).brokers), "")
    if kind == "groups":
        return tuple(sorted({*(groups_with_configs(admin) or ()), *(group.id for group in admin.list_groups())}))
    return admin.list_config_resources(KINDS[kind])


def groups_with_configs(admin: Admin) -> tuple[str, ...] | None:
    """Return the groups that have configs; None before Kafka 4.1, or without DescribeConfigs on the cluster."""
    try:
        return admin.list_config_resources(KINDS["groups"])
    except BrokerError as error:
        if error.name not in ("UNSUPPORTED_VERSION", "CLUSTER_AUTHORIZATION_FAILED"):
            raise
        return None
