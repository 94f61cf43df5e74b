"""The pytest plugin of `make quick`: no slow tests, and few seeds and examples of the random ones."""

import pytest
from hypothesis import settings

SEEDS = 2
EXAMPLES = 10


def pytest_configure(config: pytest.Config) -> None:
    settings.register_profile("quick", settings.get_profile("kcli"), max_examples=EXAMPLES)
    settings.load_profile("quick")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Leave out slow and long tests. Of a test with a parameter `seed`, keep the cases with its first seeds."""
    seeds_by_test: dict[str, list[object]] = {}
    selected, deselected = [], []
    for item in items:
        seed = item.callspec.params.get("seed") if hasattr(item, "callspec") else None
        first_seeds = seeds_by_test.setdefault(item.nodeid.partition("[")[0], [])
        if seed not in first_seeds and len(first_seeds) < SEEDS:
            first_seeds.append(seed)
        is_slow = item.get_closest_marker("slow") or item.get_closest_marker("long")
        (selected if seed in first_seeds and not is_slow else deselected).append(item)
    items[:] = selected
    config.hook.pytest_deselected(items=deselected)
