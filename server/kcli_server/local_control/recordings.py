"""The request recordings that this node writes, one for each watching program.

A watcher holds a lock on the file that specifies which requests to record. If the watcher is killed, its lock is
released, and the node ends that recording. Each request is a line of JSON, which is written before the response is
sent. `model/cluster_directory` defines the file names.
"""

import asyncio
import errno
import fcntl
import json
import logging
import os
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from io import FileIO
from typing import Any

from kcli_protocol.codec import Malformed
from kcli_server.interception.descriptions import describe_errors, describe_fields
from kcli_server.interception.selector import Selector
from kcli_server.local_control.exchange import Exchange
from kcli_server.model.cluster_directory import WATCHER, segment_name, segment_numbers
from kcli_server.net.service import Bytes

WATCHER_CHECK_S = 1.0
# A node keeps two segments of a recording, and deletes the older one when it begins a third.
SEGMENT_BYTES = 16 << 20
KEPT_SEGMENTS = 2
# The fields of a longer request are left out. Records do not count, as they are never shown.
MAX_FIELDS_BYTES = 1 << 20
RESPONDED = "answered"
NO_RESPONSE_EXPECTED = "no response expected"
CONNECTION_CLOSED = "connection closed"

log = logging.getLogger(__name__)


class Recording:
    def __init__(self, directory: str, node: int) -> None:
        """Read which requests to record from `directory`, and open this node's newest recording file there.

        Raises OSError.
        """
        self._directory = directory
        self._node = node
        with open(os.path.join(directory, WATCHER), encoding="utf-8") as file:
            options = json.load(file)
        self.selector = Selector.from_json(options["selector"])
        self.errors_only = bool(options["errors_only"])
        self._segment = max(segment_numbers(os.listdir(directory)).get(node, ()), default=0)
        self._file = self._open_segment()

    def write(self, line: bytes) -> None:
        """Append a line to the recording, unless the recording has ended since the request arrived."""
        if self._file.closed:
            return
        try:
            if self._file.tell() + len(line) > SEGMENT_BYTES:
                self._file.close()
                self._segment += 1
                with suppress(FileNotFoundError):
                    os.remove(os.path.join(self._directory, segment_name(self._node, self._segment - KEPT_SEGMENTS)))
                self._file = self._open_segment()
            if (written := self._file.write(line)) < len(line):
                self._file.truncate(self._file.tell() - written)
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        except OSError as error:
            log.warning("The recording in %s ends: %s", self._directory, error.strerror)
            self.close()

    def _open_segment(self) -> FileIO:
        return FileIO(os.path.join(self._directory, segment_name(self._node, self._segment)), "a")

    def close(self) -> None:
        self._file.close()


class Recordings:
    """This node's request recordings, in the directory `directory` of the cluster."""

    def __init__(self, directory: str, node: int, on_change: Callable[[], None]) -> None:
        self._directory = directory
        self._node = node
        self._on_change = on_change
        self._recordings: dict[str, Recording] = {}
        self._timer: asyncio.TimerHandle | None = None

    def __iter__(self) -> Iterator[Recording]:
        return iter(self._recordings.values())

    def reload(self) -> None:
        """Start recording requests for each program that is watching, and stop for programs that have ended.

        Runs again on a timer while any recording is open.
        """
        watched = []
        with suppress(FileNotFoundError):
            watched = [name for name in os.listdir(self._directory) if _is_watched(os.path.join(self._directory, name))]
        for name in self._recordings.keys() - watched:
            self._recordings.pop(name).close()
        for name in watched:
            # The watcher may have ended meanwhile.
            with suppress(FileNotFoundError):
                if name not in self._recordings:
                    self._recordings[name] = Recording(os.path.join(self._directory, name), self._node)
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(WATCHER_CHECK_S, self.reload) if watched else None
        self._on_change()

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        while self._recordings:
            self._recordings.popitem()[1].close()


def _is_watched(directory: str) -> bool:
    """Return whether the program that started a request recording is still running.

    If it was killed, delete the recording.
    """
    try:
        with open(os.path.join(directory, WATCHER), "rb") as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except FileNotFoundError, NotADirectoryError:
        return False
    shutil.rmtree(directory, ignore_errors=True)
    return False


def record(exchange: Exchange, recordings: Sequence[Recording], response: Bytes | None, *, is_closed: bool) -> None:
    """Write a completed request, with the errors in its response, to these request recordings.

    is_closed  whether the client connection was closed (after the response, if there is one)
    """
    duration_ns = exchange.duration_ns
    errors = {}
    if response:
        decoded = exchange.decode_response(response, with_records=False)
        errors = describe_errors(exchange.response_struct, decoded, exchange.topic_names)
    recordings = [recording for recording in recordings if errors or exchange.faults or not recording.errors_only]
    if not recordings:
        return
    try:
        fields = describe_fields(exchange.request_struct, exchange.request, exchange.topic_names)
    except Malformed:
        fields = None
    entry: dict[str, Any] = {
        "time_ns": exchange.received_ns,
        "node": exchange.broker.node_id,
        "client_id": exchange.header.client_id,
        "client_address": f"{exchange.client.host}:{exchange.client.port}",
        "principal": exchange.principal,
        "api": exchange.name,
        "version": exchange.version,
        "fields": fields,
        "error_rows": errors,
        "outcome": _outcome(exchange, response, is_closed=is_closed),
        "faults": exchange.faults,
        "duration_ms": round(duration_ns / 1e6, 3),
    }
    line = json.dumps(entry)
    if len(line) > MAX_FIELDS_BYTES:
        line = json.dumps(entry | {"fields": None, "error_rows": dict.fromkeys(errors, ())})
    for recording in recordings:
        recording.write(f"{line}\n".encode())


def _outcome(exchange: Exchange, response: Bytes | None, *, is_closed: bool) -> str:
    if response:
        # A held request is carried out even if its client has given up.
        return RESPONDED if exchange.client.connected else CONNECTION_CLOSED
    return CONNECTION_CLOSED if is_closed else NO_RESPONSE_EXPECTED
