"""kcli manifest check, diff, apply: validate a manifest offline, compare it with a cluster, or apply it."""

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.commands.manifest.render import contents
from kcli.errors import SUCCESS, ConfigurationError
from kcli.manifests import applying, files, render
from kcli.manifests.applying import Mode
from kcli.manifests.model import Severity
from kcli.reassignments.runs.apply_options import ApplyOptions
from kcli.reassignments.runs.options import with_pace_options
from kcli.report import Report
from kcli.text.joining import join_lines

# The exit code of `diff` if the cluster differs from the files.
DIFFERENT = 2
APPLY_EXAMPLES = """
    kcli manifest apply kafka.yaml --dry-run
    kcli manifest apply kafka.yaml
    kcli manifest apply base.yaml prod.yaml --yes --throttle 50MB
    kcli manifest apply kafka.yaml --prune
"""
paths_argument = click.argument("paths", metavar="FILE...", nargs=-1, required=True, type=click.Path(readable=False))


@click.command(cls=options.Tool, connects=False, examples="kcli manifest check kafka.yaml\nkcli manifest check kafka/")
@paths_argument
@options.output
def check(paths: tuple[str, ...]) -> Report:
    """Validate manifests and their rules offline. Passwords are not required."""
    manifest = files.read(paths)
    is_valid = all(problem.severity == Severity.WARNING for problem in manifest.problems)
    problems = [
        {"file": file, "line": line, "path": path, "message": message, "warning": severity == Severity.WARNING}
        for file, line, path, message, severity in manifest.problems
    ]
    lines = render.problems(manifest.problems) + [f"Valid: {contents(manifest.resources)}."] * is_valid
    data = {"action": "check", "valid": is_valid, "problems": problems}
    return Report(join_lines(lines), data, failed=not is_valid)


@click.command(cls=options.Tool, examples="kcli manifest diff kafka.yaml\nkcli manifest diff kafka/ --output json")
@paths_argument
@options.connection(opened=False)
@options.output
def diff(connection: Connection, paths: tuple[str, ...]) -> Report:
    """Compare the cluster with the manifests. Exits with 0 if they match, 2 if they differ, and 1 on error."""
    manifest = files.load(paths, Severity.ERROR)
    with options.open_admin(connection) as admin:
        target = applying.target_of(admin, connection)
        plan = applying.plan_for(target, manifest, Mode())
    data = render.plan_data("diff", target.cluster_id, plan)
    text = render.plan_text(
        plan._replace(notes=(*map(render.unappliable, plan.rejections), *plan.notes)), target.description
    )
    return Report(text, data, exit_code=SUCCESS if data["equal"] else DIFFERENT)


@click.command(cls=options.Tool, examples=APPLY_EXAMPLES)
@paths_argument
@options.dry_run
@options.yes
@click.option("--prune", is_flag=True, help="Also delete resources that match `manages` but are not in the files.")
@click.option("--set-passwords", is_flag=True, help="Also overwrite existing passwords.")
@with_pace_options
@options.connection(opened=False)
@options.output
def apply(
    connection: Connection,
    paths: tuple[str, ...],
    apply_options: ApplyOptions,
    dry_run: bool,
    yes: bool,
    prune: bool,
    set_passwords: bool,
) -> Report:
    """Show the plan, and apply it after confirmation. Repeat the command to resume after an interruption.

    Later files override earlier ones. For a directory, all YAML and JSON files in it are read. Nothing is deleted
    without --prune. --throttle and the other reassignment options apply to replication factor changes.
    """
    manifest = files.load(paths)
    mode = Mode(dry_run=dry_run, yes=yes, prune=prune, set_passwords=set_passwords, moves=apply_options)
    if mode.prune and not manifest.scope:
        advice = 'Declare the scope of the files, for example: manages: {topics: ["orders.*"], users: [billing]}'
        advice = manifest.gaps[0].message if manifest.gaps else advice
        raise ConfigurationError("--prune requires a manifest with `manages`", advice)
    with options.open_admin(connection) as admin:
        target = applying.target_of(admin, connection)
        return applying.apply_manifest(target, applying.prepare(target, manifest, paths, mode), mode)
