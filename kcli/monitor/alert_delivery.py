"""Delivers alerts, with a thread for each receiver: a slow receiver delays neither the polls nor other receivers.

Each receiver is a program that reads an alert from standard input and exits with 0 if it has accepted it: the user's
command, or `kcli/monitor/alert_sender.py`. A program that takes too long is killed, with all processes it has started.
"""

import os
import signal
import subprocess
import sys
import tempfile
import threading
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.monitor.alert_rules import AlertNews
from kcli.printing import print_message

DELIVERY_TIMEOUT_S = 30.0  # for each alert
# Limits on a receiver's undelivered alerts, beyond which the oldest are dropped.
MAX_QUEUED = 10_000  # one poll can raise an alert for each group or topic
MAX_WAITING = 100  # after a failed delivery, since an alert that is always rejected blocks all later ones
SENDER = (sys.executable, "-P", "-m", "kcli.monitor.alert_sender")


class Undelivered(Exception):
    """An alert was not accepted, with the reason."""


class AlertReceiver(NamedTuple):
    """A program that delivers alerts, with its name for messages. `document` builds the program's standard input."""

    name: str
    program: Sequence[str]
    document: Callable[[AlertNews], bytes]


class AlertDelivery:
    """Delivers alerts to one receiver, in order. A failed delivery is repeated when `retry` is called."""

    def __init__(self, receiver: AlertReceiver, on_delivery: Callable[[AlertNews], None]) -> None:
        self.error: str | None = None  # of the last attempt; None: it succeeded
        self._receiver, self._on_delivery = receiver, on_delivery
        self._waiting: deque[AlertNews] = deque(maxlen=MAX_QUEUED)
        self._run_requested, self._stopped = threading.Event(), threading.Event()

    def add(self, news: Sequence[AlertNews]) -> None:
        self._waiting.extend(news)

    def retry(self) -> None:
        self._run_requested.set()

    def stop(self) -> None:
        self._stopped.set()
        self._run_requested.set()

    def run(self) -> None:
        while not self._stopped.is_set():
            self.deliver_waiting()
            self._run_requested.wait()
            self._run_requested.clear()

    def deliver_waiting(self) -> None:
        """Deliver the waiting alerts in order, and stop at the first alert that is not accepted."""
        while self._waiting and not self._stopped.is_set():
            news = self._waiting[0]
            try:
                _run_program(self._receiver.program, self._receiver.document(news))
            except Undelivered as reason:
                self._set_error(f"{self._receiver.name}: {reason}")
                while len(self._waiting) > MAX_WAITING:
                    self._waiting.popleft()
                return
            self._set_error(None)
            self._on_delivery(news)
            if self._waiting[0] is news:  # it may have been dropped in the meantime
                self._waiting.popleft()

    def _set_error(self, error: str | None) -> None:
        """Report the start and the end of an outage on standard error too, since nobody may be looking at the page."""
        if error and not self.error:
            print_message(f"An alert could not be delivered. {error}\nDelivery is retried after each poll.")
        elif self.error and not error:
            print_message(f"{self._receiver.name} accepts alerts again.")
        self.error = error


def _run_program(program: Sequence[str], document: bytes) -> None:
    """Run a program with the alert as its input.

    Raises Undelivered. Processes that a successful program leaves in the background keep running.
    """
    with tempfile.TemporaryFile() as errors:  # a pipe would stay open as long as a background process runs
        try:
            process = subprocess.Popen(
                program,
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=errors,
                start_new_session=True,
            )
        except OSError as error:
            raise Undelivered(f"{program[0]} cannot be started: {error.strerror}") from error
        try:
            process.communicate(document, DELIVERY_TIMEOUT_S)
        except subprocess.TimeoutExpired as error:
            with suppress(ProcessLookupError, PermissionError):  # macOS gives the latter for a group of zombies
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            raise Undelivered(f"no answer within {DELIVERY_TIMEOUT_S:g} s") from error
        if process.returncode:
            errors.seek(0)
            lines = errors.read().decode(errors="replace").split("\n")
            last_line = next((line.strip() for line in reversed(lines) if line.strip()), None)
            raise Undelivered(last_line or f"exit code {process.returncode}")
