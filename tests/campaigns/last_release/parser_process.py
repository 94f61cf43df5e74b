"""Parses command lines with the kcli that is on PYTHONPATH, and runs none of them. `versions.Parser` starts it.

Each line of its input is a JSON request, and each line of its output the response. It must work with releases too, so
it watches click, to which all of them pass their lines, and it imports nothing from the tests.
"""

import contextlib
import io
import json
import os
import sys
from typing import Any
from unittest import mock

import click

from kcli import cli

# The manual's lines specify hosts, and some stop processes.
FORBIDDEN_EVENTS = ("socket.", "subprocess.", "os.exec", "os.fork", "os.kill", "os.posix_spawn", "os.system")


class Output(io.TextIOWrapper):
    """A standard stream in memory."""

    def __init__(self, *, is_terminal: bool) -> None:
        super().__init__(io.BytesIO(), encoding="utf-8", errors="backslashreplace", write_through=True)
        self._is_terminal = is_terminal

    def isatty(self) -> bool:
        return self._is_terminal

    def text(self) -> str:
        return self.buffer.getvalue().decode()


class Observer:
    """Records the command that a line selects and its values, before they are converted or get defaults."""

    def __init__(self) -> None:
        self._handle_parse_result = click.Parameter.handle_parse_result
        self._context: click.Context | None = None
        self._values: dict[str, list[str | None]] = {}
        self.options_by_command: dict[str, list[dict[str, Any]]] = {}

    def parse(self, words: list[str], *, is_terminal: bool) -> dict[str, Any]:
        self._context = None
        self._values = {}
        output = Output(is_terminal=is_terminal)
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            try:
                code = cli.run(words)
            except Exception as error:
                return {"command": None, "values": {}, "output": f"It crashes: {error!r}", "has_crashed": True}
        command = None if code or self._context is None else self._context.command_path
        if command and command not in self.options_by_command:
            self.options_by_command[command] = _options(self._context.command)
        return {"command": command, "values": self._values, "output": output.text(), "has_crashed": False}

    def on_parameter(self, parameter: click.Parameter, context: click.Context, parsed: Any, args: list[str]) -> Any:
        self._context = context
        value = parsed.get(parameter.name)
        name = max(parameter.opts, key=len) if isinstance(parameter, click.Option) else ""
        if isinstance(value, str | int | list | tuple):  # click has its own mark for a missing value
            values = value if isinstance(value, list | tuple) else [value]
            self._values.setdefault(name, []).extend(None if value is True else str(value) for value in values)
        return self._handle_parse_result(parameter, context, parsed, args)

    def on_invoke(self, context: click.Context) -> None:
        """Take the place of a command's body. Add the options that kcli has accepted, but has not passed to click."""
        if isinstance(context.command, click.Group) and context.invoked_subcommand:
            return
        if invocation := sys.modules.get("kcli.command_line.invocation"):
            given = invocation.current().given
            for name in given.names():
                self._values.setdefault(f"--{name}", [value or None for value in given.values(name)])


def _options(command: click.Command) -> list[dict[str, Any]]:
    """Describe the options of a command, and the spellings of other programs that it declares."""
    options = [
        {
            "spellings": [*sorted(option.opts, key=len, reverse=True), *option.secondary_opts],
            "is_flag": bool(option.is_flag or option.count),
            "choices": [*map(str, getattr(option.type, "choices", ()))],
        }
        for option in command.params
        if isinstance(option, click.Option)
    ]
    if spellings := getattr(command, "spellings", None):
        others = {name: "{" not in words for name, words in spellings.guessed.items()}
        others |= dict.fromkeys(spellings.old, False)
        options += [{"spellings": [name], "is_flag": is_flag} for name, is_flag in others.items()]
    return options


def _forbid_contact(event: str, arguments: object) -> None:
    if event.startswith(FORBIDDEN_EVENTS):
        raise RuntimeError(f"Parsing must not cause {event}")


def main() -> None:
    requests = os.fdopen(os.dup(0))
    responses = os.fdopen(os.dup(1), "w")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    sys.addaudithook(_forbid_contact)
    observer = Observer()
    with (
        mock.patch.object(click.Parameter, "handle_parse_result", lambda *args: observer.on_parameter(*args)),
        mock.patch.object(click.Command, "invoke", observer.on_invoke),
    ):
        for request in requests:
            response = {
                "source": cli.__file__,
                "parses": [
                    observer.parse(words, is_terminal=is_terminal) for words, is_terminal in json.loads(request)
                ],
                "options": observer.options_by_command,
                "commands": [*cli.COMMANDS],
            }
            responses.write(f"{json.dumps(response)}\n")
            responses.flush()


if __name__ == "__main__":
    main()
