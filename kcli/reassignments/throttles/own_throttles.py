"""The throttles that this machine has set, in one file for each cluster (schemas/own-throttles.schema.json).

The marks in the cluster say which throttles are kcli's. This file adds what they cannot say: the rates that were
replaced, the brokers that have a throttle while they are down, and the marks that the cluster does not show.
"""

import json
import os
from collections.abc import Mapping
from functools import cache
from urllib.parse import quote

from kcli.client.model.moves import ConfigKey
from kcli.errors import ConfigurationError
from kcli.files import atomic_writes, user_directories
from kcli.printing import print_message
from kcli.reassignments.throttles.marks import OwnThrottle, OwnThrottles

# By path, what could not be written. A run on a read-only disk thus still restores its rates, unless it is killed.
_unwritten = dict[str, OwnThrottles]()


def read(cluster_id: str | None) -> OwnThrottles:
    """Without a readable file, this machine is like any other: it leaves a replacing rate as it is."""
    path = _path(cluster_id)
    if path in _unwritten:
        return _unwritten[path]
    try:
        with open(path, encoding="utf-8") as file:
            return dict(map(_parse_row, json.load(file)["throttles"]))
    except FileNotFoundError, NotADirectoryError:
        return {}
    except OSError, ValueError, TypeError, LookupError:
        _warn_once(f"{path} cannot be read, so this machine cannot restore the rates that it has replaced.")
        return {}


def update(
    cluster_id: str | None, new: Mapping[ConfigKey, OwnThrottle | None], previous: OwnThrottles | None = None
) -> None:
    """Save these throttles, and forget those that are None.

    previous  what the caller has read. A throttle that another process has saved since then stays
    """
    if not new:
        return

    def updated() -> OwnThrottles:
        present = read(cluster_id)
        accepted = {key: new[key] for key in new if previous is None or present.get(key) == previous.get(key)}
        return {key: throttle for key, throttle in {**present, **accepted}.items() if throttle}

    path = _path(cluster_id)
    try:
        with atomic_writes.lock_directory(os.path.dirname(path)):
            rows = [key._asdict() | throttle._asdict() for key, throttle in sorted(updated().items())]
            if rows:
                atomic_writes.replace_file(path, json.dumps({"throttles": rows}), secret=True)
            elif os.path.exists(path):
                os.remove(path)
        _unwritten.pop(path, None)
    except OSError as error:
        throttles = _unwritten[path] = updated()
        if any(throttle.replaced for throttle in throttles.values()):
            _warn_once(f"The replaced rates cannot be saved, so no later command can restore them: {error.strerror}.")


def _parse_row(row: dict[str, object]) -> tuple[ConfigKey, OwnThrottle]:
    match row:
        case {
            "kind": "broker" | "topic" as kind,
            "name": str(name),
            "config": str(config),
            "values": [str(), *_] as values,
            "is_seen": bool(is_seen),
            "replaced": str() | None as replaced,
        }:
            return ConfigKey(str(kind), name, config), OwnThrottle(tuple(map(str, values)), is_seen, replaced)
    raise ValueError(row)


def _path(cluster_id: str | None) -> str:
    try:
        directory = user_directories.state_directory()
    except ConfigurationError:  # a container without a home and with a read-only /tmp; no write succeeds there
        directory = os.devnull
    return os.path.join(directory, "throttles", f"{quote(cluster_id or 'unnamed', safe='')}.json")


@cache
def _warn_once(message: str) -> None:
    print_message(f"Warning: {message}")
