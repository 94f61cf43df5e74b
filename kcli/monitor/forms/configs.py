"""Forms that change the configs of topics and brokers, and log levels."""

import re

from kcli.client.connection.properties import is_password
from kcli.client.model import ConfigResource
from kcli.client.model.quotas import Entity
from kcli.errors import UsageError
from kcli.monitor.forms.command import (
    MIN_BARE_NUMBER,
    SECRET_FILE,
    Fields,
    FormCommand,
    Words,
    byte_count,
    choice,
    duration_text,
    milliseconds,
    number,
    option,
    previewed,
    rate_text,
    text,
    topic_name,
)
from kcli.monitor.forms.targets import ShownConfigs, Target, config_target
from kcli.text.units import format_size

NAME = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.$-]*")
RETENTION_MS = ("retention.ms", "log.retention.ms")
NO_LIMIT = (1 << 63) - 1


def config_value(name: str, value: str) -> str:
    """Convert an entered config value to the broker's format: durations and sizes with units become plain numbers."""
    if name.endswith(".ms"):
        return str(milliseconds(value, MIN_BARE_NUMBER))
    if name == "request_percentage":
        return value.removesuffix("%").rstrip()
    return str(byte_count(value)) if name.endswith((".bytes", "_byte_rate")) else value


def config_meaning(name: str, value: str) -> Words:
    """Return a sentence that explains a duration or size config in readable units; nothing for other configs."""
    if name in RETENTION_MS:
        if int(value) < 0:
            return ("Records are not deleted because of their age.",)
        return (f"Records are deleted after {duration_text(int(value))}.",)
    for ending, as_text in ((".ms", duration_text), (".bytes", format_size), ("_byte_rate", rate_text)):
        if name.endswith(ending) and 0 <= int(value) < NO_LIMIT:
            return (f"{name} will be {as_text(int(value))}.",)
    return ()


def config_name(fields: Fields) -> str:
    name = text(fields, "setting", "Choose a config")
    if not NAME.fullmatch(name):
        raise UsageError(f"'{name}' is not a config name")
    return name


def alter_config(owner: ConfigResource | Entity, owner_options: Words, fields: Fields) -> FormCommand:
    """The command that sets the field `config` to `value`, or deletes it if `reset` is set."""
    name = config_name(fields)
    command = _config_command(("configs", "--alter", *owner_options), config_target(owner, name), name, fields)
    if owner == ConfigResource("broker", ""):
        command = command._replace(meaning=tuple(f"By default: {sentence}" for sentence in command.meaning))
    return command


def _config_command(words: Words, target: Target, name: str, fields: Fields) -> FormCommand:
    if fields.get("reset"):
        return previewed((*words, "--delete-config", name), target, f"Reset {target.name}?", confirmed=("--yes",))
    question = f"Change {target.name}?"
    if is_password(name):  # a typed @FILE would make kcli read a file of the monitor's machine
        command = previewed((*words, "--add-config", f"{name}={SECRET_FILE}"), target, question, can_undo=False)
        return command._replace(secret=fields.get("value", ""))
    value = config_value(name, text(fields, "value", "Enter a value"))
    if "[" in value or "]" in value:
        raise UsageError("Enter the value without brackets; separate the items of a list by commas")
    assignment = f"{name}=[{value}]" if "," in value or "=" in value else f"{name}={value}"
    meaning = config_meaning(name, value)
    return previewed((*words, "--add-config", assignment), target, question, confirmed=("--yes",), meaning=meaning)


def _topic_config(fields: Fields) -> FormCommand:
    topic = topic_name(fields)
    return alter_config(ConfigResource("topic", topic), option("--topic", topic), fields)


def _broker_config(fields: Fields) -> FormCommand:
    scopes = {"broker": _broker(fields), "cluster": ""}
    broker = choice(fields, "scope", scopes, "Choose whether it is for this broker or for all")
    return alter_config(ConfigResource("broker", broker), option("--broker", broker) or ("--broker-defaults",), fields)


def _log_level(fields: Fields) -> FormCommand:
    broker = _broker(fields)
    return alter_config(ConfigResource("broker-logger", broker), option("--broker-logger", broker), fields)


def _broker(fields: Fields) -> str:
    return number(fields, "broker", "Choose a broker")


def _copy_configs(fields: Fields) -> FormCommand:
    topics = topic_name(fields), topic_name(fields, "to")
    if any(topic.startswith("-") for topic in topics):
        raise UsageError("Configs cannot be copied from or to a topic whose name begins with '-'")
    configs = tuple(ShownConfigs(ConfigResource("topic", topic)) for topic in topics)
    target = Target(f"the configs of topic {topics[1]}", topics, configs)
    return previewed(("configs", "copy", *topics), target, f"Change the configs of {topics[1]}?", confirmed=("--yes",))


FORMS = {
    "topic-setting": _topic_config,
    "broker-setting": _broker_config,
    "log-level": _log_level,
    "copy-settings": _copy_configs,
}
