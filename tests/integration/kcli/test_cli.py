"""kcli as a process: what it imports, its streams, and its exit codes."""

import os
import signal
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

import pytest

from kcli import KAFKA_VERSION, __version__
from kcli_protocol import kernels
from kcli_protocol.messages.metadata import MetadataResponse
from kcli_protocol.records import record_kernel
from tests.support.fake_brokers.scripted import SILENCE, ScriptedBroker
from tests.support.machines.systems import linux_only, need_program

ROOT = Path(__file__).parents[3]


def kcli(*args: str, **rest: Any) -> subprocess.Popen[str]:
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | rest
    return subprocess.Popen([sys.executable, "-m", "kcli", *args], cwd=ROOT, text=True, **pipes)


def test_help_of_one_command_imports_no_other(tmp_path: Path) -> None:
    code = (
        "import sys; from kcli.cli import run; run(['topics', '--help']); print(*sorted(sys.modules), file=sys.stderr)"
    )
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True)
    loaded = done.stderr.split()
    commands = [name for name in loaded if name.startswith("kcli.commands.")]
    assert {module.split(".")[2] for module in commands} == {"topics"}
    assert not {"kafka", "orjson", "yaml", "jsonschema", "ssl", "asyncio", "crc32c", "kcli_server"} & set(loaded)


def test_listing_topics_imports_no_heavy_modules() -> None:
    """Each of these imports adds 5 to 130 ms to startup."""
    code = "import sys; from kcli.cli import run; run(sys.argv[1:]); print(*sorted(sys.modules), file=sys.stderr)"
    with ScriptedBroker({"Metadata": MetadataResponse()}) as broker:
        host, port = broker.address
        line = ["topics", "--list", "--bootstrap-server", f"{host}:{port}"]
        result = subprocess.run(
            [sys.executable, "-c", code, *line], cwd=ROOT, capture_output=True, text=True, check=True
        )
    loaded = set(result.stderr.split())
    assert "kcli.client.admin.topics" in loaded
    assert not loaded & {
        "kcli.client.admin.groups",
        "kcli.client.admin.configs",
        "kcli.client.model.groups",
        "kcli_protocol.schema_text",
        "kcli.command_line.help_page",
        "kcli.command_line.completed_names",
        "kcli.files.atomic_writes",
        "kcli.text.shell_commands",
        "kcli.text.tables",
    }
    expensive = {
        "kafka",
        "re2",
        "crc32c",
        "kcli_server",
        "dataclasses",
        "orjson",
        "yaml",
        "jsonschema",
        "ssl",
        "asyncio",
        "logging",
    }
    assert not loaded & (expensive | {"encodings.idna"})


@pytest.mark.parametrize(
    ("line", "unneeded"),
    [("groups list", "kcli.list_view"), ("consumer-groups --list", "kcli.list_view"), ("lag --interval 0", "tabulate")],
)
def test_a_list_of_groups_in_a_pipe_imports_only_what_it_prints_with(line: str, unneeded: str) -> None:
    code = "import sys; from kcli.cli import run; run(sys.argv[1:]); print(*sorted(sys.modules), file=sys.stderr)"
    with ScriptedBroker({"Metadata": MetadataResponse()}) as broker:
        host, port = broker.address
        words = [*line.split(), "--bootstrap-server", f"{host}:{port}"]
        result = subprocess.run(
            [sys.executable, "-c", code, *words], cwd=ROOT, capture_output=True, text=True, check=True
        )
    loaded = result.stderr.split()
    assert "kcli.client.admin.groups" in loaded
    assert unneeded not in loaded


@pytest.mark.parametrize("args", [["--version"], ["--version", "--debug"]])
def test_version_option_prints_the_kcli_and_kafka_versions(args: list[str]) -> None:
    line = f"kcli {__version__} (Kafka {KAFKA_VERSION} tools)"
    interpreted = f"{line} [interpreted kernels]\n", f"{kernels.INTERPRETED}\n{kernels.HOW_TO_COMPILE}\n"
    is_compiled = not record_kernel.__file__.endswith(".py")
    assert kcli(*args).communicate() == ((f"{line}\n", "") if is_compiled else interpreted)


def test_internal_error_prints_no_traceback_without_debug() -> None:
    code = "import sys, kcli.cli, kcli.__main__ as program; kcli.cli.run = None; program.main()"
    results = [
        subprocess.run([sys.executable, "-c", code, *args], cwd=ROOT, capture_output=True, text=True)
        for args in (["topics"], ["topics", "--debug"])
    ]
    assert [result.returncode for result in results] == [1, 1]
    assert results[0].stderr.splitlines() == [
        "kcli failed unexpectedly: TypeError: 'NoneType' object is not callable",
        "Run it with --debug to see where.",
    ]
    assert "Traceback" in results[1].stderr


@pytest.mark.parametrize(
    ("trouble", "message"),
    [("int('9' * 5000)", "A number with more than 4300 digits is too large"), ("bytes(1 << 62)", "not enough memory")],
)
def test_too_large_numbers_are_errors_and_not_bugs(trouble: str, message: str) -> None:
    code = f"import kcli.cli, kcli.__main__ as program; kcli.cli._invoke = lambda *_: {trouble}; program.main()"
    ended = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True)
    assert ended.returncode == 1
    assert message in ended.stderr
    assert "unexpectedly" not in ended.stderr


def test_a_closed_pipe_is_not_an_error() -> None:
    """`kcli ... | head -1` ends without an error."""
    reading, writing = os.pipe()
    os.close(reading)
    with kcli("topics", "--help", stdout=writing) as process:
        os.close(writing)
        assert process.communicate()[1] == ""
    assert process.returncode == 0


NEEDS_DEV_FULL = linux_only("it writes to /dev/full")


@NEEDS_DEV_FULL
def test_a_full_disk_is_reported_in_one_line() -> None:
    with open("/dev/full", "w") as full:
        done = subprocess.run([sys.executable, "-m", "kcli", "topics", "--help"], stdout=full, stderr=subprocess.PIPE)
    assert (done.returncode, done.stderr) == (1, b"Cannot write: No space left on device\n")


def test_ctrl_c_ends_with_130_and_no_traceback() -> None:
    requested = threading.Event()

    def fall_silent(_: Any) -> str:
        requested.set()
        return SILENCE

    with ScriptedBroker({"Metadata": fall_silent}) as broker:
        host, port = broker.address
        with kcli("topics", "--list", "--bootstrap-server", f"{host}:{port}") as process:
            assert requested.wait(60)
            process.send_signal(signal.SIGINT)
            assert process.communicate() == ("", "")
    assert process.returncode == 130


INTERRUPTED_START = """
import os, sys

def press_ctrl_c(*arguments):
    raise KeyboardInterrupt

class Finalized:
    __del__ = press_ctrl_c

class Member:
    __set_name__ = press_ctrl_c

def at_import(event, arguments):
    if event == "import" and arguments[0] not in imported:
        imported.add(arguments[0])
        if len(imported) == {number}:
            {action}

imported = set()
sys.addaudithook(at_import)
from kcli.__main__ import main
main()
"""


def start_with(action: str, number: int) -> subprocess.CompletedProcess[str]:
    """Run `action` at an import of `kcli --version`. The first two are those of the package and its entry point."""
    code = INTERRUPTED_START.format(action=action, number=number)
    command = [sys.executable, "-S", "-c", code, "--version"]
    return subprocess.run(command, cwd=ROOT, env=os.environ | {"PYTHONPATH": "server"}, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("action", "number"),
    [("press_ctrl_c()", 3), ("Finalized()", 3), ("type('Owner', (), {'member': Member()})", 3), ("press_ctrl_c()", 15)],
    ids=["first import", "finalizer", "new class", "later import"],
)
def test_ctrl_c_during_the_start_ends_with_130_and_no_traceback(action: str, number: int) -> None:
    result = start_with(action, number)
    assert (result.returncode, result.stdout, result.stderr) == (130, "", "")


def test_another_error_of_a_finalizer_is_printed_and_ignored() -> None:
    result = start_with("type('Broken', (), {'__del__': lambda self: 1 / 0})()", 3)
    assert (result.returncode, "ZeroDivisionError" in result.stderr) == (0, True)


INTERRUPTED_NOTICE = """
import sys
from kcli.system.startup import prepare_streams

def press_ctrl_c(frame, event, function):
    if event == "c_return" and function.__name__ == "write":
        raise KeyboardInterrupt

prepare_streams()
try:
    sys.setprofile(press_ctrl_c)
    print("Waiting for new records.\\n", end="", file=sys.stderr)
except KeyboardInterrupt:
    print("No records were read.", file=sys.stderr)
"""


def test_a_message_is_not_repeated_if_ctrl_c_arrives_while_it_is_written() -> None:
    result = subprocess.run([sys.executable, "-c", INTERRUPTED_NOTICE], cwd=ROOT, capture_output=True, text=True)
    assert result.stderr == "Waiting for new records.\nNo records were read.\n"


NO_PRINCIPAL = "Error while executing ACL command: expected a string in format principalType:principalName but got ann"


def shell(line: str, directory: Path, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a command line in a shell whose `kcli` is this checkout's."""
    command = f'kcli() {{ "{sys.executable}" -m kcli "$@"; }}; {line}'
    variables = {**os.environ, "PYTHONPATH": str(ROOT), "XDG_CONFIG_HOME": str(directory), **environment}
    return subprocess.run(
        [need_program("bash"), "-c", command], cwd=directory, env=variables, capture_output=True, text=True
    )


@pytest.mark.parametrize(
    ("line", "code", "message"),
    [
        ("kcli context set a --bootstrap-server a:1 >&-", 0, ""),
        ("kcli context set a --bootstrap-server a:1 2>&- >/dev/null", 0, ""),
        ("kcli context set a --bootstrap-server a:1 <&- >&- 2>&-", 0, ""),
        ("kcli --version >&-", 0, ""),
        pytest.param("kcli --version >/dev/full", 1, "Cannot write: No space left on device\n", marks=NEEDS_DEV_FULL),
        pytest.param(
            "kcli topics --help >/dev/full", 1, "Cannot write: No space left on device\n", marks=NEEDS_DEV_FULL
        ),
        pytest.param("kcli nonsense 2>/dev/full", 1, "", marks=NEEDS_DEV_FULL),
        pytest.param(
            "kcli acls --add --allow-principal ann --topic t >/dev/full",
            1,
            f"{NO_PRINCIPAL}\nCannot write: No space left on device\nWrite User:ann for a user.\n",
            marks=NEEDS_DEV_FULL,
        ),
    ],
)
def test_closed_or_full_streams_do_not_change_the_exit_code(tmp_path: Path, line: str, code: int, message: str) -> None:
    result = shell(line, tmp_path)
    assert (result.returncode, result.stderr) == (code, message)


def test_connections_never_reuse_the_descriptor_of_a_closed_stream(tmp_path: Path) -> None:
    """Otherwise the printed text would be sent to a broker."""
    code = "import os; from kcli.system.startup import prepare_streams as p; p(); print(os.open('/dev/null', 0) > 2)"
    result = shell(f'"{sys.executable}" -c "{code}" 2>&- <&-', tmp_path)
    assert result.stdout == "True\n"


def test_a_deleted_current_directory_is_reported(tmp_path: Path) -> None:
    result = shell("mkdir gone; cd gone; rmdir ../gone; kcli context set a --command-config x", tmp_path)
    assert (result.stderr.splitlines()[-2:], result.returncode) == (
        ["The current directory no longer exists", "Change to another directory: cd"],
        1,
    )


def test_a_link_with_the_name_of_a_script_runs_that_tool(tmp_path: Path) -> None:
    script = tmp_path / "kafka-topics.sh"
    # The first line of a script cannot name a path with blanks.
    script.write_text(f"#!/usr/bin/env {Path(sys.executable).name}\nfrom kcli.__main__ import main\nmain()\n")
    script.chmod(0o755)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    assert shell("./kafka-topics.sh --version", tmp_path, PATH=path).stdout == f"{KAFKA_VERSION}\n"


def test_characters_that_the_terminal_lacks_are_escaped(tmp_path: Path) -> None:
    line = "kcli context set ☺ --bootstrap-server a:1 >/dev/null; PYTHONIOENCODING=latin-1 kcli context list"
    assert shell(line, tmp_path).stdout == "* \\u263a\ta:1\n"


def test_names_that_are_not_utf8_are_shown_as_bytes(tmp_path: Path) -> None:
    for line in ("topics --create --topic $'k\\xf6ln'", "context set $'k\\xf6ln' --bootstrap-server a:1"):
        result = shell(f"kcli {line}", tmp_path, KCLI_BOOTSTRAP_SERVER="localhost:1")
        assert r"'k\xf6ln'" in result.stderr
        assert "is not valid UTF-8" in result.stderr
        assert result.returncode == 1
