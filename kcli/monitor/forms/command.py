"""The command that a form stands for, and how the fields of forms become its words."""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple, TypeVar

from kcli.errors import Usage
from kcli.text import parse_timestamps as timestamps
from kcli.text import shell_commands
from kcli.text.quantities import parse_duration_ms, parse_rate
from kcli.text.units import format_duration, format_size
from kcli.topics.plan.selection import LEGAL

Fields = Mapping[str, str]
Words = tuple[str, ...]
Choice = TypeVar("Choice")

SECRET_FILE = "@./secret.txt"  # stands for a password in the words; kcli reads the file that follows the @
NUMBER = re.compile(r"-?[0-9]{1,19}")
# A smaller number without a unit is hardly meant as milliseconds or bytes. Where nothing names the unit, as the name
# of a setting does, a duration may also be meant in seconds.
MIN_BARE_NUMBER = 1_000
MIN_BARE_DURATION_MS = 3_600_000
# As the console producer's name of a schema: that of the subject which is named after the topic.
LATEST_SCHEMA = "topic"


class OutgoingRecord(NamedTuple):
    """A record that a form sends.

    `schemas` has the schema, and the type of a Protobuf message, for the key and the value if they are encoded.
    """

    topic: str
    schemas: Mapping[str, tuple[str, str | None]]


class FormCommand(NamedTuple):
    """A kcli command without the options that name the cluster. It never changes anything before the user says yes.

    question   what the monitor asks before it runs the command; None: the command shows its plan and asks by itself
    dry_run    whether the command is run with --dry-run before that question
    confirmed  options that are added after the answer, such as that the command does not ask again
    stdin      the line that the command reads
    secret     the content of SECRET_FILE; it is never shown or logged
    can_undo   whether `undo` can revert what the command writes to its journal
    stops      the name of other commands of the monitor that are stopped when this one is confirmed
    meaning    sentences that say what the typed values come to
    sends      the record in `stdin`, which is checked before the question
    resets     the group whose offsets it resets
    approved_context  the protected context whose name the user has typed
    """

    words: Words
    question: str | None = None
    dry_run: bool = False
    confirmed: Words = ()
    stdin: str | None = None
    secret: str | None = None
    can_undo: bool = True
    stops: str | None = None
    meaning: Words = ()
    sends: OutgoingRecord | None = None
    resets: str | None = None
    approved_context: str | None = None

    def asking_about(self, cluster: str) -> "FormCommand":
        """The same command, with the cluster in its question."""
        if self.question is None:
            return self
        question, _, warning = self.question.rpartition("?")
        return self._replace(question=f"{question} at {cluster}?{warning}")

    def line(self, cluster_options: Sequence[str]) -> str:
        """The command for a shell."""
        pipe = "" if self.stdin is None else f"printf '%s\\n' {shell_commands.quoted(self.stdin)} | "
        return pipe + shell_commands.line(self.words, cluster_options)


def previewed(
    words: Words, question: str, *, confirmed: Words = (), can_undo: bool = True, meaning: Words = ()
) -> FormCommand:
    """A command whose preview is its --dry-run."""
    return FormCommand(words, question, dry_run=True, confirmed=confirmed, can_undo=can_undo, meaning=meaning)


def option(name: str, value: str) -> Words:
    """An option with its value, in one word if the value could be taken for an option; nothing for an empty value."""
    if not value:
        return ()
    return (f"{name}={value}",) if value.startswith("-") else (name, value)


def text(fields: Fields, name: str, missing: str | None = None) -> str:
    """A typed text without blanks around it. `missing` is the message if it is empty, or None if it may be."""
    value = fields.get(name, "").strip()
    if not value and missing:
        raise Usage(missing)
    return value


def exact_name(fields: Fields, name: str, missing: str) -> str:
    """The name of something that exists; blanks are part of it."""
    if not fields.get(name):
        raise Usage(missing)
    return fields[name]


def number(fields: Fields, name: str, missing: str | None = None) -> str:
    value = text(fields, name, missing)
    if value and not NUMBER.fullmatch(value):
        raise Usage(f"'{value}' is not a whole number")
    return value


def choice(fields: Fields, name: str, choices: Mapping[str, Choice], missing: str) -> Choice:
    if fields.get(name, "") not in choices:
        raise Usage(missing)
    return choices[fields.get(name, "")]


def topic_name(fields: Fields, name: str = "topic") -> str:
    """The name of one topic. Nothing else is accepted, because tools take other texts for regular expressions."""
    topic = text(fields, name, "Enter the name of a topic")
    if not LEGAL.fullmatch(topic):
        raise Usage("The name of a topic has only letters, digits, '.', '_' and '-'")
    return topic


def point_in_time(fields: Fields, name: str, missing: str | None = None) -> str:
    """A time as kcli's options take it, but no number that means a time in 1970."""
    value = text(fields, name, missing)
    if doubt := timestamps.doubtful_text(value):
        raise Usage(f"{doubt.message} {doubt.advice}")
    return value


def milliseconds(value: str, min_bare_number: int = MIN_BARE_DURATION_MS) -> int:
    """A duration such as 7d or 90 min; `forever` is -1."""
    if value.lower() == "forever":
        return -1
    if NUMBER.fullmatch(value):
        if 0 < int(value) < min_bare_number:
            raise Usage(f"Add a unit to {value}: {value}d, {value}h, {value}m, {value}s or {value}ms")
        return int(value)
    try:
        return parse_duration_ms(value)
    except ValueError:
        raise Usage(f"'{value}' is not a duration: enter 7d, 12h, 30m, 10s or 500ms") from None


def byte_count(value: str) -> int:
    """A size such as 50MB."""
    if NUMBER.fullmatch(value) and 0 < int(value) < MIN_BARE_NUMBER:
        raise Usage(f"Add a unit to {value}: {value}GB, {value}MB, {value}kB or {value}B")
    try:
        return parse_rate(value)
    except ValueError:
        raise Usage(f"'{value}' is not a size: enter 50MB, 1GiB or 500B") from None


def duration_text(ms: int) -> str:
    return f"{ms} ms" if ms < 1000 else format_duration(ms / 1000)


def rate_text(bytes_per_second: int) -> str:
    return f"{format_size(bytes_per_second)} per second"
