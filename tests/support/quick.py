"""The pytest plugin of `make quick`: no processes, the first seeds of a random test, and few examples of a property."""

import os
import subprocess
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from hypothesis import settings

SEEDS = 2
EXAMPLES = 10
REASON = "it starts a process"

process_was_rejected = threading.Event()


def pytest_configure(config: pytest.Config) -> None:
    # A test that is skipped at the start of a process leaves the files for that process open.
    config.addinivalue_line("filterwarnings", "ignore::ResourceWarning")
    settings.register_profile("quick", settings.get_profile("kcli"), max_examples=EXAMPLES)
    settings.load_profile("quick")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Leave out slow tests. Of a test with a parameter `seed`, keep the cases with its first seeds."""
    seeds_by_test: dict[str, list[object]] = {}
    selected, deselected = [], []
    for item in items:
        seed = item.callspec.params.get("seed") if hasattr(item, "callspec") else None
        first_seeds = seeds_by_test.setdefault(item.nodeid.partition("[")[0], [])
        if seed not in first_seeds and len(first_seeds) < SEEDS:
            first_seeds.append(seed)
        (selected if seed in first_seeds and not item.get_closest_marker("slow") else deselected).append(item)
    items[:] = selected
    config.hook.pytest_deselected(items=deselected)


@pytest.fixture(scope="session", autouse=True)
def no_processes() -> Iterator[None]:
    """Skip a test as soon as it starts a process, so that no list of such tests has to be maintained."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(subprocess.Popen, "__init__", _skipping(subprocess.Popen.__init__))
        patch.setattr(os, "posix_spawn", _skipping(os.posix_spawn))
        yield


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Iterator[None]:
    """Skip a test that failed because an event loop swallowed the skip exception raised when it started a process."""
    process_was_rejected.clear()
    try:
        return (yield)
    except Exception:
        if process_was_rejected.is_set():
            pytest.skip(REASON)
        raise


def _skipping(start_process: Callable[..., Any]) -> Callable[..., Any]:
    def start_or_skip(*args: Any, **options: Any) -> Any:
        # An exception in another thread would not end the test.
        if threading.current_thread() is threading.main_thread():
            process_was_rejected.set()
            pytest.skip(REASON)
        return start_process(*args, **options)

    return start_or_skip
