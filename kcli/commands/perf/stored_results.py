"""Reads the results that performance tools have printed with --output json."""

import json
import re
import sys
from collections.abc import Iterator
from typing import Any

from kcli.errors import ConfigurationError
from kcli.files import documents
from kcli.perf.client_option import KCLI
from kcli.perf.latency_kinds import MAX_TOOL

STDIN = "-"
TOOLS_WITH_CLIENT = ("producer-perf-test", "consumer-perf-test")
OTHER_TOOL = {"tool": "This is not a result of perf produce, perf consume or perf max."}
# No count or time of a run is larger, and sums of such numbers still fit into the 64 bits of a JSON integer.
MAX_MEASURED = 1 << 53
# Options and configs may have Java's largest long, for "no limit".
MAX_OPTION = 1 << 63
OPTION_SECTIONS = ("run", "client")
# A worker prints the first line of its result when it starts. If it is killed, nothing else follows.
UNFINISHED = re.compile(r"\{\s*(?=\{|$)")


def load_result(path: str) -> dict[str, Any]:
    """Read the result of a run or of a search. Raises ConfigurationError."""
    (name, result), *others = load_results(path)
    if others:
        raise ConfigurationError(f"{path} holds several results.", "Combine them with 'kcli perf merge'.")
    if result is None:
        raise ConfigurationError(f"The run of {name} failed or has not ended.", "See its standard error.")
    return result


def load_results(path: str) -> list[tuple[str, dict[str, Any] | None]]:
    """Read the concatenated results in a file or in standard input, each with a name. Raises ConfigurationError.

    A result is None if its worker did not finish it.
    """
    source = "standard input" if path == STDIN else path
    advice = "The result of a run has a few kB."
    if path == STDIN:
        data = documents.read_limited(sys.stdin.buffer, source, documents.MAX_BYTES, advice)
    else:
        data = documents.read_bytes(path, documents.MAX_BYTES, advice)
    parts = _split_documents(data)
    names = [f"result {number} of {source}" for number in range(1, len(parts) + 1)] if parts[1:] else [source]
    return [
        (name, None if part is None else _checked(documents.parse(part, "perf-result", name, lacking=OTHER_TOOL), name))
        for name, part in zip(names, parts, strict=True)
    ]


def _split_documents(data: bytes) -> list[bytes | None]:
    """Split concatenated JSON documents. An invalid rest is the last part, so that parsing it explains the mistake."""
    parts: list[bytes | None] = []
    rest = data.decode(errors="surrogateescape").lstrip()
    while rest:
        if unfinished := UNFINISHED.match(rest):
            parts.append(None)
            rest = rest[unfinished.end() :]
            continue
        if rest.startswith('"') and None in parts:  # workers that share a pipe all begin before the first one ends
            parts.remove(None)
            rest = "{" + rest
        try:
            _, end = json.JSONDecoder().raw_decode(rest)
        except (ValueError, RecursionError):
            end = len(rest)
        parts.append(rest[:end].encode(errors="surrogateescape"))
        rest = rest[end:].lstrip()
    return parts or [data]


def _checked(result: dict[str, Any], path: str) -> dict[str, Any]:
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
    if result["tool"] == "consumer-perf-test":  # up to 0.6, each run had one consumer
        result["run"].setdefault("consumers", len(result["merged"]["runs"]) if "merged" in result else 1)
    return result


def _numbers(field: str, content: object) -> Iterator[tuple[str, float]]:
    """All numbers in a JSON value, each with its path."""
    if isinstance(content, int | float):
        yield field, content
    elif isinstance(content, dict | list):
        for step, part in content.items() if isinstance(content, dict) else enumerate(content):
            yield from _numbers(f"{field}.{step}", part)
