"""DescribeConfigs (key 32): the settings of topics, brokers, groups and client metrics, with the source of each
value, and the levels of this node's loggers.

Errors, each resource its own: INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-133, KIP-226 (v1: synonyms), KIP-412 (loggers), KIP-569 (v3: types, words), KIP-714 (client metrics).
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
from kcli_server.broker.settings import logger_levels as loggers
from kcli_server.metadata import config_descriptions
from kcli_server.metadata.config_descriptions import DescribedConfig
from kcli_server.metadata.settings_lookup import broker_settings
from kcli_server.model import topic_names
from kcli_server.model.settings.definition import ResourceType
from kcli_server.model.settings.effective import Source
from kcli_server.model.settings.group import GROUP
from kcli_server.model.settings.java_order import OF_GROUPS, rank
from kcli_server.request_context import RequestContext

CLUSTER = ""
TYPES = frozenset(ResourceType)
PORTION = 100  # resources described at a time; other requests are served in between


def handle(broker: Broker, ctx: RequestContext, request: DescribeConfigsRequest) -> DescribeConfigsResponse | Portions:
    question, wanted = _Question(broker, request), request.resources
    if any(resource.resource_type not in TYPES for resource in wanted):
        raise Rejected(ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST.words)
    if len(wanted) <= PORTION:
        return DescribeConfigsResponse(results=[question.result(resource) for resource in wanted])
    rows = ([question.result(each) for each in wanted[at : at + PORTION]] for at in range(0, len(wanted), PORTION))
    return Portions(DescribeConfigsResponse(), "results", len(wanted), rows)


class _Question:
    """One request. It may name thousands of topics that mostly have default settings, so these are described once."""

    def __init__(self, broker: Broker, request: DescribeConfigsRequest) -> None:
        self._broker, self._request = broker, request

    @cached_property
    def _defaults(self) -> list[DescribedConfig]:
        return sorted(
            config_descriptions.describe_topic_defaults(self._broker.settings), key=lambda entry: rank(entry.name)
        )

    @cached_property
    def _default_rows(self) -> dict[int, DescribeConfigsResourceResult]:
        """By the entry's identity: while the defaults live, no other entry has it."""
        return {id(entry): _row(self._request, entry) for entry in self._defaults}

    def result(self, resource: DescribeConfigsResource) -> DescribeConfigsResult:
        try:
            entries = config_descriptions.select_configs(self._entries(resource), resource.configuration_keys or None)
        except Rejected as e:
            return DescribeConfigsResult(e.code, e.message or "", resource.resource_type, resource.resource_name)
        shared = self._default_rows if resource.resource_type == ResourceType.TOPIC else {}
        rows = [shared.get(id(entry)) or _row(self._request, entry) for entry in entries]
        return DescribeConfigsResult(ErrorCode.NONE, "", resource.resource_type, resource.resource_name, rows)

    def _entries(self, resource: DescribeConfigsResource) -> list[DescribedConfig]:
        broker, name = self._broker, resource.resource_name
        image = broker.image
        match resource.resource_type:
            case ResourceType.TOPIC:
                topic_names.check(name)
                if name not in image.topics:
                    raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
                own = image.config(ResourceType.TOPIC, name)
                return config_descriptions.describe_internal_settings(own) + config_descriptions.with_overrides(
                    self._defaults, own
                )
            case ResourceType.BROKER if name == CLUSTER:
                return config_descriptions.describe_cluster_defaults(broker_settings(image, broker.config.static))
            case ResourceType.BROKER:
                _check_broker(broker, name, "or empty string, but")
                return config_descriptions.describe_broker(broker.settings)
            case ResourceType.BROKER_LOGGER:
                if not name:
                    raise Rejected(ErrorCode.INVALID_REQUEST, "Broker id must not be empty")
                _check_broker(broker, name, "but")
                return [config_descriptions.describe_logger(*item) for item in sorted(loggers.levels().items())]
            case ResourceType.GROUP:
                if not name:
                    raise Rejected(ErrorCode.INVALID_REQUEST, "Group name must not be empty")
                entries = config_descriptions.describe_group(image, broker.settings, name)
                return sorted(entries, key=lambda entry: (not GROUP[entry.name].internal, rank(entry.name, OF_GROUPS)))
            case ResourceType.CLIENT_METRICS:
                if not name:
                    raise Rejected(ErrorCode.INVALID_REQUEST, "Client metrics subscription name must not be empty")
                return config_descriptions.describe_client_metrics(image, name)
        raise Rejected(ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST.words)


def _check_broker(broker: Broker, name: str, but: str) -> None:
    """Each broker describes only itself, because only it knows its settings file. Raises Rejected."""
    try:
        wanted = int(name)
    except ValueError:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Broker id must be an integer, but it is: {name}") from None
    if wanted != broker.node_id:
        raise Rejected(
            ErrorCode.INVALID_REQUEST,
            f"Unexpected broker id, expected {broker.node_id} {but} received {name}",
        )


def _row(request: DescribeConfigsRequest, entry: DescribedConfig) -> DescribeConfigsResourceResult:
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
