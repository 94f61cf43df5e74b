"""A directory in place of a schema registry."""

from pathlib import Path

import pytest

from kcli.client.connection import Connection
from kcli.errors import ConfigurationError
from kcli.records.registry import AVRO, PROTOBUF, Reference, RegistryError, Schema, SchemaVersion, discovery
from kcli.records.registry.directory import SchemaDirectory

FIRST = SchemaVersion("orders-value", 2, 7, Schema(AVRO, '"string"', metadata='{"tags": {}}', guid="a-guid"), "a-guid")
LATEST = SchemaVersion("orders-value", 10, 9, Schema(PROTOBUF, "message A {}", (Reference("b.proto", "b", 1),)))


def connection(url: str) -> Connection:
    return Connection((("localhost", 1),), {"schema.registry.url": url})


def test_saved_schemas_can_be_read_through_a_file_url(tmp_path: Path) -> None:
    directory = SchemaDirectory(str(tmp_path / "my schemas"))
    directory.add(LATEST)
    directory.add(FIRST)
    directory.add_schema(11, Schema(AVRO, '"long"'))
    directory.save()

    for url in (f"file://{directory.path}", Path(directory.path).as_uri()):
        source = discovery.schema_source(connection(url))
        assert (source.version("orders-value"), source.version("orders-value", "2")) == (LATEST, FIRST)
        assert source.schema_by_id(7) == source.schema_by_guid("a-guid") == FIRST.schema
        assert source.schema_by_id(11).text == '"long"'
    with pytest.raises(RegistryError, match="has no schema 8") as rejection:
        source.schema_by_id(8)
    assert rejection.value.status == 404


def test_schema_id_is_resolved_in_the_context_of_the_subject(tmp_path: Path) -> None:
    payment = SchemaVersion(":.eu:pay-value", 1, 7, Schema(AVRO, '"long"', context=".eu"))
    directory = SchemaDirectory(str(tmp_path))
    directory.add(FIRST)
    directory.add(payment)
    directory.save()

    source = SchemaDirectory(str(tmp_path))
    assert [source.schema_by_id(7, subject) for subject in ("pay-value", ":.eu:other")] == [payment.schema] * 2
    assert [source.schema_by_id(7, subject) for subject in ("orders-value", "other", "")] == [FIRST.schema] * 3


def test_schema_directory_must_contain_schemas_and_is_read_only(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match=r"is not a directory that contains schemas\.json"):
        discovery.schema_source(connection(tmp_path.as_uri()))
    with pytest.raises(ConfigurationError, match="is a directory, which can only be used to decode and encode records"):
        discovery.require_registry(connection(tmp_path.as_uri()))
