"""Which broker configs can be changed dynamically, and the error messages for the others.

A config may be for one listener: `listener.name.external.max.connections` has the rules of `max.connections`.
Source: KIP-226; the messages are Kafka's.
"""

import re
from collections.abc import Iterable, Mapping

from kcli_protocol.errors import Rejected
from kcli_server.model.configs.broker import DYNAMIC
from kcli_server.model.configs.definition import ConfigDefinition, Mode, Type, parse, read

# These determine the identity of a listener, so they can only be changed for one listener at a time.
KEY_STORES = frozenset(
    f"ssl.{name}"
    for name in (
        *("keystore.type", "keystore.location", "keystore.password", "keystore.key", "keystore.certificate.chain"),
        *("truststore.type", "truststore.location", "truststore.password", "truststore.certificates", "key.password"),
    )
)
# The configs of a listener that can be set for all brokers together.
SHARED = ("max.connections", "max.connection.creation.rate", "num.network.threads")
OF_MECHANISMS = (  # `listener.name.external.plain.sasl.jaas.config`
    *("sasl.jaas.config", "sasl.login.callback.handler.class", "sasl.login.class"),
    *("sasl.server.callback.handler.class", "connections.max.reauth.ms"),
)
_OF_LISTENER = re.compile(r"listener\.name\.[^.]*\.(.*)", re.DOTALL)


def base_name(name: str) -> str:
    """The name of a config without the prefixes of a listener and a mechanism."""
    match = _OF_LISTENER.fullmatch(name)
    if match is None:
        return name
    return next((config for config in OF_MECHANISMS if match[1].endswith(config)), match[1])


def rejection(values: Mapping[str, str], *, one_broker: bool) -> str | None:
    """Return why these broker configs cannot be set dynamically, or None if they can.

    one_broker  whether they are for one broker, or for all
    """
    if read_only := [name for name in values if name in DYNAMIC and DYNAMIC[name].mode is Mode.READ_ONLY]:
        return f"Cannot update these configs dynamically: {_listed(read_only)}"
    if key_stores := [name for name in values if name in KEY_STORES]:
        return (
            "These security configs can be dynamically updated only per-listener using the listener prefix: "
            f"{_listed(key_stores)}"
        )
    for name, text in values.items():
        message = _invalid_value(DYNAMIC.get(base_name(name)), text)
        if message:
            return message
    if not one_broker and (per_broker := [name for name in values if _is_per_broker(name)]):
        return (
            f"Cannot update these configs at default cluster level, broker id must be specified: {_listed(per_broker)}"
        )
    return None


def applicable(values: Mapping[str, str], *, one_broker: bool) -> Mapping[str, str]:
    """Return the dynamic broker configs in `values` that are valid for this broker, dropping the rest.

    The metadata may hold invalid configs that a less strict controller has stored.
    """
    if rejection(values, one_broker=one_broker) is None:
        return values
    return {name: text for name, text in values.items() if rejection({name: text}, one_broker=one_broker) is None}


def duplicate_in_list(values: Mapping[str, str]) -> str | None:
    """Return Kafka's message if a new list value has duplicates, or else None. Stored values may have duplicates."""
    for name, text in values.items():
        value = read(DYNAMIC[name], text) if name in DYNAMIC else None
        if isinstance(value, tuple) and len(set(value)) < len(value):
            return f"Configuration '{name}' values must not be duplicated."
    return None


def _invalid_value(config: ConfigDefinition | None, text: str) -> str | None:
    if config is None:
        return None
    try:
        value = parse(config, text)
    except Rejected as error:
        return error.message
    if config.type is Type.CLASS and value != config.default:
        return f"Invalid value {text} for configuration {config.name}: Class {text} could not be found."
    return None


def _is_per_broker(name: str) -> bool:
    """Whether a config can only be set for individual brokers."""
    match = _OF_LISTENER.fullmatch(name)
    return match[1] not in SHARED if match else name in DYNAMIC and DYNAMIC[name].mode is Mode.PER_BROKER


def _listed(names: Iterable[str]) -> str:
    return f"[{', '.join(names)}]"
