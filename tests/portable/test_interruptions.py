"""Ctrl-C ends every wait, and a killed run can be resumed."""

import json
import os
import socket
import subprocess
import sys
import time
from subprocess import PIPE

import pytest

from kcli.system.windows_api import CTRL_BREAK_EVENT, CTRL_CLOSE_EVENT
from tests.portable.installed import IS_WINDOWS, TIMEOUT_S, only_windows
from tests.portable.interrupts import INTERRUPTED, OWN_CONSOLE, interrupt

# With these, a wait that ignores Ctrl-C outlasts the test.
LONG_TIMEOUTS = """
request.timeout.ms=3600000
default.api.timeout.ms=3600000
socket.connection.setup.timeout.ms=3600000
socket.connection.setup.timeout.max.ms=3600000
schema.registry.http.read.timeout.ms=3600000
"""
# Wine sends neither event. In this imitation, a thread calls the console's handlers when standard input is closed.
KCLI_WITH_EVENT = """
import ctypes, os, threading
from kcli.__main__ import main
trigger = os.dup(0)
os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
threading.Thread(target=lambda: os.read(trigger, 1) or ctypes.windll.kernelbase.CtrlRoutine({event})).start()
main()
"""


def repeat_until(condition):
    """Each attempt runs a command, so no pause is needed."""
    deadline_s = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline_s


@pytest.mark.parametrize(
    ("line", "protocol"),
    [
        ("topics list -b {address}", "PLAINTEXT"),
        ("consume orders -b {address}", "SSL"),
        ("schemas list --schema-registry http://{address}", "PLAINTEXT"),
    ],
    ids=["response", "tls-handshake", "http"],
)
def test_ctrl_c_ends_the_wait_for_a_silent_server(kcli, home, line, protocol):
    (home / "client.properties").write_text(f"security.protocol={protocol}{LONG_TIMEOUTS}")
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(TIMEOUT_S)
        line = line.format(address=f"127.0.0.1:{server.getsockname()[1]}")
        with kcli.start(line, "--command-config=client.properties", **OWN_CONSOLE) as process:
            connection, _ = server.accept()
            with connection:
                assert connection.recv(1)
                assert interrupt(process) == INTERRUPTED


@only_windows
@pytest.mark.parametrize("event", [CTRL_BREAK_EVENT, CTRL_CLOSE_EVENT], ids=["ctrl-break", "closed-window"])
def test_after_a_console_event_a_consumer_commits_and_leaves_its_group(kcli, topic, event):
    kcli(f"produce {topic}", stdin=b"one\n")
    program = [sys.executable, "-c", KCLI_WITH_EVENT.format(event=event)]
    command = [*program, "consume", topic, "--from-beginning", "--group", topic]
    with subprocess.Popen(command, env=kcli.environment, stdin=PIPE, stdout=PIPE, stderr=PIPE) as consumer:
        assert consumer.stdout.readline() == b"one\n"
        consumer.stdin.close()
        assert consumer.wait(TIMEOUT_S) == INTERRUPTED
    (group,) = kcli.json(f"consumer-groups --describe --group {topic}")["groups"]
    assert (group["state"], group["offsets"][0]["committedOffset"]) == ("Empty", 1)


def test_a_benchmark_with_several_processes_reports_its_result_after_ctrl_c(kcli, topic):
    line = f"perf produce {topic} --producers 2 --num-records 100000 --throughput 100 --json"
    with open("result.json", "wb") as file, kcli.start(line, stdout=file, **OWN_CONSOLE) as benchmark:
        kcli(f"consume {topic} --from-beginning --max-messages 100")
        assert interrupt(benchmark) == INTERRUPTED
        assert b"Traceback" not in benchmark.stderr.read()
    with open("result.json", "rb") as file:
        assert ("load" in json.load(file)["machine"]) == (not IS_WINDOWS)


def test_a_paced_producer_stops_at_once_and_counts_the_lines_that_it_has_read(kcli, topic):
    with kcli.start(f"produce {topic} --rate 0.001", stdin=PIPE, **OWN_CONSOLE) as producer:
        producer.stdin.write(b"one\ntwo\nthree\n")
        kcli(f"consume {topic} --from-beginning --max-messages 1")
        assert interrupt(producer) == INTERRUPTED
        assert b"2 lines had been read from standard input, and were not sent." in producer.stderr.read()


def test_a_copy_locks_out_a_second_one_and_resumes_after_a_kill(kcli, topic):
    kcli(f"topics create {topic}-copy --partitions 1 --replication-factor 1")
    kcli(f"produce {topic}", stdin=b"one\ntwo\n")
    copy = f"copy {topic} --to-topic {topic}-copy"
    with kcli.start(copy, "--follow") as first:
        kcli(f"consume {topic}-copy --from-beginning --max-messages 2")
        assert "Another kcli copy is writing the same records" in kcli.error(copy)
        first.kill()
    kcli(f"produce {topic}", stdin=b"three\n")
    kcli(copy)
    assert kcli(f"consume {topic}-copy --from-beginning --until latest") == b"one\ntwo\nthree\n"


def test_a_reassignment_resumes_after_a_kill_and_after_ctrl_c(kcli, name, home):
    brokers = [broker["id"] for broker in kcli.json("brokers list")["brokers"]]
    if len(brokers) < 2:
        pytest.skip("This test needs two brokers.")
    source, target = brokers[:2]
    kcli(f"topics create {name} --replica-assignment {source}")
    kcli(f"produce {name}", stdin=b"".join(os.urandom(5000).hex().encode() + b"\n" for _ in range(1000)))
    plan = {"version": 1, "partitions": [{"topic": name, "partition": 0, "replicas": [target]}]}
    (home / "plan.json").write_text(json.dumps(plan))
    with kcli.start("reassign apply plan.json --throttle 10000") as killed:
        repeat_until(lambda: name.encode() in kcli("reassign --list"))
        killed.kill()
    with kcli.start("reassign apply plan.json --throttle 12345", **OWN_CONSOLE) as interrupted:
        repeat_until(lambda: b"=12345" in kcli(f"configs --describe --broker {target}"))
        assert interrupt(interrupted) == INTERRUPTED
    kcli("reassign apply plan.json --throttle 100MB")
    description = kcli(f"topics --describe --topic {name}").decode()
    assert f"Replicas: {target}\t" in description
    assert "throttled" not in description
