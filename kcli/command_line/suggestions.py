"""Suggested kcli command lines for the user to paste, targeting the cluster of this invocation.

Advice for a person repeats the connection options that were typed. Lines in JSON and on the monitor's page always
specify the cluster, because they may run in a shell with other variables or another current context.
"""

import os
import re
from collections.abc import Sequence

from kcli.client.connection import Connection
from kcli.client.connection.properties import hide_secrets, hide_url_passwords, is_password
from kcli.command_line import invocation
from kcli.command_line.conventions import Hint
from kcli.command_line.kafka_scripts import is_script_call  # noqa: TID251
from kcli.errors import Failure
from kcli.system.support import NotOnWindows

# A program that runs kcli with private files sets this variable to the options by which its user knows the cluster.
SHOWN_OPTIONS = "KCLI_SHOWN_CLUSTER_OPTIONS"
_ADDRESS_OPTION = r"--(bootstrap|proxy|connect-to|command-property\s+(bootstrap|kcli)\.)"


def cluster_options(*, private: bool = False) -> tuple[str, ...]:
    """Return the options that select this invocation's cluster; empty until the cluster is known.

    private  for a command that this process runs itself: with passwords, and with files that only it can read
    """
    options = invocation.current().cluster_options or ()
    return options if private else _shown_options(options)


def _shown_options(options: Sequence[str]) -> tuple[str, ...]:
    if any(map(is_temporary, options)) and os.environ.get(SHOWN_OPTIONS):
        import shlex

        return tuple(shlex.split(os.environ[SHOWN_OPTIONS]))
    return printable_options(options)


def printable_options(options: Sequence[str]) -> tuple[str, ...]:
    """Return cluster options without passwords, and without files that only this process can read.

    The first option selects the cluster. If it is such a file, it gets a placeholder.
    """
    pairs = [*zip(options[::2], options[1::2], strict=True)]
    if pairs and is_temporary(options[1]):
        pairs[0] = (options[0], "FILE")
    return tuple(word for name, value in pairs if not is_temporary(value) for word in _without_secret(name, value))


def address_options(connection: Connection, *, controllers: bool = False) -> tuple[str, ...]:
    """Return the options that lead to a cluster without this user's credentials and contexts."""
    option = "--bootstrap-controller" if controllers else "--bootstrap-server"
    return printable_options((option, connection.named, *connection.route.options))


def without_implied(options: Sequence[str]) -> tuple[str, ...]:
    """Return `options` without a leading --bootstrap-server or --context that only repeats the default."""
    is_implied = tuple(options[:2]) == invocation.current().implied_options
    return tuple(options[2:] if is_implied else options)


def suggest_command(*words: str, is_dry_run: bool = False) -> str:
    """Format a kcli command for the user to paste, targeting the same cluster as the running command."""
    # Most calls suggest nothing.
    from kcli.command_line.advice_lines import advice_line

    return advice_line(words, _typed_cluster(), is_dry_run=is_dry_run)


def hint_text(hint: str | Hint | None) -> str:
    """Return a hint as advice, with a command that targets the user's cluster; empty for None."""
    if not isinstance(hint, Hint):
        return hint or ""
    from kcli.command_line.advice_lines import filled_hint

    return filled_hint(hint, _typed_cluster())


def _typed_cluster() -> tuple[str, ...]:
    """Return the cluster options that advice repeats, even if the command has not chosen its cluster yet."""
    call = invocation.current()
    if call.cluster_options is not None:
        return without_implied(cluster_options())
    from kcli.command_line import rejected_lines

    return _shown_options(rejected_lines.cluster_options(call.words))


def complete_advice(failure: Failure) -> None:
    """Append the command line that a failure suggests to its advice. After a dry run, it is a dry run too."""
    if failure.command:
        command = suggest_command(*failure.command, is_dry_run=invocation.current().given.has("dry-run"))
        failure.advice = " ".join(filter(None, (failure.advice, command)))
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
        from kcli.client.model.item_errors import without_java_object  # only if a command fails

        failure.message = without_java_object(failure.message)
    return (failure.message, "") if failure.stdout else ("", failure.message)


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


def is_temporary(value: str) -> bool:
    """Return whether a path is standard input or a process substitution, <(...), which only one command can read."""
    return value.startswith(("/dev/fd/", "/proc/self/", "/dev/stdin"))


def _without_secret(option: str, value: str) -> tuple[str, str]:
    """Replace a secret config with a file that does not exist, so that the command fails before it connects."""
    if re.match(_ADDRESS_OPTION, f"{option} {value}"):
        # Elsewhere, ann:secret@host needs a scheme or a port to differ from a principal such as User:ann@REALM.
        value = re.sub(r"(?s):(?!//).*@", ":...@", value)
    shown_value = hide_url_passwords(value)
    if option != "--command-property" or hide_secrets(value) == shown_value:
        return option, shown_value
    name = re.split(r"[=:\s]", value.strip())[0]
    # Only passwords are read from @FILE.
    return (option, f"{name}=@/PATH/TO/SECRET") if is_password(name) else ("--command-config", f"FILE-WITH-{name}")
