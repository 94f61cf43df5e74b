"""Work on many hosts at once: a host that fails, or takes long, does not affect the others."""

import threading
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from kcli.client.transport import parallel
from kcli.command_line.progress import ProgressLine
from kcli.errors import Failure, few_of

MAX_SESSIONS = 32  # each is a process of ssh


def on_each_host[Result](
    hosts: Sequence[str], work: Callable[[str], Result], activity: str | None = None
) -> dict[str, Result | Failure]:
    """Run `work` for all hosts in parallel, and return each host's result or Failure, in the order of `hosts`.

    activity  what the progress line shows, together with the remaining hosts, e.g. "Querying"; None: no progress line
    """
    remaining, lock, progress = dict.fromkeys(hosts), threading.Lock(), ProgressLine()

    def show_progress() -> None:
        if activity is None or not remaining:
            return
        progress.describe(
            f"{activity}: {len(hosts) - len(remaining)} of {len(hosts)}; waiting for {few_of(remaining)} "
        )
        progress.tick()

    def work_on(host: str) -> Result | Failure:
        try:
            return work(host)
        except Failure as failure:
            return failure
        finally:
            with lock:
                del remaining[host]
                show_progress()

    with lock:
        show_progress()
    try:
        results = parallel.run_all({host: partial(work_on, host) for host in hosts}, MAX_SESSIONS)
    finally:
        progress.clear()
    return {host: results[host] for host in hosts}


def split_failures[Result](results: Mapping[str, Result | Failure]) -> tuple[dict[str, Result], dict[str, Failure]]:
    """The successful results, and the failures."""
    return (
        {host: result for host, result in results.items() if not isinstance(result, Failure)},
        {host: result for host, result in results.items() if isinstance(result, Failure)},
    )
