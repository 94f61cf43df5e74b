"""The server's file formats, features and configs, for the commands that read or write its files.

`features` has feature levels, `storage` the files of a log directory. The server is imported only where it is needed,
to keep commands quick. Errors are raised as Failure.
"""

import base64
import os
from collections.abc import Collection, Iterable, Mapping
from typing import TYPE_CHECKING

from kcli.client.model import ConfigManual
from kcli.errors import Failure
from kcli.text.quantities import explain_config_units, plain_config
from kcli.text.spelling import did_you_mean

if TYPE_CHECKING:
    from kcli_server.model.configs.definition import Table


def check_topic_configs(configs: Mapping[str, str]) -> None:
    """Check a new topic's configs as Kafka's tool does before its request. Raises Failure with Kafka's message."""
    from kcli_protocol.errors import Rejected
    from kcli_server.model.configs import topic

    try:
        topic.check(dict(configs))
    except Rejected as error:
        unknown_name = next((name for name in configs if name not in topic.TOPIC), None)
        suggestion = (
            (name_for_topics(unknown_name) or did_you_mean(unknown_name, list(topic.TOPIC))) if unknown_name else None
        )
        raise Failure(error.message or error.code.name, suggestion or explain_config_units(configs)) from error


def without_units(configs: Mapping[str, str]) -> dict[str, str]:
    """Return topic, broker, group or quota configs with values such as 7d and 1GiB converted to plain numbers.

    A plugin's config is left unchanged, since the plugin may accept such a value itself.
    """
    plain = {name: plain_config(name, value) for name, value in configs.items()}
    return {name: plain[name] if plain[name] == value or _is_known(name) else value for name, value in configs.items()}


def _is_known(name: str) -> bool:
    from kcli.client.model.quotas import CLIENT_QUOTAS
    from kcli_server.model.configs.broker import BROKER, DYNAMIC
    from kcli_server.model.configs.group import GROUP
    from kcli_server.model.configs.topic import TOPIC

    return any(name in table for table in (TOPIC, BROKER, DYNAMIC, GROUP, CLIENT_QUOTAS)) or name == "interval.ms"


def is_plain_config(name: str, *, of_listener: bool = True) -> bool:
    """Whether a config is known to brokers and is not a password. With `of_listener`, a listener prefix is allowed."""
    from kcli_server.model.configs.broker import BROKER, DYNAMIC
    from kcli_server.model.configs.definition import Type
    from kcli_server.model.configs.group import CLIENT_METRICS, GROUP
    from kcli_server.model.configs.topic import TOPIC

    if of_listener and name.startswith("listener.name."):
        name = name.split(".", 3)[-1]
    types = {table[name].type for table in (TOPIC, BROKER, DYNAMIC, GROUP, CLIENT_METRICS) if name in table}
    return bool(types) and Type.PASSWORD not in types


def is_numeric_config(name: str) -> bool:
    """Whether a config of a topic, a broker or a group has a number as its value."""
    from kcli_server.model.configs.broker import BROKER, DYNAMIC
    from kcli_server.model.configs.definition import Type
    from kcli_server.model.configs.group import GROUP
    from kcli_server.model.configs.topic import TOPIC

    numbers = (Type.SHORT, Type.INT, Type.LONG, Type.DOUBLE)
    return any(table[name].type in numbers for table in (TOPIC, BROKER, DYNAMIC, GROUP) if name in table)


def without_units_in_pairs(pairs: Iterable[str]) -> tuple[str, ...]:
    """Convert values with units to plain numbers in NAME=VALUE strings, such as log.retention.ms=7d."""
    parts = (pair.partition("=") for pair in pairs)
    return tuple(f"{name}{equals}{without_units({name: value})[name]}" for name, equals, value in parts)


def name_for_topics(name: str) -> str | None:
    """Return a hint with the topic-level equivalent of a broker config, or of a name with another unit; or None."""
    from kcli_server.model.configs.topic import TOPIC

    for config in TOPIC.values():
        for synonym, factor in config.synonyms:
            if synonym == name != config.name:
                return f"For a topic it is {config.name}{'' if factor == 1 else ', in milliseconds'}."
    stem, _, unit = name.rpartition(".")
    if unit in ("seconds", "minutes", "hours", "days") and f"{stem}.ms" in TOPIC:
        return f"Did you mean {stem}.ms? Its value is in milliseconds, unless it has a unit, as in 7d."
    if unit in ("kb", "mb", "gb") and f"{stem}.bytes" in TOPIC:
        return f"Did you mean {stem}.bytes? Its value is in bytes, unless it has a unit, as in 700MB."
    return None


def name_for_brokers(name: str) -> str | None:
    """Return a hint for a name that is not a broker config; None if it is a valid broker config."""
    from kcli_server.config import knows
    from kcli_server.model.configs.broker import DYNAMIC
    from kcli_server.model.configs.topic import TOPIC

    if knows(name) or name in DYNAMIC:
        return None
    if name in TOPIC and TOPIC[name].synonyms:
        return f"For brokers it is {TOPIC[name].synonyms[0][0]}."
    return did_you_mean(name, list(DYNAMIC)) or "Does it belong to a plugin?"


def unknown_node_configs(configs: Mapping[str, str]) -> tuple[str, ...]:
    """Return a warning for each unknown config (misspelled, or from another release), which nodes will ignore."""
    from kcli_server.config import knows
    from kcli_server.model.configs.broker import BROKER
    from kcli_server.model.configs.topic import TOPIC

    lines = []
    for name, value in configs.items():
        if not knows(name):
            suggestion = (
                f"Did you mean {TOPIC[name].synonyms[0][0]}?" if name in TOPIC and TOPIC[name].synonyms else None
            )
            advice = suggestion or did_you_mean(name, list(BROKER)) or "Use the names of Apache Kafka's broker configs."
            lines.append(f"--config {name}={value}: this config is unknown and will be ignored. {advice}")
    return tuple(lines)


def new_id() -> str:
    """A random id for a cluster or directory in Kafka's form: 22 characters, without `-` at the start."""
    while True:
        raw = bytearray(os.urandom(16))
        raw[6] = raw[6] & 0x0F | 0x40  # a random (version 4) UUID of RFC 9562; never one of the low, reserved ones
        raw[8] = raw[8] & 0x3F | 0x80
        text = base64.urlsafe_b64encode(raw).rstrip(b"=").decode()
        if not text.startswith("-"):  # it would look like an option
            return text


def id_error(text: str) -> str | None:
    """Return Kafka's error message if `text` is not a valid directory or topic ID; None if it is valid."""
    from kcli_protocol.ids import uuid_of

    try:
        uuid_of(text)
    except ValueError as error:
        return str(error)
    return None


def broker_configs() -> Collection[str]:
    """Return the names of the broker configs, excluding internal configs."""
    from kcli_server.model.configs.broker import BROKER

    return _listed(BROKER)


def topic_configs() -> Collection[str]:
    from kcli_server.model.configs.topic import TOPIC

    return _listed(TOPIC)


def group_configs() -> Collection[str]:
    from kcli_server.model.configs.group import GROUP

    return _listed(GROUP)


def config_manuals(kind: str) -> dict[str, ConfigManual]:
    """Return the documentation, default and allowed values of each topic or broker config, by name.

    The result is empty unless `kind` is "topic" or "broker".
    """
    from kcli_server.model.configs.broker import BROKER
    from kcli_server.model.configs.definition import REQUIRED, Type, text_of
    from kcli_server.model.configs.topic import TOPIC
    from kcli_server.model.configs.validators import OneOf

    manuals = {}
    for name, config in {"topic": TOPIC, "broker": BROKER}.get(kind, {}).items():
        words = config.valid.words if isinstance(config.valid, OneOf) else ()
        manuals[name] = ConfigManual(
            config.doc,
            None if config.default is REQUIRED else text_of(config.default),
            ("true", "false") if config.type is Type.BOOLEAN else words,
            dict(config.synonyms),
        )
    return manuals


def _listed(table: Table) -> Collection[str]:
    return [name for name, config in table.items() if not config.internal]
