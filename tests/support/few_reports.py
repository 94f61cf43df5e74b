"""A pytest plugin for the workers of xdist: for a test that passes, they send only the report of its call.

xdist encodes and decodes all reports in Python, which takes longer than pytest's own work for a test.
"""

import pytest
from _pytest.runner import runtestprotocol

NOTABLE_S = 0.1  # a longer setup or teardown is still reported, for --durations


def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool:
    reports = runtestprotocol(item, log=False, nextitem=nextitem)
    has_passed = all(report.passed for report in reports)
    for report in reports:
        if not has_passed or report.when == "call" or report.duration >= NOTABLE_S:
            item.ihook.pytest_runtest_logreport(report=report)
    return True
