"""Gives the schemas of a clone to its own registry, with the ids of the source, so that applications can read it."""

import os
from collections.abc import Iterator
from contextlib import suppress
from graphlib import TopologicalSorter
from urllib.parse import quote

from kcli.client.connection import properties
from kcli.client.connection.registry_settings import URL
from kcli.cluster import node_settings
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.nodes import read_node
from kcli.cluster.security_settings import ADMIN
from kcli.errors import Failure, few_of
from kcli.files.user_folders import CLONE_SCHEMAS
from kcli.records.registry import RegistryRefused, SchemaVersion, subjects
from kcli.records.registry.client import RegistryClient
from kcli.records.registry.folder import SchemaFolder


def import_schemas(cluster: LocalCluster) -> None:
    """Import what the registry of a running cluster lacks. Raises Failure."""
    nodes = [read_node(node) for node in cluster.folders()]
    login = properties.load(cluster.client_properties(ADMIN)) if nodes[0].login else {}
    registry = RegistryClient(login | {URL: ",".join(node_settings.registry_urls(nodes).values())})
    refused: dict[str, str] = {}
    for version in _versions(SchemaFolder(os.path.join(cluster.path, CLONE_SCHEMAS))):
        try:
            if not _has(registry, version):
                _import(registry, version)
        except RegistryRefused as refusal:
            refused[f"version {version.version} of {version.subject}"] = refusal.message
    if refused:
        raise Failure(
            f"The local schema registry rejected {few_of(refused)}: {next(iter(refused.values()))}",
            "Applications that use this registry cannot decode records with these schemas, but kcli can.",
        )


def _versions(folder: SchemaFolder) -> Iterator[SchemaVersion]:
    """Each after those that it refers to. A schema whose subject is unknown gets one of its own."""
    needs = {key: [*map(row.schema.target, row.schema.references)] for key, row in folder.versions.items()}
    yield from (folder.versions[key] for key in TopologicalSorter(needs).static_order() if key in folder.versions)
    with_subject = {(row.schema.context, row.id) for row in folder.versions.values()}
    for (context, schema_id), schema in folder.schemas.items():
        if isinstance(schema_id, int) and (context, schema_id) not in with_subject:
            yield SchemaVersion(subjects.qualified(context, f"cloned-schema-{schema_id}"), 1, schema_id, schema)


def _has(registry: RegistryClient, version: SchemaVersion) -> bool:
    with suppress(RegistryRefused):  # unknown; any other reason is reported by the import
        return registry.version(version.subject, version.version, deleted=True).id == version.id
    return False


def _import(registry: RegistryClient, version: SchemaVersion) -> None:
    subject = quote(version.subject, safe="")
    registry.request("PUT", f"/mode/{subject}", {"mode": "IMPORT"}, force=True)
    try:
        fields = version.schema.to_json() | {"id": version.id, "version": version.version}
        registry.request("POST", f"/subjects/{subject}/versions", fields)
    finally:
        registry.request("DELETE", f"/mode/{subject}")
