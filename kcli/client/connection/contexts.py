"""Contexts: named clusters, and the current one for command lines without an address.

# $XDG_CONFIG_HOME/kcli-kafka/config.toml
current = "prod"

[contexts.prod]
bootstrap-server = "a:9092,b:9092"
command-config = "/home/me/prod.properties"
schema-registry = "https://registry:8081"
placement-rules = "/home/me/placement.json"
throttle = "50MB"
protection = "read-only"
cluster-id = "MkU3OEVBNTcwNTJENDM2Qg"
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from kcli.errors import Setup, UnreadableFile
from kcli.files import user_folders
from kcli.text import spelling

SOURCE_KEYS = ("bootstrap-server", "command-config", "schema-registry")
PROTECTION = "protection"
CLUSTER_ID = "cluster-id"
PLACEMENT_RULES = "placement-rules"
THROTTLE = "throttle"
KEYS = (*SOURCE_KEYS, PLACEMENT_RULES, THROTTLE, PROTECTION, CLUSTER_ID)
DEFAULT_BOOTSTRAP = "localhost:9092"
BY_DEFAULT = "the default"
# Environment variables.
ADDRESS = "KCLI_BOOTSTRAP_SERVER"
CONFIG = "KCLI_COMMAND_CONFIG"  # the client properties that belong to ADDRESS
CHOSEN = "KCLI_CONTEXT"


class Contexts(NamedTuple):
    """The name of the current context, and for each context those settings of KEYS that are set."""

    current: str | None
    named: dict[str, dict[str, str]]


class ClusterSource(NamedTuple):
    """A source of address and login, with a description for messages. A context may have its address in its file."""

    description: str
    bootstrap: str | None
    config: str | None
    schema_registry: str | None = None
    context: str | None = None


def path() -> str:
    """The file with the contexts."""
    return os.path.join(user_folders.config_folder(), "config.toml")


def chosen_context(name: str | None = None) -> str | None:
    """The context for a command without an address: `name`, that of a variable, or the current one.

    None: there is none; a variable or the default has the address. Raises Setup: two variables name different clusters.
    """
    address = os.environ.get(ADDRESS)
    variable = os.environ.get(CHOSEN)
    if name is not None:
        return name
    if address and variable:
        raise Setup(f"{ADDRESS}={address} and {CHOSEN}={variable} both specify a cluster", "Unset one of them.")
    return None if address else variable or load().current


def cluster_source(name: str | None = None) -> ClusterSource:
    """The source of the cluster for a command without an address.

    Raises Setup: there is no such context, or two variables name different clusters.
    """
    context = chosen_context(name)
    if context is None:
        address = os.environ.get(ADDRESS)
        if not address:
            return ClusterSource(BY_DEFAULT, DEFAULT_BOOTSTRAP, None)
        return ClusterSource(ADDRESS, address, os.environ.get(CONFIG) or None)
    settings = settings_of(load(), context, f" (from {CHOSEN})" if name is None and os.environ.get(CHOSEN) else "")
    bootstrap, config, schema_registry = map(settings.get, SOURCE_KEYS)
    return ClusterSource(f"context '{context}'", bootstrap, config, schema_registry, context)


def marked_contexts() -> dict[str, dict[str, str]]:
    """The contexts that are read-only or protected."""
    return contexts_with(PROTECTION)


def contexts_with(key: str) -> dict[str, dict[str, str]]:
    """The contexts that have this setting, also those of a damaged file.

    A command that names its cluster by an address works without the file, and does not parse one without the setting.
    """
    try:
        data = _data()
    except Setup:
        return {}
    # UTF-16 has a zero beside each of these letters.
    if key.encode() not in data.replace(b"\0", b""):
        return {}
    try:
        named = parse_contexts(data).named
    except ValueError:
        named = read_damaged(data)[0].named
    return {name: settings for name, settings in named.items() if key in settings}


def leads_to(bootstrap: str) -> bool:
    """Whether a command without an address connects there."""
    try:
        return cluster_source().bootstrap == bootstrap
    except Setup:  # connecting reports it
        return False


def settings_of(contexts: Contexts, name: str, source: str = "") -> dict[str, str]:
    """The settings of a context. Raises Setup: there is none of this name; `source` ends the message."""
    if name in contexts.named:
        return contexts.named[name]
    advice = f"Known: {', '.join(sorted(contexts.named))}." if contexts.named else "Create one: kcli context set --help"
    raise Setup(f"There is no context '{name}'{source}", spelling.did_you_mean(name, contexts.named) or advice)


def complete_name(ctx: object, param: object, incomplete: str) -> list[str]:
    """The names that begin like this, for completion by a shell."""
    try:
        return [name for name in sorted(load().named) if name.startswith(incomplete)]
    except Setup:
        return []  # completion must not print errors


def load() -> Contexts:
    """Read the file. Raises Setup: it cannot be read, or has invalid contents."""
    data = _data()
    try:
        return parse_contexts(data)
    except ValueError as error:
        raise UnreadableFile(
            f"Cannot read {path()}: {error}", "To recover its readable parts: kcli context repair"
        ) from error


def parse_contexts(data: bytes) -> Contexts:
    """Read what the file holds. Raises ValueError."""
    if not data:
        return Contexts(None, {})
    document = _toml(_text(data))
    current = document.get("current")
    contexts = document.get("contexts", {})
    if not _are_contexts(contexts):
        raise ValueError(f"a context has {', '.join(KEYS)} as strings, and no other keys")
    if current is not None and current not in contexts:
        raise ValueError(f"the current context '{current}' is not in the file")
    return Contexts(current, contexts)


def read_damaged(data: bytes) -> tuple[Contexts, tuple[str, ...]]:
    """The contexts that can be read from a damaged file, line by line, and the lines that cannot be read."""
    current_context = None
    contexts = dict[str, dict[str, str]]()
    unreadable_lines = []
    heading = ""
    for line in _text(data, "replace").splitlines():
        is_heading = line.lstrip().startswith("[")
        heading = line if is_heading else heading
        try:
            document = _toml(line if is_heading else f"{heading}\n{line}")
        except ValueError:
            document = {"contexts": None}
        if not _are_contexts(document.get("contexts", {})) or not isinstance(document.get("current", ""), str):
            unreadable_lines.append(line)
            continue
        current_context = document.get("current", current_context)
        for name, settings in document.get("contexts", {}).items():
            contexts[name] = contexts.get(name, {}) | settings
    return Contexts(current_context if current_context in contexts else None, contexts), tuple(unreadable_lines)


def repair() -> tuple[Contexts, tuple[str, ...], str | None]:
    """Replace a damaged file. Returns its contexts, the unreadable lines, and the path of a copy of the old text.

    None: it was not damaged. Raises Setup.
    """
    with _writing():
        data = _data()
        try:
            return parse_contexts(data), (), None
        except ValueError:
            contexts, unreadable_lines = read_damaged(data)
        backup = f"{path()}.broken-{time.strftime('%Y%m%d-%H%M%S')}"
        with open(backup, "wb") as copy:
            copy.write(data)
        save(contexts)
        return contexts, unreadable_lines, backup


@contextmanager
def changing() -> Iterator[Contexts]:
    """The contexts, for a command that changes them: no other process of kcli writes them meanwhile. Raises Setup."""
    with _writing():
        yield load()


def save(contexts: Contexts) -> None:
    """Write the file atomically; a link to it is kept. To be called within `changing`. Raises Setup."""
    # Most calls only read the contexts.
    from kcli.files import atomic_writes

    lines = [] if contexts.current is None else [f"current = {_quoted(contexts.current)}"]
    for name, settings in sorted(contexts.named.items()):
        lines += ["", f"[contexts.{_quoted(name)}]", *(f"{key} = {_quoted(text)}" for key, text in settings.items())]
    with _errors_as_setup():
        os.makedirs(os.path.dirname(os.path.realpath(path())), exist_ok=True)
        atomic_writes.replace_file(path(), "\n".join(lines).lstrip("\n") + "\n")


@contextmanager
def _writing() -> Iterator[None]:
    from kcli.files import atomic_writes

    with _errors_as_setup(), atomic_writes.lock_folder(os.path.dirname(os.path.realpath(path()))):
        yield


@contextmanager
def _errors_as_setup() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise Setup(f"Cannot write {path()}: {error.strerror}") from error


def _data() -> bytes:
    """The bytes of the file; empty if it does not exist. Raises Setup."""
    try:
        with open(path(), "rb") as file:
            return file.read()
    except (FileNotFoundError, NotADirectoryError):
        return b""
    except OSError as error:
        raise UnreadableFile(f"Cannot read {path()}: {error.strerror}") from error


def _text(data: bytes, errors: str = "strict") -> str:
    import json  # it recognises UTF-16, which Windows' editors write

    try:
        return data.decode(json.detect_encoding(data), errors)
    except UnicodeDecodeError as error:
        raise ValueError("it is not in UTF-8") from error


def _toml(text: str) -> dict[str, Any]:
    """Parse a TOML text. Raises ValueError."""
    import tomllib  # most users do not have this file

    try:
        return tomllib.loads(text)
    except RecursionError as error:
        raise ValueError("it is nested too deeply") from error


def _are_contexts(value: object) -> bool:
    return isinstance(value, dict) and all(map(_is_context, value.values()))


def _is_context(settings: Any) -> bool:
    return isinstance(settings, dict) and all(k in KEYS and isinstance(v, str) for k, v in settings.items())


def _quoted(text: str) -> str:
    import json

    # With this exception, a JSON text is a TOML text.
    return json.dumps(text, ensure_ascii=False).replace("\x7f", "\\u007f")
