"""Summarizes a dead-letter topic's records for the web page, grouped as `kcli dead-letters` groups them."""

import subprocess
import time
from contextlib import ExitStack

import orjson

from kcli.errors import Failure, UsageError
from kcli.monitor.command_process import kcli_arguments
from kcli.monitor.event_streams import Events
from kcli.monitor.forms.command import Fields
from kcli.monitor.forms.dead_letters import dead_letter_options
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.text import shell_commands

TIME_LIMIT_S, EVENT_INTERVAL_S = 60.0, 0.25


def dead_letter_events(cluster: MonitoredCluster, fields: Fields) -> Events:
    """Run `kcli dead-letters`, and yield events: `line` first, and `count`, `groups` and `notices` last.

    Raises Failure.
    """
    words = ("dead-letters", *dead_letter_options(fields))
    yield {"line": shell_commands.line(words, cluster.cluster_options)}
    deadline_s = time.monotonic() + TIME_LIMIT_S
    with ExitStack() as resources:
        arguments, configs = kcli_arguments((*words, "--yes", "--output", "json"), cluster.connection, resources)
        try:
            process = subprocess.Popen(
                arguments, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, pass_fds=[configs]
            )
        except OSError as error:
            raise Failure(f"kcli cannot be started: {error.strerror}") from error
        resources.enter_context(process)
        resources.callback(process.kill)
        while time.monotonic() < deadline_s:
            try:
                output, errors = process.communicate(timeout=EVENT_INTERVAL_S)
            except subprocess.TimeoutExpired:
                # The caller can stop the work only between two events.
                yield {}
                continue
            messages = errors.decode(errors="replace").strip()
            if not output.strip():
                raise UsageError(messages or f"kcli dead-letters has ended with exit code {process.returncode}")
            yield {**orjson.loads(output), "notices": messages.splitlines()}
            return
    raise UsageError(f"Reading was stopped after {TIME_LIMIT_S:g} s", "Enter a time in Since, or use a terminal.")
