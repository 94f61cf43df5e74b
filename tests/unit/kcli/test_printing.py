import errno
import io
import os
from contextlib import closing, redirect_stderr, redirect_stdout
from io import StringIO

import pytest

from kcli.client.model import ConfigEntry
from kcli.commands.configs import views
from kcli.presentation import Presentation
from kcli.printing import (
    finish_output,
    presenting,
    print_message,
    print_result,
    print_stream,
    script_output,
    show_progress,
)
from tests.support.fake_admin.world import Script, run
from tests.support.machines.systems import linux_only
from tests.support.running.terminal import Terminal, TerminalText

TEXT = "GROUP\tSTATE\nevil\x1b]0;x\x07\tgn\u202eorder\n"


def test_control_characters_in_names_are_escaped_on_a_terminal() -> None:
    with closing(Terminal()) as terminal, os.fdopen(terminal.theirs, "w") as stream:
        with redirect_stdout(stream):
            print_result(TEXT, nl=False)
        terminal.shows(b"GROUP\tSTATE\r\nevil\\x1b]0;x\\x07\tgn\\u202eorder\r\n")


def test_names_in_a_pipe_are_unchanged() -> None:
    with redirect_stdout(StringIO()) as read:
        print_result(TEXT, nl=False)
    assert read.getvalue() == TEXT


@pytest.mark.parametrize(
    ("no_color", "printed"), [("", "x-stuck  \x1b[31mstuck\x1b[0m: 2"), ("1", "x-stuck  stuck: 2")]
)
def test_alarms_are_red_on_a_terminal_unless_no_color_is_set(monkeypatch, no_color: str, printed: str) -> None:
    monkeypatch.setenv("NO_COLOR", no_color)
    monkeypatch.setenv("TERM", "xterm")
    with redirect_stdout(TerminalText()) as terminal:
        print_result("x-stuck  stuck: 2", nl=False, alarms=["stuck"])
    assert terminal.getvalue() == printed


def test_control_characters_in_messages_and_progress_lines_are_escaped_on_a_terminal() -> None:
    with redirect_stderr(TerminalText()) as terminal:
        show_progress("Reading evil\x1b[2J")
        print_message("Group evil\x1b[2J is empty.")
    assert terminal.getvalue() == "\r\x1b[KReading evil\\x1b[2J\r\x1b[KGroup evil\\x1b[2J is empty.\n"


@pytest.mark.parametrize(
    ("wraps", "printed"), [(True, "The group has no\nactive members.\n"), (False, "The group has no active members.\n")]
)
def test_messages_are_wrapped_on_a_terminal_unless_that_is_turned_off(monkeypatch, wraps: bool, printed: str) -> None:
    monkeypatch.setenv("COLUMNS", "20")
    monkeypatch.setenv("TERM", "xterm")
    with redirect_stderr(TerminalText()) as terminal, script_output(not wraps):
        print_message("The group has no active members.")
    assert terminal.getvalue() == printed


@pytest.mark.parametrize(("output", "streams"), [("text", ("Querying\n", "")), ("json", ("", "Querying\n"))])
def test_messages_go_to_standard_error_if_the_output_format_is_machine_readable(
    capsys, output: str, streams: tuple[str, str]
) -> None:
    with presenting(Presentation(output)):
        print_message("Querying", on_stdout=True)
    assert capsys.readouterr() == streams


def test_a_closed_standard_error_fails_only_a_required_message() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "w") as stream, redirect_stderr(stream):
        with pytest.raises(BrokenPipeError):
            print_message("The plan", required=True)
        print_message("A note")


def unbuffered(file):
    return io.TextIOWrapper(io.FileIO(file, "w"), write_through=True)


def test_a_closed_output_ends_only_a_stream() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with unbuffered(writer) as stream, redirect_stdout(stream):
        print_result("The plan")
        with pytest.raises(BrokenPipeError):
            print_stream("A record")
        assert finish_output() is None


@linux_only("it writes to /dev/full")
def test_a_full_disk_is_reported_when_the_command_has_finished() -> None:
    with unbuffered("/dev/full") as stream, redirect_stdout(stream):
        print_result("The plan")
        print_result("Its result")
        assert finish_output().errno == errno.ENOSPC


@pytest.mark.parametrize(
    ("command", "columns"),
    [
        (["groups", "describe", "a\nb"], 80),
        (["configs", "history"], 80),
        (["configs", "history"], None),
    ],
)
def test_a_line_feed_in_a_name_does_not_begin_a_line(tmp_path, command, columns):
    script = Script(tmp_path)
    script("broker 1\ngroup g Classic consumer Empty")
    world = script.world
    world.groups["a\nb"] = world.groups["g"]._replace(id="a\nb")
    run(["configs", "--alter", "--group", "a\nb", "--add-config", "consumer.session.timeout.ms=50000"], world, tmp_path)
    out, _, code = run(command, world, tmp_path, columns=columns)
    assert code == 0
    assert "group a\\nb" in out.lower()


def test_a_line_feed_in_a_name_stays_in_the_title_of_its_configs():
    config = ConfigEntry("consumer.session.timeout.ms", "50000", "DYNAMIC_GROUP_CONFIG")
    assert views.configs("groups", {"a\nb": [config]}, every=True).startswith("Group a\\nb\n")
