"""Reads the results that performance tools have printed with --output json."""

from collections.abc import Iterator
from typing import Any

from kcli.errors import ConfigurationError
from kcli.files import documents
from kcli.perf.client_option import KCLI

MAX_TOOL = "perf max"
TOOLS_WITH_CLIENT = ("producer-perf-test", "consumer-perf-test")
# No count or time of a run is larger, and sums of such numbers still fit into the 64 bits of a JSON integer.
MAX_MEASURED = 1 << 53
# Options and configs may have Java's largest long, for "no limit".
MAX_OPTION = 1 << 63
OPTION_SECTIONS = ("run", "client")


def load_result(path: str) -> dict[str, Any]:
    """Read the result of a run or of a search. Raises ConfigurationError."""
    result: dict[str, Any] = documents.load(path, "perf-result")
    documents.check(result, "output/perf" if result["tool"] == MAX_TOOL else f"output/{result['tool']}", path)
    for section, content in result.items():
        limit = MAX_OPTION if section in OPTION_SECTIONS else MAX_MEASURED
        for field, number in _numbers(section, content):
            if not abs(number) <= limit:
                raise ConfigurationError(
                    f"{path} is invalid", f"{field}: {number!s:.40} is too large for the result of a run"
                )
    if result["tool"] in TOOLS_WITH_CLIENT:
        result["run"].setdefault("client", KCLI)  # releases up to 0.5 had no --client
    return result


def _numbers(field: str, content: object) -> Iterator[tuple[str, float]]:
    """All numbers in a JSON value, each with its path."""
    if isinstance(content, int | float):
        yield field, content
    elif isinstance(content, dict | list):
        for step, part in content.items() if isinstance(content, dict) else enumerate(content):
            yield from _numbers(f"{field}.{step}", part)
