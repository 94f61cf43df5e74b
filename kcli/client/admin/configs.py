"""Admin calls about the configs of topics, brokers, groups and other resources."""

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Any

from kcli.client.admin import response_values
from kcli.client.admin.broker_connections import ANY
from kcli.client.admin.retries import ELECTION_S, RequestKeys, chunks
from kcli.client.admin.routing import CONTROLLER_ERRORS, MAX_CHANGES, Routing
from kcli.client.model import ConfigChange, ConfigEntry, ConfigResource, Synonym
from kcli.errors import BrokerError, error_message
from kcli_protocol.errors import ErrorCode

KINDS = {"topic": 2, "broker": 4, "broker-logger": 8, "client-metrics": 16, "group": 32}
OF_BROKERS = ("broker", "broker-logger")
OPERATIONS = {"set": 0, "delete": 1, "append": 2, "subtract": 3}
PIPELINED_QUERIES = 4  # their responses are in memory together, each with up to 70,000 configs
DEFAULT_SOURCE = 5
SOURCES = {
    1: "DYNAMIC_TOPIC_CONFIG",
    2: "DYNAMIC_BROKER_CONFIG",
    3: "DYNAMIC_DEFAULT_BROKER_CONFIG",
    4: "STATIC_BROKER_CONFIG",
    DEFAULT_SOURCE: "DEFAULT_CONFIG",
    6: "DYNAMIC_BROKER_LOGGER_CONFIG",
    7: "DYNAMIC_CLIENT_METRICS_CONFIG",
    8: "DYNAMIC_GROUP_CONFIG",
}
NO_BROKER_CONFIGS = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_REQUEST)


def describe_configs(
    kafka: Routing,
    resources: Sequence[ConfigResource],
    names: Sequence[str] | None = None,
    *,
    defaults: Collection[str] | None = None,
    synonyms: bool = False,
) -> Mapping[ConfigResource, tuple[ConfigEntry, ...] | BrokerError]:
    send = partial(_describe_at, kafka, names=names, defaults=defaults, synonyms=synonyms)
    return _at_owners(kafka, resources, send, OF_BROKERS, size=lambda _: 1 / PIPELINED_QUERIES)


def describe_topic_configs_at(
    kafka: Routing, brokers: Collection[int], topics: Collection[str], names: Sequence[str]
) -> Mapping[tuple[int, str], tuple[ConfigEntry, ...] | BrokerError]:
    def send(broker: int, keys: list[tuple[int, str]]) -> dict[tuple[int, str], tuple[ConfigEntry, ...] | BrokerError]:
        resources = [ConfigResource("topic", topic) for _, topic in keys]
        configs = _describe_at(kafka, broker, resources, names=names, defaults=None, synonyms=True)
        return {(broker, resource.name): entries for resource, entries in configs.items()}

    return kafka.request_each(
        [(broker, topic) for broker in brokers for topic in topics],
        lambda keys: {key: key[0] for key in keys},
        send,
        CONTROLLER_ERRORS,
        lambda keys: chunks(keys, MAX_CHANGES),
        unreachable_s=ELECTION_S,
    )


def _describe_at(
    kafka: Routing,
    broker: int,
    resources: list[ConfigResource],
    *,
    names: Sequence[str] | None,
    defaults: Collection[str] | None,
    synonyms: bool,
) -> dict[ConfigResource, tuple[ConfigEntry, ...] | BrokerError]:
    from kcli_protocol.messages.describe_configs import (
        DescribeConfigsRequest,
        DescribeConfigsResource,
        DescribeConfigsResponse,
    )

    request_resources = [DescribeConfigsResource(KINDS[resource.kind], resource.name, names) for resource in resources]
    requests = [DescribeConfigsRequest(chunk, synonyms) for chunk in chunks(request_resources, MAX_CHANGES)]
    responses: list[DescribeConfigsResponse] = kafka.request_all_from(broker, requests)
    configs = {
        (result.resource_type, result.resource_name): _describe_error(result)
        or tuple(
            _config(config)
            for config in result.configs
            if defaults is None or config.config_source != DEFAULT_SOURCE or config.name in defaults
        )
        for response in responses
        for result in response.results
    }
    return {resource: configs[KINDS[resource.kind], resource.name] for resource in resources}


def _describe_error(result: Any) -> BrokerError | None:
    """Return a resource's error, or None. Replaces the misleading broker errors of Event Hubs and MSK Serverless."""
    error = response_values.error_of(result)
    is_vague = error and error.code in NO_BROKER_CONFIGS and error.message == error_message(error.code)
    if is_vague and result.resource_type == KINDS["broker"]:
        return BrokerError(ErrorCode.INVALID_REQUEST, "This cluster does not report the configs of its brokers.")
    return error


def incremental_alter_configs(
    kafka: Routing, changes: Mapping[ConfigResource, Sequence[ConfigChange]], *, validate_only: bool = False
) -> Mapping[ConfigResource, BrokerError | None]:
    from kcli_protocol.messages.incremental_alter_configs import (
        AlterableConfig,
        AlterConfigsResource,
        IncrementalAlterConfigsRequest,
        IncrementalAlterConfigsResponse,
    )

    def request_resource(resource: ConfigResource) -> AlterConfigsResource:
        configs = [
            AlterableConfig(change.name, OPERATIONS[change.operation], change.value) for change in changes[resource]
        ]
        return AlterConfigsResource(KINDS[resource.kind], resource.name, configs)

    def send(broker: int, resources_to_change: list[ConfigResource]) -> dict[ConfigResource, BrokerError | None]:
        request = IncrementalAlterConfigsRequest([*map(request_resource, resources_to_change)], validate_only)
        response: IncrementalAlterConfigsResponse = kafka.change_at(broker, request)
        errors = {
            (result.resource_type, result.resource_name): response_values.error_of(result)
            for result in response.responses
        }
        return {resource: errors[KINDS[resource.kind], resource.name] for resource in resources_to_change}

    # The active controller changes the configs of all nodes, but each node changes its own loggers.
    own_kinds = OF_BROKERS if kafka.supports("Metadata") else ("broker-logger",)
    return _at_owners(kafka, changes, send, own_kinds, lambda resource: len(changes[resource]))


def list_config_resources(kafka: Routing, kind: str) -> tuple[str, ...]:
    from kcli_protocol.messages.list_config_resources import ListConfigResourcesRequest, ListConfigResourcesResponse

    # Version 0 lists only client metrics, without a field for the type.
    if kafka.version_at(ANY, "ListConfigResources") < 1 and kind != "client-metrics":
        raise BrokerError(
            ErrorCode.UNSUPPORTED_VERSION, f"The brokers cannot list the {kind}s that have dynamic configs."
        )
    response: ListConfigResourcesResponse = kafka.request(ListConfigResourcesRequest([KINDS[kind]]))
    response_values.raise_error(response)
    return tuple(sorted(resource.resource_name for resource in response.config_resources))


def _at_owners[Result](
    kafka: Routing,
    resources: Collection[ConfigResource],
    send: RequestKeys[ConfigResource, Result],
    own_kinds: Collection[str],
    size: Callable[[ConfigResource], float],
) -> dict[ConfigResource, Result | BrokerError]:
    """Send each config request to the node that the resource names, if its type is in `own_kinds`.

    Other requests go to any node. A client that is connected to controllers cannot reach brokers: it sends requests
    about brokers to any controller.
    """
    owners = {
        resource: int(resource.name) for resource in resources if resource.kind in own_kinds and resource.name.isdigit()
    }
    if owners and not kafka.supports("Metadata"):
        controllers = kafka.find_controllers()
        owners = {resource: node for resource, node in owners.items() if node in controllers}

    def find(resources_to_find: list[ConfigResource]) -> dict[ConfigResource, int | BrokerError]:
        return {resource: owners.get(resource, ANY) for resource in resources_to_find}

    return kafka.request_each(
        resources,
        find,
        send,
        CONTROLLER_ERRORS,
        lambda node_resources: chunks(node_resources, MAX_CHANGES, size),
        unreachable_s=ELECTION_S,
    )


def _config(config: Any) -> ConfigEntry:
    return ConfigEntry(
        name=config.name,
        value=config.value,
        source=SOURCES.get(config.config_source, "UNKNOWN"),
        sensitive=config.is_sensitive,
        read_only=config.read_only,
        synonyms=tuple(
            Synonym(synonym.name, synonym.value, SOURCES.get(synonym.source, "UNKNOWN")) for synonym in config.synonyms
        ),
    )
