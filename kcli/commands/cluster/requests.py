"""kcli cluster requests: show the requests that clients send to a local cluster."""

import json
import math
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any

import click

from kcli.client.pipeline.stop_signals import DeferredStop, Stopped, stop_on_signals
from kcli.cluster import nodes as local
from kcli.cluster.recorded_request import RecordedRequest
from kcli.cluster.recording import Recording
from kcli.command_line import argparse4j, options
from kcli.command_line.option_types import DURATION_TEXT
from kcli.commands.cluster.cluster_directory import cluster_under_test, dir_option
from kcli.commands.cluster.request_selection import seconds_of, selection_options, split_requests
from kcli.errors import FAILED, SUCCESS, Failure, UsageError
from kcli.polling import Polling
from kcli.printing import print_message, print_stream
from kcli.report import printable_json

EXAMPLES = """
    kcli cluster requests --follow --client-id billing
    kcli cluster requests --request Produce --topic orders --duration 1m
    kcli cluster requests --follow --errors-only
    kcli cluster requests --request JoinGroup --max-requests 1 --output json
"""
DEFAULT_DURATION_S = 5
POLL_S = 0.05


@click.command(cls=argparse4j.Tool, exclusive=[("--follow", "--duration")], examples=EXAMPLES)
@selection_options
@click.option("--errors-only", is_flag=True, help="Only requests that fail or trigger a fault.")
@click.option("--follow", "-f", is_flag=True, help="Watch until Ctrl-C.")
@click.option("--duration", type=DURATION_TEXT, help=f"Watch for this long. Default: {DEFAULT_DURATION_S}s.")
@click.option("--max-requests", type=options.INT, metavar="N", help="Watch until N requests have been shown.")
@dir_option
@click.option(
    "--output", type=click.Choice(["text", "json"]), default="text", help="json: one object per line. Default: text."
)
def requests(
    path: str | None,
    request: Sequence[str],
    follow: bool,
    duration: str | None,
    max_requests: int | None,
    output: str,
    **selection: Any,
) -> int:
    """Trace the requests that clients send to the local cluster.

    Each request is printed when its response is sent, with the time, node, client id, principal, API and version,
    latency, errors and request fields. Record contents, passwords and tokens are never shown.

    Nodes record requests only while this command runs, and skip inter-broker requests. After Ctrl-C or SIGTERM, it
    prints the remaining requests and exits.
    """
    if max_requests is not None and max_requests < 1:
        raise UsageError("--max-requests must be at least 1.")
    duration_s = seconds_of("--duration", duration)
    if duration_s is None:
        duration_s = math.inf if follow or max_requests else DEFAULT_DURATION_S
    cluster = cluster_under_test(path)
    if not any(directory.is_alive for directory in cluster.directories()):
        raise Failure("No node is running.", f"Start them with: kcli cluster up{local.dir_option(cluster)}")
    until = "until Ctrl-C" if duration_s == math.inf else f"for {duration_s:g} s (--follow: until Ctrl-C)"
    count = 0
    signals = list[int]()
    try:
        with (
            Recording(cluster, split_requests(request), **selection) as recording,
            stop_on_signals(signals.append),
            DeferredStop(wake=lambda: None),
        ):
            print_message(f"Watching the requests of clients {until}.")
            for recorded in islice(_watch(recording, duration_s, signals), max_requests):
                print_stream(str(recorded) if output == "text" else _json_line(recorded))
                count += 1
    except Stopped as stop:
        return stop.exit_code
    if not count:
        print_message("No matching request was received.")
    return FAILED if recording.has_gaps else SUCCESS


def _watch(recording: Recording, duration_s: float, signals: Sequence[int]) -> Iterator[RecordedRequest]:
    """Yield requests as they complete, with one last poll after the time is over or a signal has arrived.

    A warning is printed the first time that requests are lost.
    """
    polling = Polling(duration_s, POLL_S)
    while True:
        is_over = bool(signals) or polling.has_timed_out()
        had_gaps = recording.has_gaps
        recorded = recording.take()
        if recording.has_gaps and not had_gaps:
            print_message(
                "Some requests are missing because they arrived faster than they could be printed. Select fewer "
                "requests."
            )
        yield from recorded
        if is_over:
            return
        if not recording.is_running:
            raise Failure("The cluster has been removed.")
        polling.pause()


def _json_line(recorded: RecordedRequest) -> str:
    return printable_json(json.dumps(recorded.to_json(), ensure_ascii=False))
