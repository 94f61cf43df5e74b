"""kcli schemas, with the schema registry of a local cluster, which the command discovers automatically."""

import io
import json
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli import cli
from kcli.commands.schemas import plan
from kcli.records.registry import AVRO, JSON, PROTOBUF, Reference, Schema
from kcli.testing import Cluster
from tests.support.project.schemas import validate

OUTPUT_SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/schemas.schema.json").read_text())
ID, NOTE = {"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": None}
FILES = {
    "v1.avsc": {"name": "shop.Order", "type": "record", "fields": [ID]},
    "v2.avsc": {"name": "shop.Order", "type": "record", "fields": [ID, NOTE]},
    "breaking.avsc": {"name": "shop.Order", "type": "record", "fields": [ID, {"name": "price", "type": "double"}]},
    "cart.avsc": {"name": "shop.Cart", "type": "record", "fields": [{"name": "order", "type": "Order"}]},
    "cart2.avsc": {"name": "shop.Cart", "type": "record", "fields": [{"name": "order", "type": "Order"}, NOTE]},
}


@pytest.fixture(scope="module")
def local_cluster(tmp_path_factory) -> Iterator[Cluster]:
    with Cluster(tmp_path_factory.mktemp("cluster"), schema_registry=True) as cluster:
        yield cluster


@pytest.fixture
def schemas(local_cluster, tmp_path, monkeypatch, capsys):
    """Run `kcli schemas LINE`; return its output, its errors and its exit code. JSON output is checked and parsed."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KCLI_BOOTSTRAP_SERVER", local_cluster.bootstrap)
    monkeypatch.setattr("sys.stdin", io.StringIO())
    for name, schema in FILES.items():
        Path(name).write_text(json.dumps(schema))

    def run(line: str):
        code = cli.run(["schemas", *shlex.split(line)])
        out, err = capsys.readouterr()
        if "--output json" in line:
            validate(out := json.loads(out), OUTPUT_SCHEMA)
        err = err.replace(f" --bootstrap-server {local_cluster.bootstrap}", "")
        return out, err.replace(local_cluster.schema_registry_url, "URL"), code

    return run


def test_registered_schemas_can_be_shown_and_listed(schemas):
    first = schemas("register orders-value v1.avsc --output json")[0]
    schema_id = first["id"]
    assert first == {"subject": "orders-value", "version": 1, "id": schema_id, "type": "AVRO", "new": True}
    assert schemas("register orders-value v2.avsc")[0].startswith("Registered v2.avsc as orders-value version 2, id ")
    again = f"v1.avsc is registered already: orders-value version 1, id {schema_id}.\n"
    assert schemas("register orders-value v1.avsc") == (again, "", 0)
    text = '{\n  "type": "record",\n  "name": "Order",\n  "namespace": "shop",\n  "fields": [\n'
    text += '    {"name": "id", "type": "long"}\n  ]\n}\n'
    heading = f"orders-value version 1: AVRO, id {schema_id}, BACKWARD; it has versions 1-2\n"
    assert schemas("show orders-value --version 1") == (text, heading, 0)
    guid = schemas("show orders-value --version 1 --output json")[0]["guid"]
    assert schemas(f"show --id {guid}")[0] == text
    assert {"subject": "orders-value", "version": 1} in schemas(f"show --id {schema_id} --output json")[0]["subjects"]
    (subject,) = schemas("list 'ord*' --output json")[0]["subjects"]
    table = [line.split() for line in schemas("list orders")[0].splitlines()]
    assert table == [
        ["SUBJECT", "TYPE", "VERSION", "ID", "COMPATIBILITY"],
        ["orders-value", "AVRO", "2", str(subject["id"]), "BACKWARD"],
    ]
    assert schemas("orders") == schemas("show orders-value")
    assert schemas("orders --where version>1 --columns subject,version")[0].split()[2:] == ["orders-value", "2"]
    assert schemas("list orders --names --where version>2")[0] == ""
    assert schemas("list orders --names") == ("orders-value\n", "", 0)
    assert schemas("show orders") == schemas("show orders-value")
    assert schemas("show orders-valu") == (
        "",
        "There is no subject orders-valu at URL\nDid you mean orders-value?\n",
        1,
    )
    missing = "orders-value: Version 5 not found.\nIncluding deleted versions, it has versions 1-2.\n"
    assert schemas("show orders-value --version 5") == ("", missing, 1)


def test_a_dry_run_changes_nothing(schemas):
    def changes(line):
        return schemas(f"{line} --dry-run --output json")[0]["wouldChange"]

    assert changes("register dry v1.avsc") == ["register v1.avsc as a new version of dry"]
    assert schemas("register dry v1.avsc --output json")[0]["new"]
    assert changes("register dry v1.avsc") == []
    assert schemas("register dry breaking.avsc --dry-run") == schemas("register dry breaking.avsc")
    assert changes("compatibility dry --set NONE") == ["set the compatibility of dry from BACKWARD to NONE"]
    assert changes("delete dry") == ["delete version 1 of dry"]
    assert schemas("compatibility dry") == ("BACKWARD\n", "", 0)


def test_schemas_diff_compares_versions_and_files(schemas):
    schemas("register diff v1.avsc")
    assert schemas("diff diff")[1].startswith("diff has no version before 1\n")
    assert schemas("diff diff v1.avsc") == ("No difference between diff version 1 and v1.avsc.\n", "", 0)
    schemas("register diff v2.avsc")
    changes = [line for line in schemas("diff diff --version 1")[0].splitlines() if line[0] in "+-"]
    assert changes == ["--- diff version 1", "+++ diff version 2", f"+    {json.dumps(NOTE)}"]
    data = schemas("diff diff --version 2 --to 1 --output json")[0]
    assert (data["from"], data["to"], data["equal"]) == (2, 1, False)


def test_schemas_check_follows_the_subjects_compatibility_level(schemas):
    assert schemas("check check v1.avsc") == ("check has no versions, so v1.avsc would be its first.\n", "", 0)
    schemas("register check v1.avsc")
    assert schemas("check check v2.avsc") == ("v2.avsc is compatible with check (BACKWARD).\n", "", 0)
    rejection = (
        "breaking.avsc is not compatible with check version 1 (BACKWARD):\n  The field 'price' at path '/fields/1' in "
        "the new schema has no default value and is missing in the old schema [READER_FIELD_MISSING_DEFAULT_VALUE]\n"
    )
    assert schemas("check check breaking.avsc") == (rejection, "", 1)
    advice = "Nothing was registered. See: kcli schemas diff check breaking.avsc\n"
    assert schemas("register check breaking.avsc") == ("", rejection + advice, 1)
    assert schemas("compatibility check --set forward") == ("check: FORWARD, before: BACKWARD\n", "", 0)
    assert schemas("check check breaking.avsc --output json")[0]["compatible"]
    data = schemas("compatibility check --reset --output json")[0]
    assert data == {"subject": "check", "compatibility": "BACKWARD", "former": "FORWARD"}


def test_schemas_check_compares_with_the_specified_version(schemas):
    schemas("compatibility versions --set forward")
    schemas("register versions v1.avsc")
    schemas("register versions breaking.avsc")
    assert [schemas(f"check versions v1.avsc {option}")[2] for option in ("", "--version 1", "--version 2")] == [
        1,
        0,
        1,
    ]


@pytest.mark.long
def test_check_warns_of_a_changed_time_unit_and_rejects_an_invalid_default(schemas):
    for unit in ("millis", "micros"):
        field = {"name": "at", "type": {"type": "long", "logicalType": f"timestamp-{unit}"}}
        Path(f"{unit}.avsc").write_text(json.dumps(FILES["v1.avsc"] | {"fields": [field]}))
    schemas("register times millis.avsc")
    out, err, code = schemas("check times micros.avsc")
    assert (out, code) == ("micros.avsc is compatible with times (BACKWARD).\n", 0)
    assert err.startswith("Warning: The field at changes from timestamp-millis to timestamp-micros. ")
    assert len(schemas("check times micros.avsc --version 1 --output json")[0]["warnings"]) == 1
    Path("null.avsc").write_text(json.dumps(FILES["v1.avsc"] | {"fields": [NOTE | {"type": "string"}]}))
    out, _, code = schemas("check times null.avsc")
    assert ("Invalid default for field note: null is not of the type string" in out, code) == (True, 1)


@pytest.mark.long
def test_references_are_inherited_by_new_versions_and_block_deletion(schemas):
    schemas("register part v1.avsc")
    assert 'Undefined name: "Order"' in schemas("register cart cart.avsc")[1]
    assert schemas("register cart cart.avsc --reference shop.Order=part")[2] == 0
    assert schemas("register cart cart2.avsc")[2] == 0
    assert schemas("show cart")[1].endswith("\nreference shop.Order=part@1\n")
    rejection = "Version 1 of part is referenced by cart version 1, cart version 2\nDelete those first.\n"
    assert schemas("delete part --yes") == ("", rejection, 1)


def test_schemas_delete_needs_confirmation_and_can_be_soft_or_permanent(schemas):
    schemas("register old v1.avsc")
    schemas("register old v2.avsc")
    _, err, code = schemas("delete old")
    assert (err.splitlines()[::2], code) == (
        ["This deletes versions 1-2 of old at URL.", "Nothing was changed. To confirm, add --yes."],
        1,
    )
    assert schemas("delete old --version latest --yes") == ("Deleted version 2 of old.\n", "", 0)
    assert schemas("delete old --version 2 --yes")[1].startswith("Version 2 of old is already deleted\n")
    assert schemas("show old --version 2 --output json")[0]["deleted"]
    data = schemas("delete old --permanent --yes --output json")[0]
    assert data == {"subject": "old", "versions": [1, 2], "permanent": True}
    assert schemas("list old --deleted") == ("", "URL has no subjects that match old.\n", 0)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.long
def test_a_file_from_windows_is_the_same_schema(schemas, encoding):
    schemas("register windows v1.avsc")
    Path("order.txt").write_text(json.dumps(FILES["v1.avsc"], indent=2), encoding, newline="\r\n")
    assert "is registered already" in schemas("register windows order.txt")[0]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("show", "Specify either a SUBJECT"),
        ("show a --version 0", "--version 0: a version must be a positive number or latest"),
        ("delete '' --yes", "'' is not a valid subject name"),
        ("register a missing.avsc", "missing.avsc: it cannot be read: No such file"),
        ("register a v1.avsc --reference b", "--reference b: not a reference"),
        ("list --schema-registry ''", "--schema-registry is empty"),
    ],
)
def test_invalid_schemas_command_lines_are_reported(schemas, line, message):
    _, err, code = schemas(line)
    assert (err[: len(message)], code) == (message, 1)


@pytest.mark.parametrize(
    ("text", "subject_type", "expected"),
    [
        ('// Orders\nsyntax = "proto3";', None, PROTOBUF),
        ('{"type": "object"}', AVRO, JSON),
        ('{"$ref": "a.json"}', None, JSON),
        ('{"type": "record", "title": "Order"}', JSON, AVRO),
        ('{"type": "string"}', JSON, JSON),
        ('{"type": "string"}', None, AVRO),
    ],
)
def test_schema_type_is_guessed_from_file_content_and_subject(text, subject_type, expected):
    assert plan.guess_type("schema.json", text, subject_type) == expected


def test_a_reference_is_dropped_when_the_file_defines_the_type_itself():
    previous = Schema(AVRO, "", (Reference("shop.Order", "part", 1),))
    assert plan.used_references(previous, json.dumps(FILES["cart.avsc"])) == [*previous.references]
    assert plan.used_references(previous, json.dumps(FILES["v1.avsc"])) == []


@pytest.mark.parametrize(
    ("name", "text", "advice"),
    [
        ("basket.avsc", json.dumps(FILES["cart.avsc"]), "add --reference NAME=SUBJECT"),
        ("basket.proto", 'syntax = "proto3"; import "item.proto"; message B { Item i = 1; }', "add --reference"),
        ("basket.json", '{"type": "object", "properties": {"i": {"$ref": "item.json"}}}', "add --reference"),
        ("basket.avdl", "protocol Shop { record Basket { long id; } }", "it is Avro IDL. Convert it"),
    ],
)
def test_a_file_that_cannot_be_registered_alone_gets_advice(schemas, name, text, advice):
    Path(name).write_text(text)
    _, errors, code = schemas(f"register baskets-value {name}")
    assert (advice in errors, code) == (True, 1), errors
