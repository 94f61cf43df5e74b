"""The pytest plugin. Its fixture `kcli_cluster` starts real Kafka clusters for a test, and stops them afterwards.

    def test_my_code(kcli_cluster):
        cluster = kcli_cluster(brokers=3)
        ...
        cluster.kill(0)

The report of a failed test gets a section for each of its clusters. Where kcli is installed, pytest loads this module
in every run. So `kcli.testing` is imported only when a test starts a cluster.

PYTEST_DONT_REWRITE: kcli's own assertions are no tests.
"""

import sys
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import ExitStack
from importlib.machinery import ModuleSpec, PathFinder
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from kcli.cluster.failure_report import FailureReport
    from kcli.testing import Cluster

# The reports of the running clusters, by the name of the fixture that has started them.
_reports: dict[str, list[FailureReport]] = {"kcli_cluster": [], "kcli_session_cluster": []}
PACKAGES = frozenset({"kcli", "kcli_protocol", "kcli_schemas", "kcli_security", "kcli_server"})
# pytest 8 evaluates the annotations of fixtures, but not the value of an alias, which names a class that is not loaded.
type ClusterFactory = Callable[..., Cluster]


class _PlainImports:
    """An import finder that keeps pytest from rewriting the assertions in kcli's modules, which takes a second."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path) if name.partition(".")[0] in PACKAGES else None


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    finder = _PlainImports()
    sys.meta_path.insert(0, finder)
    early_config.add_cleanup(lambda: sys.meta_path.remove(finder))


def _cluster_factory(fixture: str, temporary_directories: pytest.TempPathFactory) -> Iterator[ClusterFactory]:
    # The clusters end first: a report would wait for nodes that a test has left in a bad state.
    with ExitStack() as reports, ExitStack() as clusters:

        def make(**options: Any) -> Cluster:
            __tracebackhide__ = True
            from kcli.cluster.failure_report import FailureReport
            from kcli.cluster.local_cluster import LocalCluster
            from kcli.testing import Cluster

            cluster = clusters.enter_context(Cluster(temporary_directories.mktemp("kcli-cluster"), **options))
            report = FailureReport(LocalCluster(str(cluster.dir)))
            reports.callback(report.close)
            _reports[fixture].append(report)
            reports.callback(_reports[fixture].remove, report)
            return cluster

        yield make


@pytest.fixture
def kcli_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterFactory]:
    """Start a cluster for this test: `kcli_cluster(brokers=3, manifest="kafka.yaml")` returns a kcli.testing.Cluster.

    Its nodes are stopped after the test, whether the test passes or fails.
    """
    yield from _cluster_factory("kcli_cluster", tmp_path_factory)


@pytest.fixture(scope="session")
def kcli_session_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterFactory]:
    """Like `kcli_cluster`, but the clusters run until the end of the session. Use it in your own session fixtures."""
    yield from _cluster_factory("kcli_session_cluster", tmp_path_factory)


def _reports_of(item: pytest.Item) -> list[FailureReport]:
    return [report for fixture in getattr(item, "fixturenames", ()) for report in _reports.get(fixture, ())]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    for report in _reports_of(item):
        report.clear()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any]:
    test_report = (yield).get_result()
    if test_report.failed:
        for report in _reports_of(item):
            test_report.sections.append((f"kcli cluster in {report.cluster.path}", report.text()))


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Repeat the warnings about ignored broker configs, because pytest hides the output of tests that pass.

    A Python warning would fail test suites that turn warnings into errors.
    """
    lines = (line for report in terminalreporter.getreports("passed") for line in report.capstderr.splitlines())
    for warning in dict.fromkeys(line for line in lines if line.startswith("--config ")):
        terminalreporter.write_line(f"kcli cluster: {warning.removeprefix('--config ')}", yellow=True)
