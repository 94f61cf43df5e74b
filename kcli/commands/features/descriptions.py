"""kcli features describe, version-mapping and feature-dependencies."""

from collections.abc import Sequence

import click

from kcli.brokers.plan import features as plan
from kcli.client.admin import Admin
from kcli.client.model.features import Features
from kcli.client.model.results import require
from kcli.command_line import argparse4j, options
from kcli.command_line.list_options import ListOptions, list_options
from kcli.commands.features import render
from kcli.commands.features.level_names import level_name
from kcli.errors import Failure
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.server_files import render as levels_render


@click.command(
    cls=argparse4j.Tool,
    examples="kcli features describe\nkcli features describe metadata.version",
    positional=options.Positional("--feature"),
)
@click.option("--node-id", type=options.INT, metavar="ID", help="The node to query. Default: any node.")
@click.option("--feature", metavar="NAME", multiple=True, help="Only this feature; repeatable.")
@list_options("kcli.commands.features.table:FEATURES")
@argparse4j.connection
@options.output
@options.presented
@options.gathered(listing=ListOptions)
def describe(
    admin: Admin,
    presentation: Presentation,
    controllers: bool,
    node_id: int | None,
    feature: Sequence[str],
    listing: ListOptions,
) -> Report:
    """Show the supported and finalized level of each feature."""

    def read() -> Features:
        if node_id is None:
            return admin.describe_features()
        return require(admin.describe_node_features([node_id])[node_id])

    if presentation.is_terminal_view or feature or listing.is_given:
        from kcli.commands.features.table import list_features  # Kafka's syntax starts faster without it

        return list_features(read, feature, listing, presentation)
    features = read()
    return Report(render.description(features, level_name), render.description_data(features, level_name))


@click.command("version-mapping", cls=argparse4j.Tool, examples="kcli features version-mapping --release-version 4.0")
@click.option("--release-version", metavar="X.Y[-IVn]", help="The release to look up. Default: the latest, 4.4-IV2.")
@options.output
def version_mapping(release_version: str | None) -> Report:
    """Show the default feature levels of a release. Works offline."""
    from kcli.server_files import features

    levels = features.release_levels(release_version)
    return Report(levels_render.feature_levels(levels), {"features": levels_render.levels_data(levels)})


@click.command(
    "feature-dependencies",
    cls=argparse4j.Tool,
    examples="kcli features feature-dependencies --feature transaction.version=2",
)
@click.option(
    "--feature", metavar="NAME=LEVEL", multiple=True, required=True, help="A feature and its level; repeatable."
)
@options.output
def feature_dependencies(feature: Sequence[str]) -> Report:
    """Show the features that a feature level depends on. Works offline."""
    from kcli.server_files import features

    text = ""
    data = list[object]()
    failures = tuple[str, ...]()
    for typed in feature:
        name, number = plan.parse_level(typed)
        try:
            level, required = features.dependencies(name, number)
        except Failure as failure:
            # The earlier features are still printed, as in Kafka's tool.
            missing = isinstance(failure, features.UnsupportedLevel)
            failures = (f"No feature:{name} with feature level {number}" if missing else failure.message,)
            break
        text += levels_render.dependencies(level, required)
        entry = {"feature": name, "level": number, "release": level.release}
        data.append({**entry, "requires": levels_render.levels_data(required)})
    return Report(text, {"dependencies": data}, failures)
