"""Skips the tests that need Linux, or a program that is missing. The imitation of macOS skips them as a Mac does."""

import shutil
import sys

import pytest


def linux_only(reason: str) -> pytest.MarkDecorator:
    """Skip a test on other systems. The reason says what they lack."""
    return pytest.mark.skipif(sys.platform != "linux", reason=f"only on Linux: {reason}")


def need_program(name: str) -> str:
    """Return the path of a program, or skip the test if it is not installed."""
    __tracebackhide__ = True  # the summary then lists the caller
    return shutil.which(name) or pytest.skip(f"{name} is not on the PATH")
