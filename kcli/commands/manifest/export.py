"""kcli manifest export: a running cluster as a manifest."""

import os
import re
from collections.abc import Sequence
from contextlib import suppress

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.option_types import FILE
from kcli.commands.manifest import render
from kcli.commands.manifest.plan.document import document_of
from kcli.commands.manifest.plan.update import Update
from kcli.errors import BrokerError, ConfigurationError, Failure, UsageError, few_of
from kcli.files import atomic_writes, yaml_edits, yaml_values
from kcli.manifests import files, kinds, yaml_nodes
from kcli.manifests.cluster_state import read_state_and_omissions
from kcli.manifests.configs_catalog import catalog
from kcli.manifests.kinds import SCOPE_KEYS
from kcli.manifests.kinds.features import ALL_FEATURES
from kcli.manifests.model import (
    BROKERS,
    GROUPS,
    RANGE,
    REPLICAS,
    TOPICS,
    UNKNOWN_REPLICAS,
    USERS,
    Resource,
    Scope,
    Severity,
    State,
)
from kcli.manifests.notation import names
from kcli.manifests.plan import diff
from kcli.manifests.plan.pruning import EXPORT_COMMENT
from kcli.printing import print_message
from kcli.report import Report
from kcli.topics.plan.selection import topic_matcher

EXAMPLES = """
    kcli manifest export > kafka.yaml
    kcli manifest export --topic 'orders.*' --user billing --user shop > orders.yaml
    kcli manifest export --with-brokers > kafka.yaml
    kcli manifest export --update kafka.yaml
"""
EVERYTHING = ("*",)
SCOPE_COMMENT = "What `manages` matches and this file lacks is extra: `kcli manifest apply --prune` deletes it."


def check_options(given: options.GivenOptions) -> None:
    for name in ("topic", "user", "group", "with-brokers"):
        if given.has("update") and given.has(name):
            raise UsageError(
                f"--{name} cannot be combined with --update", "The file's `manages` section determines its contents."
            )


@click.command(cls=options.Tool, check=check_options, examples=EXAMPLES)
@click.option(
    "--topic",
    "topics",
    multiple=True,
    metavar="PATTERN",
    shell_complete=options.topic_names,
    help="Export only these topics; * matches any characters.",
)
@click.option(
    "--user",
    "users",
    multiple=True,
    metavar="PATTERN",
    help="Export only the ACLs, credentials and quotas of these users.",
)
@click.option(
    "--group",
    "groups",
    multiple=True,
    metavar="PATTERN",
    shell_complete=options.group_names,
    help="Export only the configs of these groups.",
)
@click.option("--with-brokers", is_flag=True, help="Also export dynamic broker configs and feature levels.")
@click.option("--update", type=FILE, help="Update this manifest to match the cluster, preserving its comments.")
@options.connection
@options.output
def export(
    admin: Admin,
    topics: tuple[str, ...],
    users: tuple[str, ...],
    groups: tuple[str, ...],
    with_brokers: bool,
    update: str | None,
) -> Report:
    """Print the cluster's topics, ACLs, users, quotas and group configs as a manifest."""
    if update is not None:
        return _update(admin, update)
    users = tuple(pattern.removeprefix(names.USER_TYPE) for pattern in users)
    scope = {key: patterns for key, patterns in ((TOPICS, topics), (USERS, users), (GROUPS, groups)) if patterns}
    scope = scope or {key: EVERYTHING for key in SCOPE_KEYS if key != BROKERS}
    scope |= {BROKERS: EVERYTHING} if with_brokers else {}
    state, notes = _read(admin, scope)
    document = document_of(state, scope, catalog().releases)
    for note in notes:
        print_message(note)
    return Report(render.yaml_text(document, [EXPORT_COMMENT, SCOPE_COMMENT, *notes]), document)


def _read(admin: Admin, scope: Scope) -> tuple[State, list[str]]:
    """Read the cluster's resources within `scope`; return them with a note for everything that is not exported."""
    named = [ALL_FEATURES] if BROKERS in scope else []
    try:
        state, omitted = read_state_and_omissions(admin, named, scope)
    except BrokerError as error:
        error.advice = "--explain shows the missing ACL. Use --topic, --user or --group for a partial export."
        raise
    state = {key: fields for key, fields in state.items() if key in named or kinds.is_managed(scope, key)}
    notes = _omission_notes(omitted)
    topics = {name: fields for (section, name), fields in state.items() if section == TOPICS}
    if any(fields[REPLICAS] == UNKNOWN_REPLICAS for fields in topics.values()):
        notes.append("Not exported: replication factors, which this cluster does not report.")
    elif uneven := [name for name, fields in topics.items() if RANGE in fields[REPLICAS]]:
        notes.append(f"Not exported: the replication factor of {few_of(uneven)}, which differs between partitions.")
    if TOPICS in scope and not topics:
        notes.append("No topics were found. Brokers hide topics that you are not authorized to describe.")
    patterns = [text for text in scope.get(TOPICS, ()) if not text.startswith("!") and text not in EVERYTHING]
    notes += [f"No topic matches {text}." for text in patterns if not any(map(names.matcher((text,)), topics))]
    if patterns and (missed := _matched_only_as_expression(patterns, [topic.name for topic in admin.list_topics()])):
        notes.append(f"Not exported: {few_of(missed)}. Patterns are not regexes: * is the only wildcard.")
    return state, notes


def _omission_notes(omitted: Sequence[str]) -> list[str]:
    return [f"Not exported: {line}." for line in omitted]


def _matched_only_as_expression(patterns: Sequence[str], topics: Sequence[str]) -> list[str]:
    """Return the topics that `patterns` match as regular expressions but not as manifest wildcards.

    For example, the regular expression `orders.*` matches the topic `orders`, but the same wildcard does not.
    """
    matched = set[str]()
    for pattern in filter(re.compile(r"[^\w.-]").search, patterns):
        # Most patterns that begin with * are not valid regular expressions.
        with suppress(Failure):
            matched.update(filter(topic_matcher(pattern), topics))
    is_included = names.matcher(tuple(patterns))
    return sorted(name for name in matched if not is_included(name) and not kinds.is_internal(Resource(TOPICS, name)))


def _update(admin: Admin, path: str) -> Report:
    if not os.path.isfile(path):
        raise ConfigurationError(f"{path} is not a file", "--update requires a single existing file.")
    text, encoding = yaml_nodes.read_text(path)
    manifest = files.load([path], Severity.ERROR)
    diff.check_cluster(manifest, admin.cluster_id())
    try:
        written = yaml_values.read_yaml(text)
    except yaml_values.InvalidYaml as error:
        raise ConfigurationError(f"{path}, line {error.line} cannot be updated: {error}") from error
    state, omitted = read_state_and_omissions(admin, manifest.resources, manifest.scope or {})
    for note in _omission_notes(omitted):
        print_message(note)
    update = Update(manifest, state, os.environ, catalog().releases)
    document = update.document(written)
    is_changed = document != written
    if is_changed:
        try:
            text = yaml_edits.apply_values(text, document, path)
        except Failure:
            # The original error message contains the whole document, including any passwords.
            advice = "Values shared through YAML anchors cannot be updated. 'kcli manifest diff' shows the differences."
            raise Failure(f"{path} uses YAML syntax that kcli cannot update", advice) from None
        try:
            with atomic_writes.lock_directory(os.path.dirname(os.path.abspath(path))):
                atomic_writes.replace_file(path, text, encoding)
        except OSError as error:
            raise Failure(f"Cannot write {path}: {error.strerror}", "The file is unchanged.") from error
    data = {"action": "update", "file": path, "changed": is_changed, "notes": update.notes}
    return Report(f"{path} {'has been updated' if is_changed else 'is unchanged'}.\n", data, tuple(update.notes))
