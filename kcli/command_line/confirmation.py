"""Show a plan to the user, and ask before it is carried out: only at a terminal, since a script cannot answer.

All questions are asked here. Each names its cluster, and a yes counts only for what the user has seen. Nothing
is asked about a change of a read-only cluster; for a protected one, the guard's question follows a yes.
"""

import sys
from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

import click

from kcli import guard
from kcli.client.admin import Admin
from kcli.command_line import cluster_names, prompts, protection
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.command_line.kafka_scripts import is_script_call
from kcli.command_line.options import output_format
from kcli.errors import Failure, Setup
from kcli.printing import format_message, print_message

# Longer plans are cut to so many lines.
MAX_SHOWN = 40


class Prompt(NamedTuple):
    """A plan to confirm, with a line for each part or consequence.

    is_required  whether a script has to say --yes; otherwise it is not asked
    where        the name of the cluster, if it is not that of this call
    declined     the message after a no
    """

    lines: Sequence[str]
    question: str
    yes: bool
    is_required: bool = False
    where: str | None = None
    declined: str = NOTHING_CHANGED


class Subject(NamedTuple):
    """The topics of a prompt, for a command that does not use `kcli.changes`. A prompt may wait for hours."""

    admin: Admin
    topics: Collection[str] = ()

    def identify(self) -> dict[str, str | None]:
        """The id of each topic; None if there is no such topic."""
        names = sorted({*self.topics})
        ids = {topic.name: topic.id for topic in self.admin.describe_topics(names)} if names else {}
        return {name: ids.get(name) for name in names}


def is_interactive() -> bool:
    """Whether a user at a terminal reads text output: then plans are shown, and questions asked."""
    return prompts.can_prompt() and output_format() == "text"


def show_plan(lines: Sequence[str], *, is_whole: bool = False) -> None:
    """Print a plan. Of a long one: its beginning, how many lines are left out, and the last line, which is its sum."""
    if len(lines) > MAX_SHOWN and not is_whole:
        lines = [*lines[: MAX_SHOWN - 2], f"and {len(lines) - MAX_SHOWN + 1} more", lines[-1]]
    for line in lines:
        print_message(line)


def confirm(prompt: Prompt, subject: Subject | None = None) -> None:
    """Show a plan at a terminal, and `ask`. Raises Failure: a script had to say --yes; Setup: the answer is no."""
    if not (prompt.is_required or is_interactive()):
        return
    _refuse_read_only(prompt.where)
    if prompt.yes:
        show_plan(() if prompt.is_required else prompt.lines)
        return
    if not prompts.can_prompt():
        raise Failure("\n".join(prompt.lines), f"{NOTHING_CHANGED} To confirm, add --yes.")
    with prompts.on_terminal():
        show_plan(prompt.lines, is_whole=prompt.is_required)
    if not ask(prompt.question, where=prompt.where, subject=subject):
        raise Setup(prompt.declined)


def confirm_plan(
    lines: Sequence[str], question: str, *, yes: bool, where: str | None = None, subject: Subject | None = None
) -> None:
    """`confirm` what can be undone: scripts are not asked."""
    confirm(Prompt(lines, question, yes, where=where), subject)


def require_confirmation(
    consequences: Sequence[str], question: str, *, yes: bool, where: str | None = None, subject: Subject | None = None
) -> None:
    """`confirm` what cannot be undone: a script has to say --yes."""
    confirm(Prompt(consequences, question, yes, is_required=True, where=where), subject)


def ask(question: str, *, where: str | None = None, subject: Subject | None = None, err: bool = True) -> bool:
    """Ask "Delete it at prod (kafka-1:9093)?" for "Delete it?", and return whether the answer is yes.

    where    the name of the cluster, if it is not that of this call
    subject  what must not change while the question waits; if it does, a yes raises Setup
    err      whether to ask on standard error even if standard output is a terminal
    """
    _refuse_read_only(where)
    text = f"{question.removesuffix('?')} at {where or cluster_names.current()}?"

    def read_answer() -> bool:
        with prompts.on_terminal():
            wrapped = format_message(f"{text} [y/N]:")
            return click.confirm(wrapped, prompt_suffix=" ", show_default=False, err=err or not sys.stdout.isatty())

    return _await_answer(read_answer, subject, where)


def ask_as_kafka(question: str) -> bool:
    """Ask in the words of Kafka's tool, on standard output. Under kcli's own name, the cluster is named first.

    Raises Failure: there is no terminal.
    """
    _refuse_read_only(None)
    if not sys.stdin.isatty():
        print_message(question, on_stdout=True)
        raise Failure("This requires confirmation on a terminal", "To skip the prompt, add --force.")

    def read_answer() -> bool:
        if is_script_call():
            print_message(question, on_stdout=True)
        else:
            with prompts.on_terminal():
                print_message(f"At {cluster_names.current()}:")
                print_message(question, on_stdout=True)
                if output_format() == "text" and not sys.stdout.isatty():
                    print_message(question)
        return sys.stdin.readline().strip().lower() == "y"

    return _await_answer(read_answer, None, None)


def _refuse_read_only(where: str | None) -> None:
    """A question with a `where` of its own is not about a change of this call's cluster."""
    if where is None:
        protection.refuse_read_only(protection.current_mark())


def _await_answer(read_answer: Callable[[], bool], subject: Subject | None, where: str | None) -> bool:
    before = subject.identify() if subject else {}
    if not read_answer():
        return False
    prompts.record_answer()
    if where is None:
        guard.approve_change()
    after = subject.identify() if subject else {}
    for name, topic_id in before.items():
        if after[name] != topic_id:
            raise changed_meanwhile(f"Topic '{name}' was deleted or replaced")
    return True


def changed_meanwhile(change: str) -> Setup:
    """The failure if a plan is out of date before its first request."""
    moment = "while the prompt was open" if prompts.was_answered() else "after this command read it"
    return Setup(f"{change} {moment}", f"{NOTHING_CHANGED} Run the command again.")
