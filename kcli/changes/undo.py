"""An undo is a change whose new values are the former ones of an entry."""

from collections.abc import Collection, Mapping
from typing import Generic, NamedTuple

from kcli.changes import change_history
from kcli.changes.contradictions import find_contradictions, warn_of_contradictions
from kcli.changes.execution import Change, carry_out
from kcli.changes.journal import UNDO, ChangeEntry
from kcli.changes.outcomes import DONE, UNKNOWN
from kcli.changes.resources import Errors, Key, Resources, TopicIds, Value, replaced_topics
from kcli.client.model import ZERO_ID
from kcli.command_line.confirmation import Prompt
from kcli.errors import Refused, few_of
from kcli.printing import print_message


class Undo(NamedTuple, Generic[Key, Value]):
    """The plan of an undo.

    change    restores all values of the entry, also those that a read shows as restored already
    skipped   the errors of the resources whose topics were deleted or replaced since
    pending   the keys that may not have their previous values: according to a read, or to the journal
    """

    entry: ChangeEntry
    change: Change[Key, Value]
    skipped: Mapping[Key, Refused]
    pending: Collection[Key]


def plan_undo(resources: Resources[Key, Value], entry: ChangeEntry) -> Undo[Key, Value]:
    """Read what an entry has changed, and warn of what has happened to it since. Raises Failure."""
    former, new = resources.from_entry(entry)
    ids, replaced = _check_topics(resources, entry, resources.topics(former))
    skipped = {key: replaced[topic] for key in former if (topic := resources.topic(key)) in replaced}
    restored = {key: value for key, value in former.items() if key not in skipped}
    current = resources.read_if_allowed(restored)
    at_former = {key: value for key, value in current.items() if resources.matches(key, value, former[key])}
    at_new = {key for key, value in current.items() if key in new and resources.matches(key, value, new[key])}
    if later := [resources.name(key) for key in current if key in new and key not in at_former and key not in at_new]:
        print_message(_later_change(later, entry.id))
    unreported = find_contradictions(resources, at_former, ids or {})
    warn_of_contradictions(resources, unreported, "The undo is sent anyway.")
    has_taken_effect = restored and at_new == restored.keys() and at_former.keys() != at_new
    if resources.journal is not None and entry.outcome == UNKNOWN and has_taken_effect:
        resources.journal.complete(entry.id, outcome=DONE)
    change = Change(resources, current, restored, UNDO, ids, is_derived=True, undoes=entry.id)
    return Undo(entry, change, skipped, {key for key in restored if key not in at_former or key in unreported})


def carry_out_undo(undo: Undo[Key, Value], prompt: Prompt | None) -> Errors[Key]:
    """As `carry_out`. There is nothing to confirm if all values are restored already."""
    errors = carry_out(undo.change, prompt if undo.pending else None)
    journal = undo.change.resources.journal
    if journal is not None and errors and not any(errors.values()):
        change_history.settle_undo(journal, undo.entry)
    return errors


def _check_topics(
    resources: Resources[Key, Value], entry: ChangeEntry, names: list[str]
) -> tuple[TopicIds | None, dict[str, Refused]]:
    """The present ids of an entry's topics, and the errors of those that are no longer the same."""
    ids = resources.read_topic_ids(names) if names else {}
    replaced = replaced_topics({name: entry.topic_ids.get(name, ZERO_ID) for name in names}, ids)
    if unchecked := [name for name in names if name not in replaced and (ids is None or name not in entry.topic_ids)]:
        warn_of_unchecked_topics(unchecked, entry.id)
    return ids and {name: topic_id for name, topic_id in ids.items() if name not in replaced}, replaced


def warn_of_unchecked_topics(names: list[str], entry: str) -> None:
    """Entries of earlier releases have no topic ids, and brokers before Kafka 2.8 report none."""
    subject = f"topic {names[0]} was" if len(names) == 1 else f"the topics {few_of(names)} were"
    print_message(f"Without topic ids, kcli cannot check whether {subject} replaced after {entry}.")


def _later_change(names: list[str], entry: str) -> str:
    text = f"{few_of(names)} {'was' if len(names) == 1 else 'were'} changed again after {entry}."
    return f"{text} The undo overwrites {('that later value' if len(names) == 1 else 'those later values')}."
