"""Read the files of a manifest, and the passwords that they refer to."""

import os
from collections.abc import Iterable, Sequence

from kcli.access.scram_credentials import new_credential
from kcli.client.connection import properties
from kcli.client.model.quotas import NewScram
from kcli.errors import ConfigurationError, Failure
from kcli.manifests import render, yaml_nodes
from kcli.manifests.configs_catalog import catalog
from kcli.manifests.model import Change, Gap, Manifest, Node, Severity, Step
from kcli.manifests.plan import foreign_defaults, layers, pruning, reading
from kcli.printing import print_message


def read(paths: Sequence[str]) -> Manifest:
    """Read a manifest from files and directories, and collect its problems.

    Raises ConfigurationError: a file is unreadable or not YAML.
    """
    sources = list[list[Node]]()
    gaps = list[Gap]()
    generated = set[str]()
    for path in paths:
        sources.append([])
        for file in yaml_nodes.files_of(path):
            text, _ = yaml_nodes.read_text(file)
            documents = yaml_nodes.parse(text, file)
            # The last value may be cut off too: a retention of 604800000 would become a much shorter one.
            if documents and pruning.is_truncated_export(text, documents) and not text.endswith(("\n", "\r")):
                advice = "Export it again. If it is complete, remove its first line."
                raise ConfigurationError(f"{file} is an export that is truncated in the middle of a line", advice)
            if foreign_defaults.is_generated(text):
                generated.add(file)
            sources[-1] += documents
            gaps += pruning.gaps_of(file, text, documents)
        # A failed `export > file` leaves an empty file.
        if not sources[-1]:
            raise ConfigurationError(
                f"{path} is empty", "'kcli manifest export' writes the manifest of a running cluster."
            )
    return reading.read_manifest(sources, os.environ, catalog(), generated)._replace(gaps=tuple(gaps))


def load(paths: Sequence[str], rejected_from: Severity = Severity.BROKEN_RULE) -> Manifest:
    """Read a manifest, and print its minor problems as warnings.

    Raises ConfigurationError for problems of the given severity or worse.
    """
    manifest = read(paths)
    if serious := [problem for problem in manifest.problems if problem.severity >= rejected_from]:
        raise ConfigurationError("\n".join(render.problems(serious)))
    for line in render.problems(manifest.problems, as_warnings=True):
        print_message(line)
    return manifest


def credentials(manifest: Manifest, changes: Iterable[Change]) -> tuple[dict[tuple[str, str], NewScram], list[str]]:
    """Return the new SCRAM credentials by user and mechanism, and an error line for each unreadable password."""
    salted = dict[tuple[str, str], NewScram]()
    errors = list[str]()
    for change in changes:
        for mechanism, iterations in change.new.items() if change.step == Step.SET_PASSWORDS else ():
            user = change.resource.name
            node = manifest.passwords[user, mechanism]
            try:
                salted[user, mechanism] = new_credential(mechanism, int(str(iterations)), _password(node))
            except (ValueError, Failure) as error:
                errors.append(f"{node.file}, line {node.line}: users.{user}.{mechanism.lower()}: {error}")
    return salted, errors


def _password(node: Node) -> str:
    """Resolve a password.

    Only the manifest itself can refer to an @file: a variable's value is literal, even with a leading @.
    """
    text = str(node.value)
    expanded = layers.expand(text, os.environ)
    return properties.read_secret(expanded) if text.startswith("@") else expanded
