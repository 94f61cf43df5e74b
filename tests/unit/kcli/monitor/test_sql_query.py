"""What an SQL query from the monitor's web page can access on the monitor's machine."""

import subprocess
import sys

import pytest

from kcli.commands.sql import database
from kcli.monitor import limited_process
from kcli.monitor.sql_query import query_environment

ENVIRONMENT = {"DB_PASSWORD": "a", "HTTP_PROXY": "b", "KAFKA_OPTS": "c", "PYTHONPATH": "d"}


@pytest.mark.parametrize(
    ("configs", "names"),
    [({}, {"PYTHONPATH"}), ({"security.protocol": "SASL_SSL"}, {"PYTHONPATH", "KAFKA_OPTS", "HTTP_PROXY"})],
)
def test_query_gets_only_the_env_vars_needed_for_python_and_authentication(configs, names):
    assert query_environment(ENVIRONMENT, configs).keys() & ENVIRONMENT.keys() == names


def test_duckdb_options_do_not_expose_the_home_directory_or_proxy_password(monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", "http://ann:private@127.0.0.1:1")
    monkeypatch.setenv("HOME", "/home/private")
    with database.open_database(None, read_only=True) as duck:
        assert duck.execute("SELECT name FROM duckdb_settings() WHERE value LIKE '%private%'").fetchall() == []


@pytest.mark.skipif(sys.platform == "darwin", reason="macOS has no such limit")
def test_query_process_cannot_allocate_more_than_the_memory_limit():
    program = [sys.executable, "-c", f"bytes({limited_process.MAX_MEMORY_BYTES})"]
    result = subprocess.run([sys.executable, "-m", limited_process.__name__, *program], capture_output=True, timeout=60)
    assert result.stderr.endswith(b"MemoryError\n")
