"""The HTTP routes and fields that the manual promises to scripts, and that the page does not use."""

import time
from collections.abc import Callable, Mapping
from contextlib import closing

from kcli.monitor.command_runner import ASKING, RUNNING
from kcli.monitor.endpoints import Endpoints
from kcli.monitor.forms.command import Fields
from kcli.monitor.json_output import Row
from kcli_protocol.records.batch import Record

RECORD_PARAMETERS = frozenset({"cluster", "name", "partition", "find"})
MAX_RECORDS = 20
MAX_CHARACTERS = 2_000
SEARCH_LIMIT_S = 10


class ScriptRoutes:
    """One cluster's HTTP endpoints for scripts. `allows_changes` is --allow-changes."""

    def __init__(self, endpoints: Endpoints, *, allows_changes: bool) -> None:
        self._endpoints = endpoints
        self._commands = endpoints.commands
        self._allows_changes = allows_changes

    def read_endpoints(self) -> Mapping[str, Callable[[Fields], Row]]:
        """Return the endpoints whose responses have more fields than the page needs."""
        return {"overview": self._overview, "topic": self._topic}

    def records(self, fields: Fields) -> Row:
        """Return a topic's newest records in one document, optionally filtered by the `partition` and `find` fields."""
        name = fields.get("name", "")
        partition = fields.get("partition", "")
        self._endpoints.queries.require_topic(name)
        selection = {"name": name, "text": fields.get("find", "")}
        if partition.isdecimal():
            selection["partition"] = partition
        records: list[Row] = []
        failed: list[str] = []
        is_complete = False
        deadline_s = time.monotonic() + SEARCH_LIMIT_S
        with closing(self._endpoints.queries.records(selection, _record)) as events:
            for event in events:
                records += event.get("records", ())
                failed += event.get("notices", ())
                is_complete |= event.get("cursor") == ""
                # The last event, which follows the search, can explain an empty result.
                if len(records) >= MAX_RECORDS or (is_complete and records):
                    break
                if not is_complete and time.monotonic() > deadline_s:
                    failed.append(f"The search was stopped after {SEARCH_LIMIT_S} s.")
                    break
        return {"records": records[:MAX_RECORDS], "failed": failed}

    def running(self, *, is_editor: bool) -> Row:
        """Return the status of the most recent command.

        Its output may contain secrets, so only editors get it.
        """
        change = self._commands.runner.latest
        if change is None:
            return {"line": None}
        status = change.status
        output = status.output + (f"{status.question} [y/N]: " if status.question else "")
        return {
            "line": change.audited.command,
            "output": output if is_editor else "",
            "asks": status.question is not None,
            "exitCode": None if status.state in (RUNNING, ASKING) else change.exit_code,
        }

    def _overview(self, fields: Fields) -> Row:
        return {**self._endpoints.overview(fields), "changeable": self._allows_changes}

    def _topic(self, fields: Fields) -> Row:
        topic = self._endpoints.topic(fields)
        name = fields["name"]
        config_values = self._endpoints.poll_loop.current_state().poll.configs.get(name, ())
        configs = [
            {"name": config.name, "value": config.value, "source": config.source}
            for config in config_values
            if not config.default
        ]
        describe = self._endpoints.command_line("configs", "--describe", "--topic", name)
        return {**topic, "settings": configs, "commands": {**topic["commands"], "settings": describe}}


def _record(partition: int, has_append_time: bool, record: Record) -> Row:
    return {
        "partition": partition,
        "offset": record.offset,
        "time": record.timestamp,
        "key": _text(record.key),
        "value": _text(record.value),
        "bytes": len(record.value or b""),
        "headers": [
            {"name": _text(name.encode(errors="surrogateescape")), "value": _text(value)}
            for name, value in record.headers
        ],
    }


def _text(data: bytes | None) -> str | None:
    if data is None:
        return None
    text = data[: 4 * MAX_CHARACTERS].decode(errors="backslashreplace")
    return text if len(text) <= MAX_CHARACTERS else f"{text[:MAX_CHARACTERS]}…"
