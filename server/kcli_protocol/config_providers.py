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
_VARIABLE = re.compile(r"\$\{([^}:]*):(?:([^}]*?):)?([^}]*)\}")


class ValueSources(NamedTuple):
    """Where providers find values: environment variables, and files. `read` raises OSError."""

    environment: Mapping[str, str]
    read: Callable[[str], bytes]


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
    providers = {name: _provider(name, configs) for name in names}
    return {
        name: _resolve_placeholders(name, text, providers, sources)
        for name, text in configs.items()
        if not name.startswith("config.providers")
    }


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
        return text_value

    return _VARIABLE.sub(value, text)


def _provider(name: str, configs: Mapping[str, str]) -> tuple[_Look, Mapping[str, str]]:
    config = f"config.providers.{name}.class"
    class_name = configs.get(config, "").strip()
    if class_name not in _PROVIDERS:
        supported = f"Supported are {', '.join(sorted(_PROVIDERS))}"
        raise BadProvider(
            config if class_name else "config.providers",
            f"{config}={class_name} is not supported. {supported}"
            if class_name
            else f"{config} is missing. {supported}",
        )
    prefix = f"config.providers.{name}.param."
    return _PROVIDERS[class_name], {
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
