"""The cluster section of a failed test's report: the requests with errors, and the nodes' warnings.

Clients retry, so equal entries are folded into one line. If many entries remain, the first, which is often the cause,
is shown along with the last few.
"""

import os
import re
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import RUNNING, NodeDirectory
from kcli.cluster.recorded_request import RecordedRequest
from kcli.cluster.recording import Recording
from kcli.text.units import count_of

MAX_REQUESTS, MAX_REQUEST_CHARACTERS, MAX_LINES_PER_NODE = 20, 300, 30
# Every member of a classic group gets this error once, as a part of joining.
USUAL_ERRORS = ["MEMBER_ID_REQUIRED"]
# A log entry begins with its time and level. Other lines are tracebacks, or say why the node has ended.
ENTRY_START = re.compile(r"\[[^]]+\] ([A-Z]+) ")
TIME = re.compile(r"^\[[^]]+\]")
QUIET_LEVELS = ("DEBUG", "INFO")


class FailureReport:
    """Collects a cluster's failed requests and logged warnings, from its creation until `close`."""

    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster = cluster
        self._recording = Recording(cluster, errors_only=True)
        self._log_sizes: dict[int, int] = {}

    def clear(self) -> None:
        """Discard what has been collected so far, because the next test begins."""
        self._recording.take()
        self._log_sizes = {directory.node: os.path.getsize(directory.log) for directory in self._logging_nodes()}

    def text(self) -> str:
        requests = [request for request in self._recording.take() if request.errors != USUAL_ERRORS or request.faults]
        lines = [f"Requests with errors: {len(requests)}" if requests else "No request has had an error."]
        lines += [f"  {line}" for line in request_lines(requests)]
        warnings = [
            f"  node {directory.node}: {line}"
            for directory in self._logging_nodes()
            for line in self._warnings(directory)
        ]
        lines += ["Warnings of the nodes:", *warnings] if warnings else ["No node has logged a warning."]
        states = {directory.node: directory.state().status for directory in self.cluster.directories()}
        lines += [f"Node {node} is {state}." for node, state in states.items() if state != RUNNING]
        return "\n".join(lines)

    def close(self) -> None:
        self._recording.close()

    def _logging_nodes(self) -> list[NodeDirectory]:
        return [directory for directory in self.cluster.directories() if os.path.exists(directory.log)]

    def _warnings(self, directory: NodeDirectory) -> list[str]:
        with open(directory.log, "rb") as file:
            file.seek(self._log_sizes.get(directory.node, 0))
            return warning_lines(line.decode(errors="replace").rstrip() for line in file)


def request_lines(requests: Iterable[RecordedRequest]) -> list[str]:
    """Format failed requests as report lines, merging those with the same client, errors, API and node."""
    entries = ((_identity(request), _shortened(str(request))) for request in requests)
    return _first_and_last(_folded(entries), MAX_REQUESTS)


def _identity(request: RecordedRequest) -> Hashable:
    errors = tuple((error, *places) for error, places in request.error_rows.items())
    return request.node, request.client_id, request.principal, request.api, request.outcome, errors, *request.faults


def warning_lines(log: Iterable[str]) -> list[str]:
    """Return the warnings and errors among a log's lines, folding entries that differ only in their timestamps."""
    entries = ((TIME.sub("", entry), entry) for entry in _warning_entries(log))
    return _first_and_last([line for entry in _folded(entries) for line in entry.split("\n")], MAX_LINES_PER_NODE)


def _warning_entries(log: Iterable[str]) -> Iterator[str]:
    """Each warning or error, with the lines of its traceback."""
    lines: list[str] = []
    for line in filter(None, log):
        start = ENTRY_START.match(line)
        if start and lines:
            yield "\n".join(lines)
            lines = []
        if start is None or start[1] not in QUIET_LEVELS:
            lines.append(line)
    if lines:
        yield "\n".join(lines)


def _folded(entries: Iterable[tuple[Hashable, str]]) -> list[str]:
    """Merge (key, line) pairs with equal keys into their first line, prefixed with "N times:" if N > 1."""
    texts: dict[Hashable, str] = {}
    counts = Counter[Hashable]()
    for identity, text in entries:
        texts.setdefault(identity, text)
        counts[identity] += 1
    return [text if counts[identity] == 1 else f"{counts[identity]} times: {text}" for identity, text in texts.items()]


def _first_and_last(lines: Sequence[str], limit: int) -> list[str]:
    if len(lines) <= limit:
        return list(lines)
    return [lines[0], f"... {count_of(len(lines) - limit, 'more line')} ...", *lines[1 - limit :]]


def _shortened(line: str) -> str:
    return line if len(line) <= MAX_REQUEST_CHARACTERS else f"{line[:MAX_REQUEST_CHARACTERS]} ..."
