"""What an SQL query from the monitor's web page can access on the monitor's machine."""

import pytest

from kcli.monitor.sql_query import query_environment
from kcli.sql import database

ENVIRONMENT = {"DB_PASSWORD": "a", "HTTP_PROXY": "b", "KAFKA_OPTS": "c", "PYTHONPATH": "d", "KUBECONFIG": "e"}


@pytest.mark.parametrize(
    ("configs", "names"),
    [
        ({}, {"PYTHONPATH"}),
        ({"security.protocol": "SASL_SSL"}, {"PYTHONPATH", "KAFKA_OPTS", "HTTP_PROXY"}),
        ({"kcli.proxy": "kubernetes://dev/kafka"}, {"PYTHONPATH", "KAFKA_OPTS", "HTTP_PROXY", "KUBECONFIG"}),
    ],
)
def test_query_gets_only_the_env_vars_needed_for_python_and_authentication(configs, names):
    assert query_environment(ENVIRONMENT, configs).keys() & ENVIRONMENT.keys() == names


def test_duckdb_options_do_not_expose_the_home_directory_or_proxy_password(monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", "http://ann:private@127.0.0.1:1")
    monkeypatch.setenv("HOME", "/home/private")
    with database.open_database(None, read_only=True) as duck:
        assert duck.execute("SELECT name FROM duckdb_settings() WHERE value LIKE '%private%'").fetchall() == []
