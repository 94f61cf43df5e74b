"""Scripts written for Kafka's tools: their calls wait for a broker that starts late, and are never prompted."""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.support.running.terminal import Terminal
from tests.support.servers.broker import Broker, RunningKcli, kcli
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.waiting import until

WAIT_S = 60
# Each call, with the notice that it prints while it waits.
EARLY_CALLS = {
    "kafka-topics.sh --create --if-not-exists --topic orders": "for up to 60 s",
    "kafka-topics.sh --list --command-property request.timeout.ms=2000": "for up to 60 s",
    "kafka-configs --describe --entity-type brokers": "for up to 60 s",
    "kafka-consumer-groups.sh --list --timeout 50000": "for up to 50 s",
    "kafka-console-producer.sh --topic events": "for up to 60 s",
    "kafka-console-consumer.sh --topic events --from-beginning --max-messages 1": "until a broker answers",
    "topics list --wait 1m": "for up to 60 s",
    "doctor offline --wait 55": "for up to 55 s",
    "lag --command-property default.api.timeout.ms=45000": "for up to 45 s",
    "produce events --max-block-ms 40000": "for up to 40 s",
}
RESET = "--group billing --topic orders --reset-offsets --to-earliest --execute"


def test_kafka_compatible_commands_wait_for_a_broker_that_starts_late(tmp_path: Path) -> None:
    broker = Broker(tmp_path, SMALL_INTERNAL_TOPICS)
    broker.format()
    address = ("--bootstrap-server", broker.bootstrap)
    assert kcli("topics", "list", *address).stderr.startswith(b"No broker answers at"), "kcli's own names do not wait"
    with ExitStack() as stack:
        running = {
            call: stack.enter_context(RunningKcli(*call.split(), *address, stdin=b"a record\n")) for call in EARLY_CALLS
        }
        until(lambda: all(b"Waiting" in process.stderr for process in running.values()), WAIT_S, "the notices")
        stack.callback(broker.stop)
        broker.start()
        for call, process in running.items():
            result = process.wait()
            assert result.returncode == 0, (call, result.stderr)
            notice = f"No broker answers at {broker.bootstrap}. Waiting {EARLY_CALLS[call]}."
            assert result.stderr.decode().splitlines()[0] == notice


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Broker]:
    """A broker with a topic, and a group that has read it."""
    with Broker(tmp_path_factory.mktemp("scripts"), SMALL_INTERNAL_TOPICS) as broker:
        for call in ("topics create orders", "produce orders", "consume orders -g billing --from-beginning --max 1"):
            assert kcli(*call.split(), "-b", broker.bootstrap, stdin=b"a record\n").returncode == 0
        yield broker


@pytest.fixture
def terminal() -> Iterator[Terminal]:
    terminal = Terminal()
    yield terminal
    terminal.close()
    os.close(terminal.theirs)


def captured(call: str, terminal: Terminal) -> subprocess.Popen[bytes]:
    """Start `output=$(CALL 2>&1)` on a terminal."""
    command = [sys.executable, "-m", "kcli", *call.split()]
    return subprocess.Popen(command, stdin=terminal.theirs, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@pytest.mark.parametrize(
    "call",
    [f"kafka-consumer-groups.sh {RESET}", "kafka-configs --alter --topic orders --add-config retention.ms=3600000"],
)
def test_kafka_script_names_do_not_prompt_on_a_terminal(broker: Broker, terminal: Terminal, call: str) -> None:
    with captured(f"{call} --bootstrap-server {broker.bootstrap}", terminal) as process:
        output, _ = process.communicate(timeout=WAIT_S)
    assert (process.returncode, terminal.look(), b"[y/N]" in output) == (0, b"", False)


def test_a_script_needs_yes_in_a_protected_context(broker: Broker, terminal: Terminal, tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    assert kcli("context", "set", "prod", "--bootstrap-server", broker.bootstrap, "--protected").returncode == 0
    with captured("kafka-topics.sh --create --topic guarded", terminal) as process:
        output, _ = process.communicate(timeout=WAIT_S)
    assert (process.returncode, terminal.look(), b"--yes" in output) == (1, b"", True)
    assert kcli("kafka-topics.sh", "--create", "--topic", "guarded", "--yes").stdout == b"Created topic guarded.\n"


def test_kcli_prompt_goes_to_the_terminal_even_if_output_is_captured(broker: Broker, terminal: Terminal) -> None:
    reset = RESET.replace("billing", "audit")
    with captured(f"consumer-groups {reset} --bootstrap-server {broker.bootstrap}", terminal) as process:
        terminal.shows(b"[y/N]")
        terminal.type(b"y\n")
        output, _ = process.communicate(timeout=WAIT_S)
    assert (process.returncode, b"[y/N]" in output) == (0, False)
