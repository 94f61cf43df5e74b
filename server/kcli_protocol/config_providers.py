"""Resolves `${provider:[path:]key}` placeholders in configs, which keep secrets out of config files (KIP-297).

config.providers=env,file
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
sasl.jaas.config=... username="${file:/run/secrets/kafka.properties:user}" password="${env:PASSWORD}";

If there is no value, Kafka uses the text `${...}` itself, for example as a password. Here that is an error.
Source: ConfigTransformer, and the three providers that come with Kafka.
"""

import posixpath
import re
from collections.abc import Callable, Mapping
from typing import NamedTuple

from kcli_protocol import java_patterns, properties

PACKAGE = "org.apache.kafka.common.config.provider."
ALLOWED = "allowlist.pattern"  # must match the whole name of a variable
MIN_HIDDEN_LENGTH = 4  # a shorter value, such as 1 or SSL, is more likely a word of the message than a secret
_VARIABLE = re.compile(r"\$\{([^}:]*):(?:([^}]*?):)?([^}]*)\}")
_CHOICES = r"(?-i:\b(?:one of|Choose from) (?:[A-Z][\w.-]*, )+[A-Z][\w.-]*)"


class ValueSources(NamedTuple):
    """Where providers find values: environment variables, and files. `read` raises OSError.

    placeholders  gets the placeholder of each value, for `hide_values`
    providers     by class, besides Kafka's own
    """

    environment: Mapping[str, str]
    read: Callable[[str], bytes]
    placeholders: dict[str, str] | None = None
    providers: Mapping[str, _Look] = {}


class BadProvider(ValueError):
    """A provider is not available, or has no such value. `config` is the name of the config that is wrong."""

    def __init__(self, config: str, message: str) -> None:
        super().__init__(message)
        self.config = config


_Look = Callable[[ValueSources, str, str, Mapping[str, str]], str | None]


def resolve_values(configs: Mapping[str, str], sources: ValueSources) -> Mapping[str, str]:
    """Return the configs with placeholders resolved and `config.providers*` removed. Raises BadProvider."""
    names = [name.strip() for name in configs.get("config.providers", "").split(",") if name.strip()]
    if not names:
        return configs
    providers = {name: _provider(name, configs, {**_PROVIDERS, **sources.providers}) for name in names}
    return {
        name: _resolve_placeholders(name, text, providers, sources)
        for name, text in configs.items()
        if not name.startswith("config.providers")
    }


def paths_of(class_name: str, configs: Mapping[str, str]) -> frozenset[str]:
    """The paths in all placeholders for the providers of a class."""
    return frozenset(
        match[2] or ""
        for text in configs.values()
        for match in _VARIABLE.finditer(text)
        if configs.get(f"config.providers.{match[1]}.class", "").strip() == class_name
    )


def hide_values(text: str, placeholders: Mapping[str, str]) -> str:
    """Replace provided values in a message by their placeholders.

    A message may have a value in another case, with escapes, or only one of its lines or list items.
    """
    spellings = {
        spelling.strip().lower(): placeholder
        for value, placeholder in placeholders.items()
        for spelling in (*re.split(r"[,\r\n]", value), repr(value.strip())[1:-1], value)
        if len(spelling.strip()) >= MIN_HIDDEN_LENGTH
    }
    if not spellings:
        return text
    # The longest comes first. Placeholders, the dotted names of configs, and lists of valid values stay as they are.
    values = "|".join(map(re.escape, sorted(spellings, key=len, reverse=True)))
    return re.sub(
        rf"(?i)(?<![^\W_])(?<!\w\.)({values})(?![^\W_]|\.[a-z])|\$\{{[^}}]*\}}|{_CHOICES}",
        lambda match: spellings.get(match[1].lower(), "(hidden)") if match[1] else match[0],
        text,
    )


def _resolve_placeholders(
    config: str, text: str, providers: Mapping[str, tuple[_Look, Mapping[str, str]]], sources: ValueSources
) -> str:
    def value(match: re.Match[str]) -> str:
        provider, path, key = match[1], match[2] or "", match[3]
        if provider not in providers:
            return match[0]
        read_value, parameters = providers[provider]
        try:
            text_value = read_value(sources, path, key, parameters)
        except (OSError, ValueError) as error:  # BadProperties, or an invalid allowlist.pattern
            reason = error.strerror if isinstance(error, OSError) else error
            raise BadProvider(config, f"{config}: cannot read the value of {match[0]}: {reason}") from error
        if text_value is None:
            raise BadProvider(config, f"{config}: there is no value for {match[0]}")
        if sources.placeholders is not None:
            sources.placeholders[text_value] = match[0]
        return text_value

    return _VARIABLE.sub(value, text)


def _provider(name: str, configs: Mapping[str, str], known: Mapping[str, _Look]) -> tuple[_Look, Mapping[str, str]]:
    config = f"config.providers.{name}.class"
    class_name = configs.get(config, "").strip()
    if class_name not in known:
        supported = f"Supported are {', '.join(sorted(known))}"
        raise BadProvider(
            config if class_name else "config.providers",
            f"{config}={class_name} is not supported. {supported}"
            if class_name
            else f"{config} is missing. {supported}",
        )
    prefix = f"config.providers.{name}.param."
    return known[class_name], {
        key.removeprefix(prefix): value for key, value in configs.items() if key.startswith(prefix)
    }


def _read_environment_variable(sources: ValueSources, path: str, key: str, parameters: Mapping[str, str]) -> str | None:
    allowed = parameters.get(ALLOWED)
    if path or (allowed is not None and not java_patterns.compile_pattern(allowed).fullmatch(key)):
        return None
    return sources.environment.get(key)


def _read_property(sources: ValueSources, path: str, key: str, parameters: Mapping[str, str]) -> str | None:
    return properties.parse_to_dict(sources.read(path)).get(key) if path and _allowed(path, parameters) else None


def _read_file(sources: ValueSources, path: str, key: str, parameters: Mapping[str, str]) -> str | None:
    """Return the contents of the file named `key` in directory `path`, or None if the path is not allowed."""
    if not path or not key or "/" in key or not _allowed(path, parameters):
        return None
    return sources.read(posixpath.join(path, key)).decode(errors="replace")


def _allowed(path: str, parameters: Mapping[str, str]) -> bool:
    """Whether a file is in one of the directories of `allowed.paths`, if that is set."""
    directories = [
        posixpath.normpath(directory) for directory in parameters.get("allowed.paths", "").split(",") if directory
    ]
    normal_path = posixpath.normpath(path)
    return not directories or any(
        f"{normal_path}/".startswith(f"{directory.rstrip('/')}/") for directory in directories
    )


_PROVIDERS: Mapping[str, _Look] = {
    f"{PACKAGE}EnvVarConfigProvider": _read_environment_variable,
    f"{PACKAGE}FileConfigProvider": _read_property,
    f"{PACKAGE}DirectoryConfigProvider": _read_file,
}
