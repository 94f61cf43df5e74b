"""The output of kafka-features.sh."""

from collections.abc import Callable, Mapping

from kcli.client.model.features import Feature, Features
from kcli.errors import BrokerError
from kcli.text.joining import join_lines

DEPRECATED = " `metadata` flag is deprecated and may be removed in a future release."
LevelName = Callable[[Feature, int], str]
DONE = {"upgrade": "upgraded", "downgrade": "downgraded", "disable": "disabled"}


def description(features: Features, level_name: LevelName) -> str:
    epoch = "-" if features.epoch is None else features.epoch
    text = ""
    for feature in features.features:
        lowest, highest, level = (
            level_name(feature, number) for number in (feature.lowest, feature.highest, feature.level)
        )
        text += (
            f"Feature: {feature.name:<42}SupportedMinVersion: {lowest:<17}SupportedMaxVersion: {highest:<17}"
            f"FinalizedVersionLevel: {level:<17}Epoch: {epoch}\n"
        )
    return text


def description_data(features: Features, level_name: LevelName) -> dict[str, object]:
    """Return the features and their epoch as data for --output json."""
    return {
        "epoch": features.epoch,
        "features": [
            {
                "feature": feature.name,
                "lowest": feature.lowest,
                "highest": feature.highest,
                "level": feature.level,
                "release": level_name(feature, feature.level)
                if level_name(feature, feature.level) != str(feature.level)
                else None,
            }
            for feature in features.features
        ],
    }


def recorded(previous: Mapping[str, int], new: Mapping[str, int]) -> str:
    """Format the previous and new levels of a change. Older journal entries lack the new levels."""
    return ", ".join(
        f"{name} {level} -> {new[name]}" if name in new else f"{name} was {level}" for name, level in previous.items()
    )


def outcome(what: str, levels: Mapping[str, int], errors: Mapping[str, BrokerError | None], *, dry_run: bool) -> str:
    """Format a result line for each feature. `what` is "upgrade", "downgrade" or "disable"."""
    lines = []
    for name, level in levels.items():
        to = "" if what == "disable" else f" to {level}"
        rejected = errors[name]
        if rejected:
            lines.append(f"{'Can' if dry_run else 'Could'} not {what} {name}{to}. {rejected.message}")
        else:
            lines.append(f"{name} {'can be' if dry_run else 'was'} {DONE[what]}{to}.")
    return join_lines(lines)


def failed(errors: Mapping[str, BrokerError | None]) -> tuple[str, ...]:
    count = sum(map(bool, errors.values()))
    return (f"{count} out of {len(errors)} operation(s) failed.",) if count else ()


def outcome_data(
    what: str,
    levels: Mapping[str, int],
    previous: Mapping[str, int],
    errors: Mapping[str, BrokerError | None],
    changed: bool,
) -> dict[str, object]:
    """Return the outcome of a feature change as data for --output json."""
    return {
        "action": what,
        "changed": changed and not any(errors.values()),
        "features": [
            {
                "feature": name,
                "former": previous.get(name),
                "level": level,
                "error": rejected.message if (rejected := errors[name]) else None,
            }
            for name, level in levels.items()
        ],
    }
