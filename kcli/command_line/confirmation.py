"""Show a plan to the user, and ask before it is carried out: only at a terminal, since a script cannot answer.

All questions are asked here. Each names its cluster, and a yes counts only for what the user has seen. Nothing
is asked about a change of a read-only cluster; for a protected one, the guard's question follows a yes.
"""

import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

import click

from kcli import guard
from kcli.client.admin import Admin
from kcli.command_line import cluster_names, prompts, protection
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.command_line.kafka_scripts import is_script_call
from kcli.command_line.options import output_format, print_notice
from kcli.command_line.printing import print_safely
from kcli.errors import Failure, Refused, Setup

if TYPE_CHECKING:
    from kcli.client.model import TopicPartition
    from kcli.client.model.groups import CommittedOffset, ShareStart

# Longer plans are cut to so many lines.
MAX_SHOWN = 40


class Subject(NamedTuple):
    """What a question is about: a cluster, topics in it, and the offsets of groups. A question may wait for hours."""

    admin: Admin
    topics: Collection[str] = ()
    groups: Collection[str] = ()
    share_groups: Collection[str] = ()

    def identify(self) -> dict[str, object]:
        """The values that must stay the same, each under the words for its change."""
        admin = self.admin
        identities: dict[str, object] = {"Another cluster has taken this address": admin.cluster_id()}
        names = sorted({*self.topics})
        ids = {topic.name: topic.id for topic in admin.describe_topics(names)} if names else {}
        identities |= {f"Topic '{name}' was deleted or replaced": ids.get(name) for name in names}
        offsets = {
            **(admin.list_group_offsets(self.groups) if self.groups else {}),
            **(admin.list_share_group_offsets(self.share_groups) if self.share_groups else {}),
        }
        return identities | {f"The offsets of group '{name}' have changed": _numbers(offsets[name]) for name in offsets}


def _numbers(offsets: "Mapping[TopicPartition, CommittedOffset | ShareStart | Refused | None] | Refused") -> object:
    """A group's offsets without what changes by itself, such as the lag, or None if they are unknown."""
    if isinstance(offsets, Refused):
        return None
    return {key: value.offset for key, value in offsets.items() if value and not isinstance(value, Refused)}


def is_interactive() -> bool:
    """Whether a user at a terminal reads text output: then plans are shown, and questions asked."""
    return prompts.can_prompt() and output_format() == "text"


def show_plan(lines: Sequence[str]) -> None:
    """Print a plan. Of a long one: its beginning, how many lines are left out, and the last line, which is its sum."""
    if len(lines) > MAX_SHOWN:
        lines = [*lines[: MAX_SHOWN - 2], f"and {len(lines) - MAX_SHOWN + 1} more", lines[-1]]
    for line in lines:
        print_safely(line, err=True)


def confirm_plan(
    lines: Sequence[str], question: str, *, yes: bool, where: str | None = None, subject: Subject | None = None
) -> None:
    """Show what would be done, and `ask`. Scripts are not asked. Raises Setup: the answer is no."""
    if not is_interactive():
        return
    _refuse_read_only(where)
    if yes:
        show_plan(lines)
        return
    with prompts.on_terminal():
        show_plan(lines)
    if not ask(question, where=where, subject=subject):
        raise Setup(NOTHING_CHANGED)


def require_confirmation(
    consequences: Sequence[str], question: str, *, yes: bool, where: str | None = None, subject: Subject | None = None
) -> None:
    """`ask` before something that cannot be undone: a script has to say --yes.

    consequences  a line each
    raises        Failure: a script did not say --yes; Setup: the answer is no
    """
    _refuse_read_only(where)
    if yes:
        return
    if not prompts.can_prompt():
        raise Failure("\n".join(consequences), f"{NOTHING_CHANGED} To do it, add --yes.")
    with prompts.on_terminal():
        for line in consequences:
            print_safely(line, err=True)
    if not ask(question, where=where, subject=subject):
        raise Setup(NOTHING_CHANGED)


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
            return click.confirm(text, err=err or not sys.stdout.isatty())

    return _await_answer(read_answer, subject, where)


def ask_as_kafka(question: str, subject: Subject) -> bool:
    """Ask in the words of Kafka's tool, on standard output. Under kcli's own name, the cluster is named first.

    Raises Failure: there is no terminal; Setup: the subject has changed.
    """
    _refuse_read_only(None)
    if not sys.stdin.isatty():
        print_notice(question)
        raise Failure("This has to be confirmed at a terminal", "Say --force if that is meant.")

    def read_answer() -> bool:
        if is_script_call():
            print_notice(question)
        else:
            with prompts.on_terminal():
                print_safely(f"At {cluster_names.current()}:", err=True)
                print_notice(question)
                if output_format() == "text" and not sys.stdout.isatty():
                    print_safely(question, err=True)
        return sys.stdin.readline().strip().lower() == "y"

    return _await_answer(read_answer, subject, None)


def _refuse_read_only(where: str | None) -> None:
    """A question with a `where` of its own is not about a change of this call's cluster."""
    if where is None:
        protection.refuse_read_only(protection.current_mark())


def _await_answer(read_answer: Callable[[], bool], subject: Subject | None, where: str | None) -> bool:
    before = subject.identify() if subject else {}
    if not read_answer():
        return False
    if where is None:
        guard.approve_change()
    after = subject.identify() if subject else {}
    for change, identity in before.items():
        if after[change] != identity:
            raise changed_meanwhile(change)
    return True


def changed_meanwhile(change: str) -> Setup:
    """The failure if the subject of a question is another one when the answer comes."""
    return Setup(f"{change} while the question waited", f"{NOTHING_CHANGED} Run the command again.")
