"""Imports a clone's schemas into its local registry with the source's ids, so applications can decode its records."""

import os
from collections.abc import Iterator
from contextlib import suppress
from graphlib import TopologicalSorter
from urllib.parse import quote

from kcli.client.connection import properties
from kcli.client.connection.registry_configs import URL
from kcli.cluster import node_configs
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.nodes import read_node
from kcli.cluster.security_configs import ADMIN
from kcli.errors import Failure, few_of
from kcli.files.user_directories import CLONE_SCHEMAS
from kcli.records.registry import RegistryError, SchemaVersion, subjects
from kcli.records.registry.client import RegistryClient
from kcli.records.registry.directory import SchemaDirectory


def import_schemas(cluster: LocalCluster) -> None:
    """Import the cloned schemas that a running cluster's registry lacks. Raises Failure."""
    nodes = [read_node(node) for node in cluster.directories()]
    credentials = properties.load(cluster.client_properties(ADMIN)) if nodes[0].credentials else {}
    registry = RegistryClient(credentials | {URL: ",".join(node_configs.registry_urls(nodes).values())})
    rejected: dict[str, str] = {}
    for version in _versions(SchemaDirectory(os.path.join(cluster.path, CLONE_SCHEMAS))):
        try:
            if not _has_version(registry, version):
                _import(registry, version)
        except RegistryError as error:
            rejected[f"version {version.version} of {version.subject}"] = error.message
    if rejected:
        raise Failure(
            f"The local schema registry rejected {few_of(rejected)}: {next(iter(rejected.values()))}",
            "Applications that use this registry cannot decode records with these schemas, but kcli can.",
        )


def _versions(directory: SchemaDirectory) -> Iterator[SchemaVersion]:
    """Yield the schema versions to import, referenced schemas first.

    A schema without a known subject gets a generated one.
    """
    needs = {
        key: [*map(version.schema.target, version.schema.references)] for key, version in directory.versions.items()
    }
    yield from (directory.versions[key] for key in TopologicalSorter(needs).static_order() if key in directory.versions)
    with_subject = {(version.schema.context, version.id) for version in directory.versions.values()}
    for (context, schema_id), schema in directory.schemas.items():
        if isinstance(schema_id, int) and (context, schema_id) not in with_subject:
            yield SchemaVersion(subjects.qualified(context, f"cloned-schema-{schema_id}"), 1, schema_id, schema)


def _has_version(registry: RegistryClient, version: SchemaVersion) -> bool:
    with suppress(RegistryError):  # unknown; any other reason is reported by the import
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
