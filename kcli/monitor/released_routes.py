"""The HTTP routes and fields of release 0.2 that the current page does not use. Scripts may still depend on them."""

import time
from collections.abc import Callable, Mapping
from contextlib import closing

from kcli.errors import Failure, UsageError
from kcli.monitor.command_requests import Editor
from kcli.monitor.command_runner import ASKING, RUNNING, Change
from kcli.monitor.endpoints import Endpoints
from kcli.monitor.forms import form_command
from kcli.monitor.forms.cluster import throttled
from kcli.monitor.forms.command import Fields, FormCommand
from kcli.monitor.json_output import Row
from kcli_protocol.records.batch import Record

RECORD_PARAMETERS = frozenset({"cluster", "name", "partition", "find"})
MAX_RECORDS = 20
MAX_CHARACTERS = 2_000
SEARCH_LIMIT_S = 10
UNDO_JOURNALS = {"undo": "consumer-groups", "rollback": "reassign-partitions"}


class AlreadyChanging(Failure):
    """Raised if a command is already running: the HTTP API of kcli 0.2 has no command ids, so it runs one at a time."""


class ReleasedRoutes:
    """The HTTP endpoints of kcli 0.2 for one cluster, kept for existing scripts.

    `allows_changes` is --allow-changes.
    """

    def __init__(self, endpoints: Endpoints, *, allows_changes: bool) -> None:
        self._endpoints = endpoints
        self._commands = endpoints.commands
        self._allows_changes = allows_changes
        self._own_change: Change | None = None

    def read_endpoints(self) -> Mapping[str, Callable[[Fields], Row]]:
        """Return the read-only 0.2 endpoints, whose responses also include the fields of the current endpoints."""
        return {"overview": self._overview, "topic": self._topic, "alike": self._alike, "line": self._line}

    def change_endpoints(self) -> Mapping[str, Callable[[Fields, Editor], Row]]:
        """Return the 0.2 endpoints for changes, which take POST requests with their fields in the URL and no body."""
        return {"run": self._run, "answer": self._reply_to_prompt, "stop": self._stop}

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

        The output of a command that the page started may contain secrets, so only editors get it.
        """
        change = self._commands.runner.latest
        if change is None:
            return {"line": None}
        status = change.status
        output = status.output + (f"{status.question} [y/N]: " if status.question else "")
        return {
            "line": change.audited.command,
            "output": output if is_editor or change is self._own_change else "",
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

    def _alike(self, fields: Fields) -> Row:
        differences = self._endpoints.queries.broker_differences(fields)
        return {**differences, "differing": differences["rows"]}

    def _line(self, fields: Fields) -> Row:
        return self._commands.show_command(fields, self._commands.command if "form" in fields else _order_command)

    def _run(self, fields: Fields, editor: Editor) -> Row:
        if self._own_change and self._own_change.status.state in (RUNNING, ASKING):
            raise AlreadyChanging("Another change is in progress", "Wait for it, or stop it.")
        if "line" in fields:
            command = self._commands.command({"form": "fix", "line": fields["line"]})._replace(question=None)
        else:
            command = _order_command(fields)
        self._own_change = self._commands.start(command, editor, fields)
        return self.running(is_editor=True)

    def _reply_to_prompt(self, fields: Fields, editor: Editor) -> Row:
        if self._own_change:
            self._commands.answer({**fields, "id": self._own_change.audited.id}, editor)
        return self.running(is_editor=True)

    def _stop(self, fields: Fields, editor: Editor) -> Row:
        if change := self._commands.runner.latest:
            change.stop()
        return self.running(is_editor=True)


def _order_command(fields: Fields) -> FormCommand:
    """Return the kcli command for a change request of the 0.2 HTTP API. Raises UsageError.

    The request's `order` field is the action, such as drain, balance or reset.
    """
    order = fields.get("order", "")
    if order in ("drain", "balance"):
        return form_command({**fields, "form": order})
    if order == "reset":
        topic, _, partitions = fields.get("topic", "").partition(":")
        target = dict.fromkeys(("time", "shift"), fields.get("value", ""))
        return form_command({**fields, **target, "form": order, "topic": topic, "partitions": partitions})
    if order not in UNDO_JOURNALS:
        raise UsageError("There is no such form")
    command = form_command({"form": "undo", "journal": UNDO_JOURNALS[order]})
    return throttled(command, fields) if order == "rollback" else command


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
