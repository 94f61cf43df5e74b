"""Options and fixtures for all tests: `--rewrite` for golden files, and a shared broker."""

import gc
import inspect
import os
import signal
from collections.abc import Iterator
from contextlib import closing

import pytest
from hypothesis import HealthCheck, settings

import tests.support.frozen_values  # noqa: F401
from kcli.system.limits import allow_open_files
from tests.sim.loop import simulate
from tests.support import watchdog
from tests.support.apache_kafka import kafka
from tests.support.running.calls import Calls
from tests.support.running.forks import ForkServer
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.thorough import TEST_SEED, tries

OPEN_FILES = 1024  # the default of Linux

# On a busy machine the first example alone may take seconds.
settings.register_profile(
    "kcli",
    max_examples=tries(20, thorough=100),
    derandomize=not TEST_SEED,
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("kcli")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rewrite", action="store_true", help="write what was printed into the golden files")
    parser.addoption("--kafka", action="store_true", help="let Apache Kafka be the broker of tests that take one")


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(watchdog)
    config.addinivalue_line("markers", "slow: computes for about a second or more, so `make quick` leaves it out")
    config.addinivalue_line("markers", "long: takes seconds or downloads, so `make smoke` runs it, not `make test`")
    config.addinivalue_line("markers", "kafka_python: connects with that client, whose unclosed sockets are ignored")
    # Restore the default signal handling: a shell makes background commands ignore these signals.
    for name, usual in (
        (signal.SIGINT, signal.default_int_handler),
        (signal.SIGHUP, signal.SIG_DFL),
        (signal.SIGTSTP, signal.SIG_DFL),
    ):
        if signal.getsignal(name) is signal.SIG_IGN:
            signal.signal(name, usual)
    # A shell on macOS allows 256 open files, and some tests play hundreds of brokers.
    allow_open_files(OPEN_FILES)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Use more workers than cores: tests spend a third of their time waiting for servers, except in `make quick`."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return cores + (1 if config.pluginmanager.has_plugin("tests.support.quick") else 2)


def pytest_itemcollected(item: pytest.Item) -> None:
    """kafka-python leaks a socket that is still connecting, or in its TLS handshake, when its client is closed."""
    if item.get_closest_marker("kafka_python"):
        item.add_marker(pytest.mark.filterwarnings("ignore:unclosed <(socket|ssl):ResourceWarning"))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Iterator[None]:
    """Collect kafka-python's leaked sockets while their warning is ignored, or else they would fail a later test."""
    try:
        return (yield)
    finally:
        if item.get_closest_marker("kafka_python"):
            gc.collect()


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Run the long test files, those with a timeout marker, first, so that no worker finishes long after the others."""
    if hasattr(config, "workerinput"):
        long_files = {item.path for item in items if item.get_closest_marker("timeout")}
        items.sort(key=lambda item: item.path not in long_files)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[None]:
    """Keep the garbage collector from examining all modules and thousands of tests again and again."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run an `async def test_...` in the simulator, where time passes only while everything waits."""
    if not inspect.iscoroutinefunction(pyfuncitem.obj):
        return None
    arguments = {name: pyfuncitem.funcargs[name] for name in pyfuncitem._fixtureinfo.argnames}
    simulate(pyfuncitem.obj(**arguments))
    return True


@pytest.fixture(scope="session", autouse=True)
def isolated_environment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Hide the developer's contexts, journals, local clusters and KCLI_* variables from all tests."""
    with pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith("KCLI_")]:
            patch.delenv(name)
        # Many containers set this, which hides the errors of buffered output.
        patch.delenv("PYTHONUNBUFFERED", raising=False)
        patch.setenv("XDG_CONFIG_HOME", str(tmp_path_factory.mktemp("config")))
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        yield


@pytest.fixture(scope="session", autouse=True)
def forked_brokers(isolated_environment: None, no_leftover_processes: None) -> Iterator[None]:
    """Let a `Broker` be formatted and started without importing its modules again, which is most of a start."""
    with closing(ForkServer("kcli")) as kcli, closing(ForkServer("kcli_server")) as server:
        Broker.fork_servers = {"kcli": kcli, "kcli_server": server}
        yield
        Broker.fork_servers = {}


@pytest.fixture
def rewrite(request: pytest.FixtureRequest) -> bool:
    return bool(request.config.getoption("--rewrite"))


@pytest.fixture(scope="session")
def calls() -> Iterator[Calls]:
    """A runner for calling kcli many times."""
    with Calls() as ready:
        yield ready


@pytest.fixture(scope="session")
def broker_kind(request: pytest.FixtureRequest) -> type[Node]:
    return kafka.KafkaBroker if request.config.getoption("--kafka") else Broker


@pytest.fixture(scope="session")
def broker(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Node]:
    """One broker process for all tests that need only one; each test uses separate topics."""
    # It is idle for most of the session, and would then write two empty metadata records each second.
    with broker_kind(tmp_path_factory.mktemp("broker"), {"metadata.max.idle.interval.ms": "5000"}) as running:
        yield running
