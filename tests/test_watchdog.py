"""A run of the tests ends even if one of them hangs in C. Each case plants tests, and runs pytest on them."""

import json
import os
import subprocess
import sys

import pytest

from kcli.cluster import processes
from tests.support import ROOT
from tests.support.machines.systems import linux_only

HANGS = """
import ctypes, json, os, sys
import pytest
from kcli.cluster import processes

def deadlock():
    mutex, libc = ctypes.create_string_buffer(128), ctypes.PyDLL(None)  # PyDLL holds the interpreter lock
    libc.pthread_mutex_lock(mutex)
    libc.pthread_mutex_lock(mutex)

@pytest.fixture
def server():
    command = [sys.executable, "-c", "import signal; signal.alarm(600); signal.pause()"]
    process = processes.spawn(command, "log", ".", os.environ)
    with open("servers.jsonl", "a") as file:
        print(json.dumps(process), file=file)
    yield
    deadlock()

@pytest.mark.timeout(3, func_only=True)
def test_call(server):
    deadlock()

@pytest.mark.timeout(3, func_only=True)
def test_teardown(server):
    pytest.fail("planted", pytrace=False)
"""
BREAKPOINT = """
import pdb, pytest

def test_breakpoint():
    pdb.set_trace()

@pytest.mark.timeout(0.000001, func_only=True)
def test_after_the_breakpoint():
    assert sum(range(1_000_000))
"""


def run_pytest(directory, source, *options, typed=""):
    (directory / "test_planted.py").write_text(source)
    plugins = ["-p", "xdist.plugin", "-p", "pytest_timeout", "-p", "tests.support.watchdog"]
    return subprocess.run(
        [sys.executable, "-m", "pytest", *plugins, "--basetemp", directory / "temporary", *options],
        cwd=directory,
        env=os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        input=typed,
        capture_output=True,
        text=True,
        check=False,
    )


@linux_only("other systems initialize a mutex differently, and lack /proc")
@pytest.mark.parametrize("test", ["test_teardown", pytest.param("test_call", marks=pytest.mark.long)])
def test_a_hang_fails_the_run_with_its_name_and_stack_and_leaves_no_server(tmp_path, test):
    run = run_pytest(tmp_path, HANGS, "-n", "1", "--dist", "loadfile", f"test_planted.py::{test}")
    assert run.returncode == 1
    assert f"crashed while running 'test_planted.py::{test}'" in run.stdout
    assert " in deadlock\n" in run.stderr
    (server,) = (tmp_path / "servers.jsonl").read_text().splitlines()  # the test has not been repeated
    assert processes.wait_for_exit(processes.Process(*json.loads(server)), 60)


def test_no_timeout_ends_a_debugging_session(tmp_path):
    run = run_pytest(tmp_path, BREAKPOINT, typed="continue\n")
    assert (run.returncode, "2 passed" in run.stdout) == (0, True), run.stdout + run.stderr
