"""Whether a command may prompt, and where its prompts appear."""

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, redirect_stderr, suppress

from kcli.command_line import invocation
from kcli.command_line.kafka_scripts import is_script_call


def can_prompt() -> bool:
    """Whether a user can respond to a prompt. Never under a Kafka script's name, whose callers expect no prompts."""
    return sys.stdin.isatty() and not is_script_call()


def is_typed() -> bool:
    """Return whether the user typed this command at an interactive shell, rather than ran it from a script.

    An interactive shell makes each command the leader of the terminal's foreground process group; a script does not.
    """
    try:
        return can_prompt() and os.tcgetpgrp(sys.stdin.fileno()) == os.getpid()
    except OSError:  # it is not the controlling terminal of this process
        return False


def record_confirmation() -> None:
    """Record that the user confirmed a plan at a prompt, after which the command may make only those changes."""
    invocation.current().is_confirmed = True


def was_confirmed() -> bool:
    return invocation.current().is_confirmed


@contextmanager
def on_terminal() -> Iterator[None]:
    """Within this block, send a redirected standard error to the terminal: an unseen prompt would wait forever."""
    with ExitStack() as stack:
        if not sys.stderr.isatty():
            # Without a terminal to write to, standard error is still the best place.
            with suppress(OSError):
                terminal = stack.enter_context(open(_open_terminal(), "w", errors="backslashreplace"))
                stack.enter_context(redirect_stderr(terminal))
        yield


def _open_terminal() -> int:
    """A descriptor that writes to the terminal of standard input. Raises OSError."""
    path = os.ttyname(sys.stdin.fileno())
    try:
        return os.open(path, os.O_WRONLY | os.O_NOCTTY)
    except PermissionError:  # after su, the terminal belongs to another user
        return os.open("/dev/tty", os.O_WRONLY)
