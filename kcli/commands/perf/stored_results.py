"""Reads the results that performance tools have printed with --output json."""

from typing import Any

from kcli.files import documents

MAX_TOOL = "perf max"


def load_result(path: str) -> dict[str, Any]:
    """Read the result of a run or of a search. Raises Setup."""
    result: dict[str, Any] = documents.load(path, "perf-result")
    documents.check(result, "output/perf" if result["tool"] == MAX_TOOL else f"output/{result['tool']}", path)
    return result
