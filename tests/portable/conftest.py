"""The options that specify the clusters, and a separate user for each test."""

import os
import signal
import uuid

import pytest

from tests.portable.installed import Kcli


def pytest_addoption(parser):
    parser.addoption("--bootstrap-server", help="a cluster without authentication")
    parser.addoption("--secure-bootstrap-server", help="a cluster with TLS, SASL, ACLs and a schema registry")
    parser.addoption("--secure-config", type=os.path.abspath, help="the client properties of its super user")


def pytest_configure():
    # A background job of a script ignores Ctrl-C, and the commands that it starts would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    """An empty home directory, which is also the current directory. Its name needs quotes in every shell."""
    directory = tmp_path / "Zoë's home"
    directory.mkdir()
    monkeypatch.chdir(directory)
    for variable in [variable for variable in os.environ if variable.startswith(("KCLI_", "XDG_", "PYTHONUTF8"))]:
        monkeypatch.delenv(variable)
    monkeypatch.delenv("CI", raising=False)
    monkeypatch.setenv("HOME", str(directory))
    monkeypatch.setenv("USERPROFILE", str(directory))
    return directory


@pytest.fixture
def kcli(request, home):
    """The command, for the cluster without authentication."""
    address = request.config.getoption("--bootstrap-server")
    if not address:
        pytest.exit("Specify a cluster for these tests with --bootstrap-server HOST:PORT.", pytest.ExitCode.USAGE_ERROR)
    return Kcli({"KCLI_BOOTSTRAP_SERVER": address})


@pytest.fixture
def secure_kcli(request, home):
    """The command, for the cluster with TLS and SASL."""
    address = request.config.getoption("--secure-bootstrap-server")
    config = request.config.getoption("--secure-config")
    if not (address and config):
        pytest.skip("This test needs --secure-bootstrap-server and --secure-config.")
    return Kcli({"KCLI_BOOTSTRAP_SERVER": address, "KCLI_COMMAND_CONFIG": config})


@pytest.fixture
def name():
    """A name for topics and groups that no earlier run has used."""
    return f"portable-{uuid.uuid4().hex[:12]}"


@pytest.fixture
def topic(kcli, name):
    """A new topic with one partition and one replica."""
    kcli(f"topics create {name} --partitions 1 --replication-factor 1")
    return name
