"""--manifest of `cluster up` and `hosts up`. The code of manifests is imported only if the option is given."""

from typing import TYPE_CHECKING

import click

from kcli.command_line.option_types import FILE

if TYPE_CHECKING:
    from kcli.manifests.initial_manifest import InitialManifest


def _read(ctx: click.Context, param: click.Parameter, paths: tuple[str, ...]) -> InitialManifest | None:
    """Read the --manifest files while options are parsed, so that mistakes are reported before anything is started."""
    if not paths or ctx.resilient_parsing:
        return None
    from kcli.manifests.initial_manifest import InitialManifest

    return InitialManifest(paths)


manifest_option = click.option(
    "--manifest",
    "initial_manifest",
    multiple=True,
    type=FILE,
    callback=_read,
    help="Create the topics, ACLs and users in this manifest, like 'kcli manifest apply'; repeatable.",
)
