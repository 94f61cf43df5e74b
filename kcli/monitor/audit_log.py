"""The audit log: who has run which command from the page, and how it ended. One line of JSON for each event."""

import os
from typing import Any, NamedTuple

import orjson

from kcli.clock import wall_clock_ms
from kcli.errors import Failure
from kcli.text.format_timestamps import format_utc

READ_BYTES = 1 << 20  # the page shows the changes in this many bytes at the end of the file
STARTED = "started"
Row = dict[str, Any]


class AuditedCommand(NamedTuple):
    """A command run from the monitor's web page, with its user and client address.

    `id` links its lines in the audit log.
    """

    id: str
    user: str
    address: str
    cluster: str
    command: str
    target: str = ""  # earlier releases wrote none


class AuditLog:
    """An append-only log of the commands run from the monitor. The monitors of several clusters share one file."""

    def __init__(self, state_directory: str) -> None:
        self.path = os.path.join(state_directory, "monitor", "audit.jsonl")

    def add(self, command: AuditedCommand, event: str, **details: object) -> None:
        """Write a line to disk. Raises Failure."""
        now = format_utc(wall_clock_ms())
        line = orjson.dumps({"time": now, "event": event, **command._asdict(), **details})
        try:
            os.makedirs(os.path.dirname(self.path), exist_ok=True)
            with open(os.open(self.path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o600), "ab") as file:
                is_cut = file.tell() > 0 and os.pread(file.fileno(), 1, file.tell() - 1) != b"\n"  # by a full disk
                file.write(b"\n" * is_cut + line + b"\n")
                file.flush()
                os.fsync(file.fileno())
        except OSError as error:
            raise Failure(f"The audit log {self.path} cannot be written: {error.strerror}") from error

    def commands(self, cluster: str) -> list[Row]:
        """The last commands for a cluster, the newest first, with start time and last event. Raises Failure."""
        commands: dict[str, Row] = {}
        for entry in map(_parse, self._last_lines()):
            if entry and entry["cluster"] == cluster:
                commands[entry["id"]] = {**entry, "time": commands.get(entry["id"], entry)["time"]}
        return [*reversed(commands.values())]

    def _last_lines(self) -> list[bytes]:
        try:
            with open(self.path, "rb") as file:
                file.seek(max(0, os.fstat(file.fileno()).st_size - READ_BYTES))
                return file.read().splitlines()
        except FileNotFoundError:
            return []
        except OSError as error:
            raise Failure(f"The audit log {self.path} cannot be read: {error.strerror}") from error


def _parse(line: bytes) -> Row | None:
    """Parse an audit log line. Returns None if it is incomplete, as the first line that is read usually is."""
    try:
        entry = orjson.loads(line)
    except orjson.JSONDecodeError:
        return None
    entry = {**AuditedCommand._field_defaults, "summary": [], **entry} if isinstance(entry, dict) else {}
    return entry if entry.keys() >= {"time", "event", *AuditedCommand._fields} else None
