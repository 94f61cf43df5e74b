"""The verdict on a command that the page has run, from its JSON result (see schemas/output). Does no I/O."""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, NamedTuple

from kcli.client.connection.properties import is_password
from kcli.client.connection.sasl import SCRAM
from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli.text.units import count_of

DONE = "done"
FAILED = "failed"
DECLINED = "declined"
STOPPED = "stopped"
UNNEEDED = "unneeded"  # the command has found nothing to change
UNKNOWN = "unknown"  # the command has failed, but its change may have taken effect
MAX_NAMED = 20  # partitions in a sentence
Data = Mapping[str, Any]


class CommandResult(NamedTuple):
    """What a command has written to `options.RESULT_FILE`.

    data          the output of --output json; None if an error has ended the command
    is_uncertain  whether it has sent a change that the cluster may or may not have applied
    """

    data: Data | None
    has_failed: bool
    is_uncertain: bool = False


class Verdict(NamedTuple):
    """How a command has ended, and sentences that say what it has changed and what it has left."""

    state: str
    summary: tuple[str, ...] = ()


def verdict_of(tool: str, result: CommandResult, *, was_to_change: bool) -> Verdict:
    """Return the verdict on a change, or on its dry run.

    tool           the first word of the command
    was_to_change  whether it is a dry run, was confirmed, or has a journal entry. A command that is none of these has
                   ended without its prompt, because it has found nothing to change
    """
    data = result.data or {}
    if result.has_failed and (result.is_uncertain or data.get("unconfirmed")):
        return Verdict(UNKNOWN)
    if tool == "reassign":
        if data.get("action") == "cancel":
            return _cancellation(data, was_to_change=was_to_change)
        if "outcome" in (run := data.get("applied") or data) and (was_to_change or result.has_failed):
            return _reassignment(run)
    summary = (*_counts(tool, data),)
    if result.has_failed:
        return Verdict(FAILED, summary)
    has_effect = HAS_EFFECT[tool](data) if tool in HAS_EFFECT else None
    if has_effect is None:
        has_effect = was_to_change
    return Verdict(DONE, summary) if has_effect else Verdict(UNNEEDED)


def _reassignment(run: Data) -> Verdict:
    """A run has done what its preview said if only the partitions that the preview has left out have failed."""
    left_out = _partitions(run["leftOut"])
    has_failures = bool(run["errors"] or _partitions(run["failed"]) - left_out)
    state = FAILED if has_failures else DONE
    if run["outcome"] in ("stopped", "interrupted"):
        state = STOPPED
    summary = []
    if state != DONE:
        already_done = _partitions(run["alreadyDone"])
        done = _partitions(run["done"]) - already_done
        progress = f"Reassigned {len(done)} of {count_of(run['partitions'] - len(already_done), 'partition')}"
        summary.append(f"{progress}: {_names(done)}." if done else f"{progress}.")
        summary += _sentence("The leader has changed for {}.", _partitions(run["elected"]))
        summary += _sentence("Still moving when the command ended: {}.", _partitions(run["moving"]))
    summary += _sentence("Left out {}, which another command has reassigned.", left_out)
    summary += _sentence("Skipped {}: the topic was deleted or replaced.", _partitions(run["skipped"]))
    return Verdict(state, (*summary, *run["remainingThrottles"]))


def _cancellation(data: Data, *, was_to_change: bool) -> Verdict:
    """A throttle that remains, as on a broker that is down, does not make a cancellation fail."""
    cancelled = _partitions(data["cancelled"])
    summary = (*_sentence("Cancelled the reassignment of {}.", cancelled), *data["remainingThrottles"])
    if data["failed"] or data["errors"]:
        return Verdict(FAILED, summary)
    has_effect = cancelled or data["logDirMoves"] or data["endedRuns"] or data["clearedThrottles"]
    return Verdict(DONE if has_effect or was_to_change else UNNEEDED, summary)


def _counts(tool: str, data: Data) -> Iterable[str]:
    """Yield sentences on the records that a command has deleted or sent, which it may have done only in part."""
    if tool == "delete-records" and data.get("deleted"):
        yield f"Deleted {count_of(data['deleted'], 'record')}."
    if tool == "dead-letters":
        for target in data.get("replayed", ()):
            yield f"Replayed {count_of(target['count'], 'record')} to {target['origin']}."


def _deletes_records(data: Data) -> bool:
    if data["dryRun"]:
        return any(deletion["until"] > deletion["from"] for deletion in data["wouldDelete"])
    return data.get("deleted") != 0


def _changes_configs(data: Data) -> bool | None:
    if "settings" not in data:
        return None
    return any(
        # All secrets look alike.
        config["former"] != config["value"]
        or "formerUnknown" in config
        or is_password(config["name"])
        or config["name"] in SCRAM
        for config in data["settings"]
    )


def _changes_offsets(data: Data) -> bool | None:
    if data.get("action") != "reset-offsets":
        return None
    return any(row.get("committedOffset") != row["newOffset"] or "dropsEpoch" in row for row in data["offsets"])


# Whether a command that has succeeded changes anything; None if the result of this action does not say.
HAS_EFFECT: Mapping[str, Callable[[Data], bool | None]] = {
    "acls": lambda data: bool(data.get("added") or data.get("removed")),
    "configs": _changes_configs,
    "consumer-groups": _changes_offsets,
    "dead-letters": lambda data: bool(data["replayed"]),
    "delete-records": _deletes_records,
    "groups": _changes_offsets,
}


def _partitions(rows: Iterable[Data]) -> set[TopicPartition]:
    return {TopicPartition(row["topic"], row["partition"]) for row in rows}


def _names(partitions: Collection[TopicPartition]) -> str:
    return few_of(sorted(partitions), most=MAX_NAMED)


def _sentence(template: str, partitions: Collection[TopicPartition]) -> list[str]:
    return [template.format(_names(partitions))] if partitions else []
