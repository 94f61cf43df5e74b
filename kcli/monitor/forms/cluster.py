"""Forms that move partitions, change features, and undo changes."""

import re

from kcli.errors import UsageError
from kcli.monitor.forms.command import (
    Fields,
    FormCommand,
    Words,
    byte_count,
    choice,
    number,
    option,
    previewed,
    rate_text,
    text,
    topic_name,
    without_per_second,
)

ENTRY = re.compile(r"[0-9][0-9-]*")
# The undo command for each journal directory.
UNDO_COMMANDS = {
    **{tool: (tool, "undo") for tool in ("topics", "configs", "acls", "consumer-groups", "features")},
    "reassign-partitions": ("reassign", "rollback", "--watch"),
}

THROTTLE_WORDS = {
    "auto": "The throttle adapts to the cluster's traffic.",
    **dict.fromkeys(("none", "-1"), "Replication is not throttled."),
}


def _drain(fields: Fields) -> FormCommand:
    brokers = re.split(r"[\s,]+", text(fields, "brokers"))
    if not all(map(str.isdecimal, brokers)):
        raise UsageError("Enter the ids of the brokers: 3, or 3 4")
    return _reassignment(("drain", *brokers), fields)


def _balance(fields: Fields) -> FormCommand:
    leaders_only = ("--leaders-only",) if fields.get("leaders") else ()
    return _reassignment(("balance", *leaders_only), fields)


def _set_replicas(fields: Fields) -> FormCommand:
    replicas = text(fields, "replicas")
    if not replicas.isdecimal():
        raise UsageError("Enter the new replication factor")
    topic = option("--topic", topic_name(fields).replace(".", r"\."))
    return _reassignment(("set-rf", replicas, *topic), fields)


def _reassignment(words: Words, fields: Fields) -> FormCommand:
    return _throttled(FormCommand(("reassign", *words, "--execute", "--watch")), fields)


def _throttled(command: FormCommand, fields: Fields) -> FormCommand:
    """Add --throttle to a reassignment command, if the form's `throttle` field is set."""
    rate = without_per_second(text(fields, "throttle"))
    if not rate:
        return command
    if rate.lower() not in THROTTLE_WORDS and byte_count(rate) <= 0:
        raise UsageError("The throttle must be above 0. For no throttle, enter none")
    meaning = THROTTLE_WORDS.get(rate.lower()) or f"Replication is throttled to {rate_text(byte_count(rate))}."
    return command._replace(words=(*command.words, *option("--throttle", rate)), meaning=(meaning,))


def _stop_moves(fields: Fields) -> FormCommand:
    # Running reassign commands would otherwise start their next batches.
    return FormCommand(("reassign", "stop"), stops="reassign")


def _feature(fields: Fields) -> FormCommand:
    name = text(fields, "feature", "Choose a feature")
    level = number(fields, "level", "Choose a level")
    action = "downgrade" if int(level) < int(number(fields, "current") or 0) else "upgrade"
    return previewed(("features", action, *option("--feature", f"{name}={level}")), f"Change the level of {name}?")


def _undo(fields: Fields) -> FormCommand:
    """Return the command that undoes the form's journal entry, or the last change if no entry is specified."""
    words = choice(fields, "journal", UNDO_COMMANDS, "Choose the kind of change")
    entry = text(fields, "entry")
    if entry and not ENTRY.fullmatch(entry):
        raise UsageError(f"'{entry}' is not an entry of the journal")
    return FormCommand((*words, entry) if entry else words)


FORMS = {
    "drain": _drain,
    "balance": _balance,
    "set-replicas": _set_replicas,
    "stop-moves": _stop_moves,
    "feature": _feature,
    "undo": _undo,
}
