"""What the report of a failed test says about a cluster: the last requests with errors, and the nodes' warnings."""

import os
import re
from collections import deque

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_folder import RUNNING, NodeFolder
from kcli.cluster.recording import Recording

MAX_REQUESTS, MAX_REQUEST_CHARACTERS, MAX_LINES_PER_NODE = 20, 300, 30
# Every member of a classic group gets this error once, as a part of joining.
USUAL_ERRORS = ["MEMBER_ID_REQUIRED"]
# A log entry begins with its time and level. Other lines are tracebacks, or say why the node has ended.
ENTRY_START = re.compile(r"\[[^]]+\] ([A-Z]+) ")
QUIET_LEVELS = ("DEBUG", "INFO")


class FailureReport:
    """Collects from its creation until `close`."""

    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster = cluster
        self._recording = Recording(cluster, errors_only=True)
        self._log_sizes: dict[int, int] = {}

    def clear(self) -> None:
        """Leave out what has happened so far, because the next test begins."""
        self._recording.take()
        self._log_sizes = {folder.node: os.path.getsize(folder.log) for folder in self._logging_nodes()}

    def text(self) -> str:
        requests = [request for request in self._recording.take() if request.errors != USUAL_ERRORS or request.faults]
        lines = [f"Requests with errors: {len(requests)}" if requests else "No request has had an error."]
        if len(requests) > MAX_REQUESTS:
            lines[0] += f"; the last {MAX_REQUESTS}:"
        lines += [f"  {_shortened(str(request))}" for request in requests[-MAX_REQUESTS:]]
        warnings = [
            f"  node {folder.node}: {line}" for folder in self._logging_nodes() for line in self._warnings(folder)
        ]
        lines += ["Warnings of the nodes:", *warnings] if warnings else ["No node has logged a warning."]
        states = {folder.node: folder.state().status for folder in self.cluster.folders()}
        lines += [f"Node {node} is {state}." for node, state in states.items() if state != RUNNING]
        return "\n".join(lines)

    def close(self) -> None:
        self._recording.close()

    def _logging_nodes(self) -> list[NodeFolder]:
        return [folder for folder in self.cluster.folders() if os.path.exists(folder.log)]

    def _warnings(self, folder: NodeFolder) -> deque[str]:
        lines = deque[str](maxlen=MAX_LINES_PER_NODE)
        with open(folder.log, "rb") as file:
            file.seek(self._log_sizes.get(folder.node, 0))
            for raw_line in file:
                line = raw_line.decode(errors="replace").rstrip()
                entry = ENTRY_START.match(line)
                if line and (entry is None or entry[1] not in QUIET_LEVELS):
                    lines.append(line)
        return lines


def _shortened(line: str) -> str:
    return line if len(line) <= MAX_REQUEST_CHARACTERS else f"{line[:MAX_REQUEST_CHARACTERS]} ..."
