"""Features as a list."""

from collections.abc import Callable, Sequence

from kcli.client.model.features import Feature, Features
from kcli.command_line.list_options import ListOptions
from kcli.commands.features import render
from kcli.commands.features.level_names import level_name
from kcli.list_view import ListView, show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.columns import COUNT, KEEP, NAME, Column
from kcli.text.joining import join_lines
from kcli.text.listing import Listing
from kcli.text.patterns import EXACT_NAME_ADVICE, NameMatch, match_names, may_be_pattern
from kcli.text.tables import wrapped_text


def _level_column(name: str, level: Callable[[Feature], int], priority: int) -> Column[Feature]:
    return Column(name, level, COUNT, lambda feature: level_name(feature, level(feature)), priority)


FEATURES = Listing[Feature](
    "feature",
    [
        Column("feature", lambda feature: feature.name, NAME),
        _level_column("level", lambda feature: feature.level, KEEP),
        _level_column("min", lambda feature: feature.lowest, 1),
        _level_column("max", lambda feature: feature.highest, 2),
    ],
)


def list_features(
    read: Callable[[], Features], names: Sequence[str], listing: ListOptions, presentation: Presentation
) -> Report:
    def report(view: ListView[Feature]) -> Report:
        features = read()
        known = [feature.name for feature in features.features]
        match = NameMatch([*names], [], [name for name in names if name not in known])
        if view.matches_loosely:
            match = match_names(names, known, or_substring=True)
        rows = view.select(feature for feature in features.features if not names or feature.name in match.names)
        selected = features._replace(features=tuple(rows))
        text = render.description(selected, level_name)
        if view.is_table and (rows or not presentation.is_terminal):
            text = wrapped_text(match.heading("Features")) + join_lines(view.table(rows))
        advice = None
        if not known:
            advice = "This cluster reports no features."
        elif not view.matches_loosely and any(map(may_be_pattern, names)):
            advice = EXACT_NAME_ADVICE
        failures = tuple(f"No feature matches {word}." for word in match.unmatched)
        return Report(text, render.description_data(selected, level_name), failures, advice=advice)

    return show_list(None, FEATURES, listing, presentation._replace(is_short_form=True), report)
