"""Runs a command line with and without slow responses, and compares how it ends."""

import re
import select
import socket
from contextlib import suppress
from pathlib import Path

from kcli_protocol.api_keys import ApiKey
from tests.campaigns.degraded_cluster import lines, rules
from tests.campaigns.degraded_cluster.lines import Line
from tests.campaigns.degraded_cluster.runs import SCRIPT, TYPED, Service
from tests.campaigns.interrupted_changes.clock import CLOCK, PATIENCE_S
from tests.campaigns.interrupted_changes.runs import PROMPT

DELAY_S = 3
REPORTED_LINES = 20
HEALTH_VIEWS = ("doctor", "monitor")  # a silent broker is one of their findings
HANDSHAKE_APIS = (ApiKey.API_VERSIONS, ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE)
TIMED = "."  # every line of a benchmark has times
PRODUCING = [
    Line("produce orders --partition 0 --value typed"),
    Line("produce orderz --value mistyped --max-block-ms 20000", varies="Did you mean"),
    Line("perf produce accounts --num-records 10 --record-size 10 --yes", varies=TIMED),
    Line("consume ledger --from-beginning --group fresh --max-messages 1"),
]
CHANGES = [*lines.CHANGES, *PRODUCING]
LINES = [*lines.VIEWS, Line("perf consume orders --num-records 2", varies=TIMED), *CHANGES]
SAMPLE = "produce (orders --partition|users)|consume accounts --last|topics --describe --unavailable|monitor"
NO_RESPONSE = re.compile(r"did not answer|checks? of 0 brokers|without a response")
# Without counts or a sample of the keys, a preview warns of all that a change may do.
GENERAL_WARNING = re.compile("and delete records without a key|^That affects |^Only whole segments are deleted")
# The cluster's clock and its metadata log advance while a command waits. Tokens and journal ids differ.
LATER = re.compile(rf"{lines.RATES}|epoch|watermark|tokenId|== User:|undo TIME")


class SlowService(Service):
    """Delays the responses to all requests that a command has sent when it begins to wait, but no handshake."""

    def ready_connections(self, pid, poll):
        if not poll():
            return []
        with CLOCK.serving():
            _wait_until_asleep(pid)
            clients = poll()
            if prompt_clients := [*filter(_is_handshake_or_end, clients)]:
                return prompt_clients
            CLOCK.skip(DELAY_S)
            select.select([], [], [], 1.5 * PATIENCE_S)  # an event loop wakes up, and sees its timeouts
            _wait_until_asleep(pid)
        return clients


def _is_handshake_or_end(client):
    with suppress(ConnectionError):
        head = client.recv(6, socket.MSG_PEEK)
        return not head or int.from_bytes(head[4:]) in HANDSHAKE_APIS
    return True


def _wait_until_asleep(pid):
    """Wait until no thread of a command runs, so that requests which it sends in parallel share their delay."""
    for _ in range(200):
        with suppress(OSError):  # a thread has ended
            states = [path.read_text().rpartition(") ")[2][0] for path in Path(f"/proc/{pid}/task").glob("*/stat")]
            if "R" not in states:
                return
        select.select([], [], [], 0.001)


def compare(stage, line):
    """Yield a report for each form of a line that ends differently with slow responses."""
    may_prompt = line in CHANGES and " < " not in line.text
    for form in (SCRIPT, TYPED) if may_prompt else (SCRIPT,):
        truth = stage.truth(line, form)
        run = stage.truth(line, form, SlowService)
        if violations := [*_violations(line, run, truth)]:
            yield "\n    ".join(
                [form, *violations, *(f"| {text}" for text in run.output.splitlines()[:REPORTED_LINES])]
            )


def _violations(line, run, truth):
    is_unfinished_view = line.text.startswith(HEALTH_VIEWS) and line not in CHANGES and NO_RESPONSE.search(run.output)
    if run.code != truth.code and not is_unfinished_view:
        yield f"exit code {run.code} instead of {truth.code}"
    if not rules.has_same_result(run, truth):
        yield f"changes {run.changes} instead of {truth.changes}"
    if PROMPT in truth.steps and PROMPT not in run.steps:
        yield "no prompt"
    false, missing = rules.compare_texts(run.output, truth.output, hides=False)
    yield from (f"not true: {text}" for text in _unexpected(line, false) if not NO_RESPONSE.search(text))
    if not (rules.NOTICE.search(run.output) or is_unfinished_view):
        yield from (f"missing without a word: {text}" for text in _unexpected(line, missing)[:1])


def _unexpected(line, texts):
    return [
        text
        for text in texts
        if not (LATER.search(text) or GENERAL_WARNING.search(text) or (line.varies and re.search(line.varies, text)))
    ]
