"""Suggested kcli command lines for the user to paste, targeting the cluster of this invocation.

Advice for a person repeats the connection options that were typed. Lines in JSON and on the monitor's page always
specify the cluster, because they may run in a shell with other variables or another current context.
"""

import os
from collections.abc import Callable, Sequence
from contextlib import suppress

from kcli.client.connection import Connection, routes, target
from kcli.client.connection.properties import hide_url_passwords, is_secret
from kcli.command_line import invocation
from kcli.command_line.kafka_scripts import is_script_call  # noqa: TID251
from kcli.errors import ConfigurationError, Failure
from kcli.system.support import NotOnWindows

# A program that runs kcli with private files sets this variable to the options by which its user knows the cluster.
SHOWN_OPTIONS = "KCLI_SHOWN_CLUSTER_OPTIONS"


def cluster_options(*, private: bool = False) -> tuple[str, ...]:
    """Return the options that select this invocation's cluster; empty until the cluster is known.

    private  for a command that this process runs itself: with passwords, and with files that only it can read
    """
    options = invocation.current().cluster_options or ()
    if private:
        return options
    if any(map(_is_temporary, options)) and os.environ.get(SHOWN_OPTIONS):
        import shlex

        return tuple(shlex.split(os.environ[SHOWN_OPTIONS]))
    return printable_options(options)


def printable_options(options: Sequence[str]) -> tuple[str, ...]:
    """Return cluster options without passwords, and without files that only this process can read."""
    pairs = zip(options[::2], options[1::2], strict=True)
    return tuple(word for name, value in pairs if not _is_temporary(value) for word in (name, _without_secret(value)))


def address_options(connection: Connection, *, controllers: bool = False) -> tuple[str, ...]:
    """Return the options that lead to a cluster without this user's credentials and contexts."""
    option = "--bootstrap-controller" if controllers else "--bootstrap-server"
    return printable_options((option, connection.named, *connection.route.options))


def without_implied(options: Sequence[str]) -> tuple[str, ...]:
    """Return `options` without a leading --bootstrap-server or --context that only repeats the default."""
    is_implied = tuple(options[:2]) == invocation.current().implied_options
    return tuple(options[2:] if is_implied else options)


def suggest_command(*words: str) -> str:
    """Format a kcli command for the user to paste, targeting the same cluster as the running command."""
    # Most calls suggest nothing.
    from kcli.command_line.advice_lines import advice_line

    return advice_line(words, without_implied(cluster_options()))


def complete_advice(failure: Failure) -> None:
    """Append the command line that a failure suggests to its advice."""
    if failure.command:
        failure.advice = " ".join(filter(None, (failure.advice, suggest_command(*failure.command))))
        failure.command = ()


def failure_text(failure: Failure) -> str:
    """The message and the complete advice, for code that reports a failure and continues."""
    complete_advice(failure)
    out, err = failure_streams(failure)
    return "\n".join(filter(None, (err or out, failure.advice)))


def failure_streams(failure: Failure) -> tuple[str, str]:
    """Return a failure's output for stdout and for stderr, without its advice. Either may be empty."""
    if is_script_call() and not isinstance(failure, NotOnWindows):
        from kcli.command_line import script_failures  # only if a script fails

        if streams := script_failures.script_output(failure):
            return streams
    elif failure.framed:
        from kcli.command_line.unknown import without_java_object  # only if a command fails

        failure.message = without_java_object(failure.message)
    return (failure.message, "") if failure.stdout else ("", failure.message)


def remember_cluster(values: Callable[[str], Sequence[str]]) -> None:
    """Store the cluster options of a command line that was rejected before connecting, for use in suggested commands.

    values  returns the values given for an option, by its long name
    """
    address, config, context, proxy = (
        next(reversed(values(name)), None) for name in ("bootstrap-server", "command-config", "context", "proxy")
    )
    # ConfigurationError means that the line selects no cluster.
    with suppress(ConfigurationError):
        if invocation.current().cluster_options is None:
            route = routes.from_options(proxy, values("connect-to"))
            options = target.options(address, config, values("command-property"), context, route)
            store_cluster_options(options, is_typed=address is not None or context is not None)


def store_cluster_options(options: tuple[str, ...], *, is_typed: bool) -> None:
    """Store the options that select this invocation's cluster. `is_typed`: the line has an address or a context."""
    is_implied = not is_typed and options[:1] in (("--bootstrap-server",), ("--context",))
    call = invocation.current()
    call.cluster_options = options
    call.implied_options = options[:2] if is_implied else None


def use_cluster(address: str, config: str | None) -> None:
    """Make suggested commands target the cluster at `address`, which the running command has started itself."""
    config_option = ("--command-config", config) if config else ()
    store_cluster_options(("--bootstrap-server", address, *config_option), is_typed=True)


def _is_temporary(value: str) -> bool:
    """Return whether a path is a shell's process substitution, <(...), which exists for only one command."""
    return value.startswith(("/dev/fd/", "/proc/self/"))


def _without_secret(word: str) -> str:
    name, equals, value = word.partition("=")
    return f"{name}=..." if equals and is_secret(name, value) else hide_url_passwords(word)
