"""The node's end of the command channel: it takes commands from a directory, runs them, and writes replies.

The sender wakes the node with SIGURG, which a process ignores until it has a handler. A sender in another container
cannot send signals, so the node also lists the directory every UNSIGNALLED_S. `model/cluster_directory` has the
formats.
"""

import asyncio
import json
import logging
import os
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

from kcli_protocol.errors import Rejected
from kcli_server.model.cluster_directory import COMMAND_SUFFIX, REPLY_SUFFIX, UNFINISHED_SUFFIX

UNSIGNALLED_S = 1.0

log = logging.getLogger(__name__)


class CommandChannel:
    """Runs `kcli cluster` commands from a directory, concurrently, so that a long command does not block others.

    execute_change  takes a command's name and arguments, and returns a JSON-serializable result. It raises Rejected
                    with a
               message for the user
    """

    def __init__(self, directory: str, execute_change: Callable[[str, Mapping[str, Any]], Awaitable[object]]) -> None:
        self._directory, self._carry_out = directory, execute_change
        self._running: set[asyncio.Task[None]] = set()
        self._timer: asyncio.TimerHandle | None = None

    def receive(self) -> None:
        """Start the commands that are in the directory, and keep polling for more until `close`."""
        loop = asyncio.get_running_loop()
        if self._timer is not None:
            self._timer.cancel()
        self._timer = loop.call_later(UNSIGNALLED_S, self.receive)
        try:
            names = sorted(os.listdir(self._directory))
        except OSError:
            # The cluster's directory was removed or moved, so no process can send commands.
            return
        for name in names:
            if name.endswith(COMMAND_SUFFIX) and (text := self._take(os.path.join(self._directory, name))):
                task = loop.create_task(self._run_command(name.removesuffix(COMMAND_SUFFIX), text))
                self._running.add(task)
                task.add_done_callback(self._running.discard)

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        for task in self._running:
            task.cancel()

    def _take(self, path: str) -> bytes | None:
        """Read a command and remove it. Returns None if its sender has withdrawn it, or it cannot be read."""
        try:
            with suppress(FileNotFoundError), open(path, "rb") as file:
                os.remove(path)
                return file.read()
        except OSError as error:
            log.warning("Cannot read the command %s: %s", path, error.strerror)
        return None

    async def _run_command(self, command_id: str, text: bytes) -> None:
        try:
            command = json.loads(text)
            reply = json.dumps({"result": await self._carry_out(command["name"], command["arguments"])})
        except Rejected as rejection:
            reply = json.dumps({"error": rejection.message or rejection.code.name})
        except Exception as error:
            log.exception("The command %s failed", command_id)
            reply = json.dumps({"error": f"{type(error).__name__}: {error}"})
        self._write_reply(os.path.join(self._directory, command_id + REPLY_SUFFIX), reply)

    def _write_reply(self, path: str, reply: str) -> None:
        try:
            with open(path + UNFINISHED_SUFFIX, "w", encoding="ascii") as file:
                file.write(reply)
            os.replace(path + UNFINISHED_SUFFIX, path)
        except OSError as error:
            log.warning("Cannot write the reply %s: %s", path, error.strerror)
