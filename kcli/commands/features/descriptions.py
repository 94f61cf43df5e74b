"""kcli features describe, version-mapping and feature-dependencies."""

from collections.abc import Sequence

import click

from kcli.brokers.plan import features as plan
from kcli.client.admin import Admin
from kcli.client.model.features import Feature
from kcli.client.model.results import require
from kcli.command_line import argparse4j, options
from kcli.commands.features import render
from kcli.errors import Failure
from kcli.report import Report
from kcli.server_files import render as levels_render


@click.command(cls=argparse4j.Tool, examples="kcli features describe")
@click.option("--node-id", type=options.INT, metavar="ID", help="The node to query. Default: any node.")
@argparse4j.connection
@options.output
def describe(admin: Admin, controllers: bool, node_id: int | None) -> Report:
    """Show the supported and finalized level of each feature."""
    features = (
        admin.describe_features() if node_id is None else require(admin.describe_node_features([node_id])[node_id])
    )
    return Report(render.description(features, _level_name), render.description_data(features, _level_name))


def _level_name(feature: Feature, level: int) -> str:
    """Format a feature level: the release name for metadata.version, otherwise the number."""
    if feature.name != plan.METADATA_VERSION:
        return str(level)
    from kcli.server_files import features

    return features.release_name(level) or f"UNKNOWN {level}"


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
