"""AlterConfigs and IncrementalAlterConfigs: configs of topics, brokers, groups and client metrics.

The changes of a resource are checked together with all its other configs, and made together or not at all. A broker
checks whether it can run with its own new configs (`metadata/reconfiguration_checks`) before it forwards them. While
the cluster keeps eligible leader replicas (ELR), a change of min.insync.replicas clears them: "eligible" has a new
meaning then. Log levels of brokers are not metadata, and not decided here.

Source: KIP-226 (brokers), KIP-339 (incremental), KIP-133 (legacy), KIP-966 (min.insync.replicas), KIP-1066 (cordoned
directories); the error messages are Kafka's.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from enum import IntEnum

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages import alter_configs, incremental_alter_configs
from kcli_server.metadata.configs_lookup import StaticConfigs, broker_configs, group_bounds, topic_config_default
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import ClearElrRecord, ConfigRecord, Record
from kcli_server.model import topic_names
from kcli_server.model.configs import dynamic, group, topic
from kcli_server.model.configs.broker import DYNAMIC
from kcli_server.model.configs.definition import REQUIRED, ConfigDefinition, ResourceType, Type, text_of
from kcli_server.model.features import CORDONED_SINCE, ELR_VERSION

MAX_VALUE_BYTES = 32_767
MIN_INSYNC = "min.insync.replicas"
CORDONED = "cordoned.log.dirs"
CLUSTER = ""  # the resource name for the defaults of all brokers

Changes = Mapping[str, str | None]  # new values by name; None restores the default


class Operation(IntEnum):
    SET = 0
    DELETE = 1
    APPEND = 2
    SUBTRACT = 3


def alter_configs_incrementally(
    image: Image, static: StaticConfigs, request: incremental_alter_configs.IncrementalAlterConfigsRequest
) -> ControllerResult[incremental_alter_configs.IncrementalAlterConfigsResponse]:
    """Handle IncrementalAlterConfigs, which changes individual configs of resources.

    Errors of single resources: BROKER_ID_NOT_REGISTERED, INVALID_CONFIG, INVALID_REQUEST, INVALID_TOPIC_EXCEPTION,
    UNKNOWN_TOPIC_OR_PARTITION.
    """
    records, results = _alter_resources(
        image, static, request.resources, lambda resource: incremental_changes(image, static, resource)
    )
    responses = [
        incremental_alter_configs.AlterConfigsResourceResponse(
            code, message, resource.resource_type, resource.resource_name
        )
        for resource, (code, message) in zip(request.resources, results, strict=True)
    ]
    response = incremental_alter_configs.IncrementalAlterConfigsResponse(responses=responses)
    return ControllerResult(() if request.validate_only else records, response)


def replace_configs(
    image: Image, static: StaticConfigs, request: alter_configs.AlterConfigsRequest
) -> ControllerResult[alter_configs.AlterConfigsResponse]:
    """Handle AlterConfigs, which resets the configs that it omits. Errors are as for `alter_configs_incrementally`."""
    records, results = _alter_resources(
        image, static, request.resources, lambda resource: replacement_changes(image, resource)
    )
    responses = [
        alter_configs.AlterConfigsResourceResponse(code, message, resource.resource_type, resource.resource_name)
        for resource, (code, message) in zip(request.resources, results, strict=True)
    ]
    response = alter_configs.AlterConfigsResponse(responses=responses)
    return ControllerResult(() if request.validate_only else records, response)


def _alter_resources[Resource: (alter_configs.AlterConfigsResource, incremental_alter_configs.AlterConfigsResource)](
    image: Image, static: StaticConfigs, resources: Sequence[Resource], changes_of: Callable[[Resource], Changes]
) -> tuple[tuple[Record, ...], list[tuple[int, str | None]]]:
    """Validate config changes; return their metadata records, and each resource's (error code, message)."""
    records: list[Record] = []
    results: list[tuple[int, str | None]] = []
    counts = Counter((resource.resource_type, resource.resource_name) for resource in resources)
    for resource in resources:
        type_, name = resource.resource_type, resource.resource_name
        try:
            if counts[type_, name] > 1:
                raise Rejected(ErrorCode.INVALID_REQUEST, "Each resource must appear at most once.")
            if len({config.name for config in resource.configs}) < len(resource.configs):
                raise Rejected(ErrorCode.INVALID_REQUEST, "Error due to duplicate config keys")
            new_records = _alter_resource(image, static, type_, name, changes_of(resource))
        except Rejected as error:
            results.append((error.code, error.message))
            continue
        records += new_records
        if type_ == ResourceType.BROKER:  # broker configs are defaults for the next resources; others are independent
            image = apply_records(image, new_records)
        results.append((ErrorCode.NONE, None))
    return tuple(records), results


def _reject_nulls(names: Iterable[str]) -> None:
    """Raise Rejected(INVALID_REQUEST) if `names`, the configs with null values, is not empty."""
    listed = ", ".join(names)
    if listed:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Null value not supported for : {listed}")


def replacement_changes(image: Image, resource: alter_configs.AlterConfigsResource) -> Changes:
    """Return the config changes for an AlterConfigs resource, which replaces all configs. Raises Rejected."""
    values = {config.name: config.value for config in resource.configs}
    _reject_nulls(name for name, value in values.items() if value is None)
    current = image.config(resource.resource_type, resource.resource_name)
    return {**dict.fromkeys(sorted(current)), **values}


def incremental_changes(
    image: Image, static: StaticConfigs, resource: incremental_alter_configs.AlterConfigsResource
) -> Changes:
    """Return the config changes for an IncrementalAlterConfigs resource's operations. Raises Rejected."""
    _reject_nulls(
        config.name
        for config in resource.configs
        if config.value is None and config.config_operation != Operation.DELETE
    )
    current = image.config(resource.resource_type, resource.resource_name)
    changes: dict[str, str | None] = {}
    for config in resource.configs:
        match config.config_operation:
            case Operation.SET:
                changes[config.name] = config.value
            case Operation.DELETE:
                changes[config.name] = None
            case Operation.APPEND | Operation.SUBTRACT:
                operation = Operation(config.config_operation)
                elements = _list_elements(image, static, resource.resource_type, config.name, current, operation)
                operands = [element.strip() for element in (config.value or "").split(",")]
                if operation is Operation.APPEND:
                    elements += [element for element in operands if element not in elements]
                else:
                    elements = [element for element in elements if element not in operands]
                changes[config.name] = ",".join(elements)
            case _:
                raise Rejected(ErrorCode.INVALID_REQUEST, f"Unknown operations type {config.config_operation}")
    return changes


def _list_elements(
    image: Image,
    static: StaticConfigs,
    resource_type: int,
    name: str,
    current: Mapping[str, str],
    operation: Operation,
) -> list[str]:
    """Return the current elements of a list config, or its default elements. Raises Rejected if it is not a list."""
    config = _find_config(resource_type, name)
    if resource_type == ResourceType.BROKER:
        if config is None:
            raise Rejected(ErrorCode.INVALID_CONFIG, f"Unknown config name: {name}")
        if config.type is not Type.LIST:
            message = f"Config value {operation.name.lower()} is not allowed for config key: {name}"
            raise Rejected(ErrorCode.INVALID_CONFIG, message)
    if config is None or config.type is not Type.LIST or resource_type == ResourceType.CLIENT_METRICS:
        message = f"Can't {operation.name} to key {name} because its type is not LIST."
        raise Rejected(ErrorCode.INVALID_CONFIG, message)
    text = current.get(name)
    if text is None and resource_type == ResourceType.BROKER:
        text = next((value for _, value in broker_configs(image, static).layers(name)), None)
    if text is None and config.default is not REQUIRED:
        text = text_of(config.default)
    return [element.strip() for element in text.split(",")] if text else []


def _find_config(resource_type: int, name: str) -> ConfigDefinition | None:
    tables = {
        ResourceType.TOPIC: topic.TOPIC,
        ResourceType.BROKER: DYNAMIC,
        ResourceType.GROUP: group.GROUP,
        ResourceType.CLIENT_METRICS: group.CLIENT_METRICS,
    }
    if resource_type not in tables:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Unknown resource type {resource_type}")
    return tables[ResourceType(resource_type)].get(name)


def _alter_resource(image: Image, static: StaticConfigs, type_: int, name: str, changes: Changes) -> tuple[Record, ...]:
    """Check the changes to the configs of one resource, and return their records. Raises Rejected."""
    _check_resource(image, type_, name)
    _check_min_insync(image, type_, name, changes)
    if type_ == ResourceType.BROKER and changes.get(CORDONED) is not None and image.metadata_version < CORDONED_SINCE:
        raise Rejected(
            ErrorCode.INVALID_CONFIG,
            f"The {CORDONED} configuration value cannot be set because it requires metadata.version >= 4.3-IV0",
        )
    current = image.config(type_, name)
    new_values = {key: value for key, value in {**current, **changes}.items() if value is not None}
    _check_values(image, static, type_, name, new_values, changes)
    if type_ == ResourceType.TOPIC and name not in image.topics:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"The topic '{name}' does not exist.")
    return tuple(_config_records(image, type_, name, current, changes))


def new_topic_config_records(image: Image, static: StaticConfigs, name: str, overrides: Changes) -> tuple[Record, ...]:
    """The configs of a topic that is being created. Raises Rejected(INVALID_CONFIG)."""
    values = {key: value for key, value in overrides.items() if value is not None}
    _check_values(image, static, type_=ResourceType.TOPIC, name=name, new_values=values, changes=overrides)
    return tuple(_config_records(image, ResourceType.TOPIC, name, {}, overrides))


def _config_records(
    image: Image, type_: int, name: str, current: Mapping[str, str], changes: Changes
) -> Iterator[Record]:
    clears_elr = False
    for key, value in changes.items():
        # A broker's config is written even if it is unchanged, so that the broker reloads its keystores (KIP-226).
        if current.get(key) != value or (type_ == ResourceType.BROKER and value is not None):
            yield ConfigRecord(type_, name, key, value)
            clears_elr = clears_elr or key == MIN_INSYNC
    is_for_topics = type_ == ResourceType.TOPIC or (type_ == ResourceType.BROKER and name == CLUSTER)
    if clears_elr and is_for_topics and _has_elr(image):
        yield ClearElrRecord(name)


def _has_elr(image: Image) -> bool:
    return image.feature(ELR_VERSION) > 0


def _check_min_insync(image: Image, type_: int, name: str, changes: Changes) -> None:
    """Reject per-broker changes to min.insync.replicas, and its removal, while ELR is enabled (INVALID_CONFIG)."""
    if type_ != ResourceType.BROKER or MIN_INSYNC not in changes or not _has_elr(image):
        return
    if name != CLUSTER:
        raise Rejected(
            ErrorCode.INVALID_CONFIG, "Broker-level min.insync.replicas cannot be altered while ELR is enabled."
        )
    if changes[MIN_INSYNC] is None:
        raise Rejected(
            ErrorCode.INVALID_CONFIG, "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
        )


def reject_new_cordons(image: Image, name: str, changes: Changes) -> None:
    """Reject new cordoned.log.dirs entries that were sent directly to a controller: only the broker knows its paths.

    Raises Rejected(INVALID_CONFIG).
    """

    def paths(values: Changes) -> set[str]:
        return {path.strip() for path in (values.get(CORDONED) or "").split(",")} - {""}

    if image.metadata_version >= CORDONED_SINCE and paths(changes) - paths(image.config(ResourceType.BROKER, name)):
        raise Rejected(
            ErrorCode.INVALID_CONFIG,
            f"When updating {CORDONED} via controllers,  the new value must be a subset of the current configuration "
            "value.",
        )


def _check_resource(image: Image, type_: int, name: str) -> None:
    """Check that a config resource's name is valid and, for a node, that the node exists. Raises Rejected."""
    match type_:
        case ResourceType.TOPIC:
            if not name:
                raise Rejected(ErrorCode.INVALID_REQUEST, "Default topic resources are not allowed.")
            if name not in image.topics:
                topic_names.check(name)
        case ResourceType.BROKER:
            if name:
                _check_node(image, name)
        case ResourceType.GROUP:
            if not name:
                raise Rejected(ErrorCode.INVALID_REQUEST, "Default group resources are not allowed.")
        case ResourceType.CLIENT_METRICS:
            if not name:
                raise Rejected(ErrorCode.INVALID_REQUEST, "Subscription name can't be empty")
        case _:
            raise Rejected(ErrorCode.INVALID_REQUEST, f"Unknown resource type {type_}")


def _check_node(image: Image, name: str) -> None:
    """Check the id of the node whose configs are to change. Raises Rejected."""
    try:
        node_id = int(name)
    except ValueError:
        message = "Unable to parse broker name as a base 10 number."
        raise Rejected(ErrorCode.INVALID_REQUEST, message) from None
    if node_id < 0:
        raise Rejected(ErrorCode.INVALID_REQUEST, "Invalid negative broker ID.")
    if node_id not in image.brokers and node_id not in image.controllers:
        raise Rejected(ErrorCode.BROKER_ID_NOT_REGISTERED, f"No node with id {name} found.")


def _check_values(
    image: Image, static: StaticConfigs, type_: int, name: str, new_values: dict[str, str], changes: Changes
) -> None:
    """Check that all configs of a resource are valid together after the change. Raises Rejected."""
    if any(value is not None and len(value.encode()) > MAX_VALUE_BYTES for value in changes.values()):
        raise Rejected(
            ErrorCode.INVALID_CONFIG,
            f"The configuration value cannot be added because it exceeds the maximum value size of {MAX_VALUE_BYTES} "
            "bytes.",
        )
    match type_:
        case ResourceType.TOPIC:
            defaults = {key: topic_config_default(image, static, key) for key in topic.LAGS}
            if topic.check(new_values, defaults).get("remote.storage.enable"):
                raise Rejected(
                    ErrorCode.INVALID_CONFIG,
                    "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log"
                    " storage.",
                )
        case ResourceType.GROUP:
            configs = broker_configs(image, static)
            assignors = configs.value("group.streams.assignors")
            assert isinstance(assignors, tuple)
            group.check_group(new_values, group_bounds(configs), assignors)
        case ResourceType.CLIENT_METRICS:
            group.check_client_metrics(new_values)
        case _:
            values = {key: value for key, value in changes.items() if value is not None}
            if error := dynamic.rejection(values, one_broker=name != CLUSTER) or dynamic.duplicate_in_list(values):
                raise Rejected(ErrorCode.INVALID_REQUEST, error)
