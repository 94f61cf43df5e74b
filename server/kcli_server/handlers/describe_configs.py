"""DescribeConfigs (key 32): the configs of topics, brokers, groups and client metrics, and this node's log levels.

Each config value comes with its source.

Errors, per resource: INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-133, KIP-226 (v1: synonyms), KIP-412 (loggers), KIP-569 (v3: types, docs), KIP-714 (client metrics).
"""

from functools import cached_property

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.long_messages import Portions
from kcli_protocol.messages.describe_configs import (
    DescribeConfigsRequest,
    DescribeConfigsResource,
    DescribeConfigsResourceResult,
    DescribeConfigsResponse,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.configs import logger_levels as loggers
from kcli_server.metadata import config_descriptions
from kcli_server.metadata.config_descriptions import DescribedConfig
from kcli_server.metadata.configs_lookup import broker_configs
from kcli_server.model import topic_names
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.configs.effective import Source
from kcli_server.model.configs.group import GROUP
from kcli_server.model.configs.java_order import OF_GROUPS, rank
from kcli_server.request_context import RequestContext

CLUSTER = ""
TYPES = frozenset(ResourceType)
PORTION = 100  # resources described at a time; other requests are served in between


def handle(broker: Broker, ctx: RequestContext, request: DescribeConfigsRequest) -> DescribeConfigsResponse | Portions:
    describer, resources = _ConfigDescriber(broker, request), request.resources
    if any(resource.resource_type not in TYPES for resource in resources):
        raise Rejected(ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST.words)
    if len(resources) <= PORTION:
        return DescribeConfigsResponse(results=[describer.result(resource) for resource in resources])
    results = (
        [describer.result(resource) for resource in resources[at : at + PORTION]]
        for at in range(0, len(resources), PORTION)
    )
    return Portions(DescribeConfigsResponse(), "results", len(resources), results)


class _ConfigDescriber:
    """Serves one DescribeConfigs request. It may list thousands of topics, so their default configs are built once."""

    def __init__(self, broker: Broker, request: DescribeConfigsRequest) -> None:
        self._broker, self._request = broker, request

    @cached_property
    def _defaults(self) -> list[DescribedConfig]:
        return sorted(
            config_descriptions.describe_topic_defaults(self._broker.configs), key=lambda entry: rank(entry.name)
        )

    @cached_property
    def _default_results(self) -> dict[int, DescribeConfigsResourceResult]:
        """Build the DescribeConfigs response entry of each default config, keyed by the config object's `id()`.

        The keys stay unique because `_defaults` keeps the objects alive.
        """
        return {id(entry): _config_result(self._request, entry) for entry in self._defaults}

    def result(self, resource: DescribeConfigsResource) -> DescribeConfigsResult:
        try:
            entries = config_descriptions.select_configs(self._entries(resource), resource.configuration_keys or None)
        except Rejected as e:
            return DescribeConfigsResult(e.code, e.message or "", resource.resource_type, resource.resource_name)
        shared = self._default_results if resource.resource_type == ResourceType.TOPIC else {}
        configs = [shared.get(id(entry)) or _config_result(self._request, entry) for entry in entries]
        return DescribeConfigsResult(ErrorCode.NONE, "", resource.resource_type, resource.resource_name, configs)

    def _entries(self, resource: DescribeConfigsResource) -> list[DescribedConfig]:
        broker, name = self._broker, resource.resource_name
        image = broker.image
        match resource.resource_type:
            case ResourceType.TOPIC:
                topic_names.check(name)
                if name not in image.topics:
                    raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
                own = image.config(ResourceType.TOPIC, name)
                return config_descriptions.describe_internal_configs(own) + config_descriptions.with_overrides(
                    self._defaults, own
                )
            case ResourceType.BROKER if name == CLUSTER:
                return config_descriptions.describe_cluster_defaults(broker_configs(image, broker.config.static))
            case ResourceType.BROKER:
                _check_broker(broker, name, "or empty string, but")
                return config_descriptions.describe_broker(broker.configs)
            case ResourceType.BROKER_LOGGER:
                if not name:
                    raise Rejected(ErrorCode.INVALID_REQUEST, "Broker id must not be empty")
                _check_broker(broker, name, "but")
                return [config_descriptions.describe_logger(*item) for item in sorted(loggers.levels().items())]
            case ResourceType.GROUP:
                if not name:
                    raise Rejected(ErrorCode.INVALID_REQUEST, "Group name must not be empty")
                entries = config_descriptions.describe_group(image, broker.configs, name)
                return sorted(entries, key=lambda entry: (not GROUP[entry.name].internal, rank(entry.name, OF_GROUPS)))
            case ResourceType.CLIENT_METRICS:
                if not name:
                    raise Rejected(ErrorCode.INVALID_REQUEST, "Client metrics subscription name must not be empty")
                return config_descriptions.describe_client_metrics(image, name)
        raise Rejected(ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST.words)


def _check_broker(broker: Broker, name: str, but: str) -> None:
    """Raise Rejected(INVALID_REQUEST) unless `name` is this broker's id.

    A broker cannot describe another broker's static configs.

    `but` is the middle of Kafka's error message.
    """
    try:
        broker_id = int(name)
    except ValueError:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Broker id must be an integer, but it is: {name}") from None
    if broker_id != broker.node_id:
        raise Rejected(
            ErrorCode.INVALID_REQUEST,
            f"Unexpected broker id, expected {broker.node_id} {but} received {name}",
        )


def _config_result(request: DescribeConfigsRequest, entry: DescribedConfig) -> DescribeConfigsResourceResult:
    synonyms = entry.synonyms if request.include_synonyms else ()
    return DescribeConfigsResourceResult(
        entry.name,
        entry.value,
        entry.read_only,
        entry.source,
        entry.sensitive,
        [DescribeConfigsSynonym(*synonym) for synonym in synonyms],
        entry.type,
        entry.documentation if request.include_documentation or entry.source == Source.DYNAMIC_BROKER_LOGGER else None,
    )
