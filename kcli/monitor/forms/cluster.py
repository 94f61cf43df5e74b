"""Forms that move partitions, change features, and undo changes."""

import re

from kcli.errors import UsageError, few_of
from kcli.monitor.forms.command import (
    Fields,
    FormCommand,
    Words,
    byte_count,
    choice,
    number,
    option,
    previewed,
    text,
    topic_name,
    without_per_second,
)
from kcli.monitor.forms.targets import Target, topic_target

ENTRY = re.compile(r"[0-9][0-9-]*")
# The undo command for each journal directory.
UNDO_COMMANDS = {
    **{tool: (tool, "undo") for tool in ("topics", "configs", "acls", "consumer-groups", "features")},
    "reassign-partitions": ("reassign", "rollback", "--watch"),
}

MOVES_REMAIN = (
    "The reassignments that were not cancelled continue, and their throttles remain. "
    "When the cluster answers, use Stop reassignments in the view Cluster."
)
THROTTLE_WORDS = ("", "auto", "none", "-1")


def _drain(fields: Fields) -> FormCommand:
    brokers = re.split(r"[\s,]+", text(fields, "brokers"))
    if not all(map(str.isdecimal, brokers)):
        raise UsageError("Enter the ids of the brokers: 3, or 3 4")
    noun = "brokers" if brokers[1:] else "broker"
    return _reassignment(("drain", *brokers), Target(f"the replicas on {noun} {few_of(brokers)}"), fields)


def _balance(fields: Fields) -> FormCommand:
    leaders_only = ("--leaders-only",) if fields.get("leaders") else ()
    return _reassignment(("balance", *leaders_only), Target("the replicas of all topics"), fields)


def _set_replicas(fields: Fields) -> FormCommand:
    replicas = text(fields, "replicas")
    if not replicas.isdecimal():
        raise UsageError("Enter the new replication factor")
    topic = topic_name(fields)
    words = ("set-rf", replicas, *option("--topic", topic.replace(".", r"\.")))
    return _reassignment(words, topic_target(topic), fields)


def _reassignment(words: Words, target: Target, fields: Fields) -> FormCommand:
    """Return a planner's command. Its preview names the throttle that will hold."""
    rate = without_per_second(text(fields, "throttle"))
    if rate.lower() not in THROTTLE_WORDS and byte_count(rate) <= 0:
        raise UsageError("The throttle must be above 0. For no throttle, enter none")
    return FormCommand(("reassign", *words, "--execute", "--watch", *option("--throttle", rate)), target)


def _stop_moves(fields: Fields) -> FormCommand:
    # Running reassign commands would otherwise start their next batches.
    return FormCommand(
        ("reassign", "stop"),
        Target("all reassignments in progress"),
        stops="reassign",
        if_failed=MOVES_REMAIN,
    )


def _feature(fields: Fields) -> FormCommand:
    name = text(fields, "feature", "Choose a feature")
    level = number(fields, "level", "Choose a level")
    current_level = number(fields, "current")
    if level == current_level:
        raise UsageError(f"Nothing to change: {name} already has this level")
    action = "downgrade" if int(level) < int(current_level or 0) else "upgrade"
    words = ("features", action, *option("--feature", f"{name}={level}"))
    return previewed(words, Target(f"the feature {name}", feature=name), f"Change the level of {name}?")


def _undo(fields: Fields) -> FormCommand:
    """Return the command that undoes the form's journal entry, or the last change if no entry is specified.

    The caller, which can read the journal, adds to the target what that entry has changed.
    """
    words = choice(fields, "journal", UNDO_COMMANDS, "Choose the kind of change")
    entry = text(fields, "entry")
    if entry and not ENTRY.fullmatch(entry):
        raise UsageError(f"'{entry}' is not an entry of the journal")
    return FormCommand(
        (*words, entry) if entry else words, Target(f"the change {entry}" if entry else "the last change")
    )


FORMS = {
    "drain": _drain,
    "balance": _balance,
    "set-replicas": _set_replicas,
    "stop-moves": _stop_moves,
    "feature": _feature,
    "undo": _undo,
}
