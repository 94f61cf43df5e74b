"""Checks that a broker can run with changed dynamic configs, before the controller stores them.

A change is checked together with all other configs, as if the broker started with them. Only the broker can do that,
because the controller does not know its file. Changes that Kafka accepts, but this broker cannot apply, are rejected
with the reason.

Source: KIP-226. The messages are those of Kafka 4.3.1, including the names of its exceptions: scripts look for them.
"""

from collections.abc import Iterator, Mapping

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.config import ConfigError, NodeConfig, check_together
from kcli_server.metadata.configs_lookup import broker_configs
from kcli_server.metadata.image import Image
from kcli_server.model.configs import dynamic
from kcli_server.model.configs.broker import BROKER
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.configs.effective import BrokerConfig
from kcli_server.model.connection_overrides import OVERRIDES, names, overrides
from kcli_server.model.listener_config import BadConfig

CLUSTER = ""  # the resource name for the defaults of all brokers
THREAD_POOLS = (
    *("background.threads", "num.io.threads", "num.network.threads", "num.recovery.threads.per.data.dir"),
    "num.replica.fetchers",
)
CLEANERS = "log.cleaner.threads"
REPORTERS = "metric.reporters"
CONNECTION_LIMITS = ("max.connections", "max.connection.creation.rate")  # at 0, no client could change them back
RETENTION_MS = "log.retention.ms"
LOCAL_RETENTION_MS = "log.local.retention.ms"
FIXED_CONFIGS = {
    "config.providers": "config providers are fixed at startup",
    "listeners": "listeners are fixed at startup",
    "log.preallocate": "it does not preallocate segments",
}
UNIT_MS = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}


def check_resource_name(config: NodeConfig, name: str) -> None:
    """Check that a broker config resource refers to this broker, or to all brokers.

    Raises Rejected(INVALID_REQUEST).
    """
    if name == CLUSTER:
        return
    try:
        node_id = int(name)
    except ValueError:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Node id must be an integer, but it is: {name}") from None
    if node_id != config.node_id:
        raise Rejected(
            ErrorCode.INVALID_REQUEST, f"Unexpected broker id, expected {config.node_id}, but received {name}"
        )


def check_reconfiguration(config: NodeConfig, image: Image, name: str, changes: Mapping[str, str | None]) -> None:
    """Check that this broker can run after a change of its own configs, or of the cluster-wide defaults.

    name     the broker's id, or CLUSTER
    changes  the new values; None restores the default
    Raises Rejected(INVALID_REQUEST).
    """
    values = {key: value for key, value in changes.items() if value is not None}
    error = dynamic.rejection(values, one_broker=name != CLUSTER)
    if error is None:
        current = broker_configs(image, config.static, config.node_id)
        new_values = {**image.config(ResourceType.BROKER, name), **changes}
        layer = dynamic.applicable(
            {key: value for key, value in new_values.items() if value is not None}, one_broker=name != CLUSTER
        )
        if name == CLUSTER:
            new = BrokerConfig(current.static, layer, current.dynamic)
        else:
            new = BrokerConfig(current.static, current.cluster, layer)
        error = next(_errors(config, current, new), None)
    if error is not None:
        raise Rejected(ErrorCode.INVALID_REQUEST, error)


def _errors(config: NodeConfig, current: BrokerConfig, new: BrokerConfig) -> Iterator[str]:
    """Yield every error in the new broker configs, in the order in which Kafka finds them."""
    texts = {key: next(text for _, text in new.layers(key)) for key in BROKER if any(new.layers(key))}
    try:
        check_together(config, texts)
    except BadConfig as error:
        has_prefix = not error.name.startswith("group.") and error.name not in (
            "listener.security.protocol.map",
            OVERRIDES,
        )
        yield f"requirement failed: {error}" if has_prefix else str(error)
    except ConfigError as error:
        yield str(error)
    else:
        overrides_text = new.value(OVERRIDES)
        assert isinstance(overrides_text, str)
        if host_names := names(overrides(overrides_text)):
            yield f"{OVERRIDES} accepts only IP addresses here, not host names: {host_names[0]}"
    yield from map(invalid_dynamic_config, _component_errors(current, new))
    for key, reason in FIXED_CONFIGS.items():
        if new.value(key) != current.value(key):
            yield f"{key} cannot be changed while this broker runs: {reason}"


def invalid_dynamic_config(error: str) -> str:
    """Wrap `error` in the message with which Apache Kafka rejects an invalid dynamic broker config."""
    return (
        f"Invalid value org.apache.kafka.common.config.ConfigException: {error} for configuration Invalid dynamic "
        "configuration"
    )


def _connection_limits(config: BrokerConfig) -> Iterator[tuple[str, str]]:
    """Yield the name and value of each connection limit config, including per-listener limits."""
    for key in {**config.static, **config.cluster, **config.dynamic}:
        if (name := dynamic.base_name(key)) in CONNECTION_LIMITS:
            yield name, next(text for _, text in config.layers(key))


def _component_errors(current: BrokerConfig, new: BrokerConfig) -> Iterator[str]:
    """Yield the errors that Kafka's reconfigurable components (thread pools, cleaner, listeners) would report."""
    for name in THREAD_POOLS:
        old_count = _number(current, name)
        count = _number(new, name)
        error = f"Dynamic thread count update validation failed for {name}={count}, value should"
        if count < old_count // 2:
            yield f"{error} be at least half the current value {old_count}"
        elif count > old_count * 2:
            yield f"{error} not be greater than double the current value {old_count}"
    old_count = _number(current, CLEANERS)
    count = _number(new, CLEANERS)
    if count != old_count and count < 1:
        yield "Log cleaner threads should be at least 1"
    elif count < old_count // 2:
        yield f"Log cleaner threads cannot be reduced to less than half the current value {old_count}"
    elif count > old_count * 2:
        yield f"Log cleaner threads cannot be increased to more than double the current value {old_count}"
    for name, text in _connection_limits(new):
        if int(text) < 1:
            yield f"Invalid {name} {text.strip()}"
    reporters = new.value(REPORTERS)
    if reporters != current.value(REPORTERS) and reporters not in ((), BROKER[REPORTERS].default):
        yield (
            f"Validation of dynamic config update of Set({REPORTERS}) failed with class class "
            "kafka.server.DynamicMetricsReporters"
        )
    yield from _listener_errors(current, new)
    yield from _retention_errors(new)


def _listener_errors(current: BrokerConfig, new: BrokerConfig) -> Iterator[str]:
    new_protocols = _security_protocols(new)
    for listener, protocol in _security_protocols(current).items():
        if new_protocols.get(listener, protocol) != protocol:
            yield f"Security protocol cannot be updated for existing listener ListenerName({listener})"


def _security_protocols(config: BrokerConfig) -> dict[str, str]:
    """Return the security protocol of each listener, from listener.security.protocol.map."""
    text = config.value("listener.security.protocol.map")
    assert isinstance(text, str)
    pairs = (pair.strip().rpartition(":") for pair in text.split(",") if pair.strip())
    return {listener.strip().upper(): protocol.strip().upper() for listener, _, protocol in pairs}


def _retention_errors(new: BrokerConfig) -> Iterator[str]:
    """Yield an error if log.local.retention.ms (tiered storage) exceeds the total retention."""
    local_ms = _number(new, LOCAL_RETENTION_MS)
    retention_ms = _retention_ms(new)
    if retention_ms == -1 or local_ms == -2:
        return
    error = None
    if local_ms == -1:
        error = f"Value must not be -1 as {RETENTION_MS} value is set as {retention_ms}."
    elif local_ms > retention_ms:
        error = f"Value must not be more than {RETENTION_MS} property value: {retention_ms}"
    if error:
        yield f"Invalid value {local_ms} for configuration {LOCAL_RETENTION_MS}: {error}"


def _retention_ms(config: BrokerConfig) -> int:
    for name, unit_ms in UNIT_MS.items():
        value = config.set_value(name)
        if isinstance(value, int):
            return value * unit_ms if value >= 0 else -1
    return _number(config, "log.retention.hours") * UNIT_MS["log.retention.hours"]


def _number(config: BrokerConfig, name: str) -> int:
    value = config.value(name)
    assert isinstance(value, int), name
    return value
