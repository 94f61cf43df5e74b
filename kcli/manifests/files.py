"""Read the files of a manifest, and the passwords that they refer to."""

import os
from collections.abc import Iterable, Sequence

from kcli.access.scram_credentials import new_credential
from kcli.client.connection import properties
from kcli.client.model.quotas import NewScram
from kcli.errors import Failure, Setup
from kcli.manifests import render, yaml_nodes
from kcli.manifests.model import Change, Gap, Manifest, Node, Severity, Step
from kcli.manifests.plan import layers, pruning, reading
from kcli.manifests.settings_catalog import catalog
from kcli.printing import print_message


def read(paths: Sequence[str]) -> Manifest:
    """The manifest of files and folders, with its problems. Raises Setup: a file cannot be read, or is not YAML."""
    sources = list[list[Node]]()
    gaps = list[Gap]()
    for path in paths:
        sources.append([])
        for file in yaml_nodes.files_of(path):
            text, _ = yaml_nodes.read_text(file)
            documents = yaml_nodes.parse(text, file)
            # Its last value may be cut, too: a retention of 604800000 would become a much shorter one.
            if documents and pruning.has_lost_its_end(text, documents) and not text.endswith(("\n", "\r")):
                advice = "Export it again. If it is complete, remove its first line."
                raise Setup(f"{file} is an export that is truncated in the middle of a line", advice)
            sources[-1] += documents
            gaps += pruning.gaps_of(file, text, documents)
        # This is what is left of `export > file` after a failure.
        if not sources[-1]:
            raise Setup(f"{path} is empty", "'kcli manifest export' writes the manifest of a running cluster.")
    return reading.read_manifest(sources, os.environ, catalog())._replace(gaps=tuple(gaps))


def load(paths: Sequence[str], refused_from: Severity = Severity.BROKEN_RULE) -> Manifest:
    """The same; lesser problems are printed. Raises Setup: there are problems of this severity, or worse ones."""
    manifest = read(paths)
    if serious := [problem for problem in manifest.problems if problem.severity >= refused_from]:
        raise Setup("\n".join(render.problems(serious)))
    for line in render.problems(manifest.problems, as_warnings=True):
        print_message(line)
    return manifest


def credentials(manifest: Manifest, changes: Iterable[Change]) -> tuple[dict[tuple[str, str], NewScram], list[str]]:
    """The new credentials by user and mechanism, and a line for each password that cannot be read."""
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
    """Only the file can name a file: the value of a variable is the password itself, even if it begins with @."""
    text = str(node.value)
    expanded = layers.expand(text, os.environ)
    return properties.read_secret(expanded) if text.startswith("@") else expanded
