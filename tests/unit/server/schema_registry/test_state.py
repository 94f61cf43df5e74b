"""The records of `_schemas`: those that other registries write, and ours."""

import json

import pytest

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.routes import find_route
from kcli_server.schema_registry.core.state import RegistryState
from kcli_server.schema_registry.formats.examinations import examine


def replayed(*entries: Entry) -> RegistryState:
    state = RegistryState()
    for entry in entries:
        state.replay(entry, 0)
    return state


def record(key: dict, value: dict | None) -> Entry:
    return Entry(json.dumps(key).encode(), None if value is None else json.dumps(value).encode())


def version(subject: str, number: int, schema_id: int, text: str, **fields: object) -> Entry:
    key = {"keytype": "SCHEMA", "subject": subject, "version": number, "magic": 1}
    return record(key, {"subject": subject, "version": number, "id": schema_id, "schema": text} | fields)


def call(state: RegistryState, method: str, target: str, **body: object) -> Decision:
    """Decide, then replay."""
    route = find_route(method, target)
    decision = route.handler(Call(state, "cluster", route.path, route.query, json.dumps(body).encode(), examine))
    for entry in decision.records:
        state.replay(entry, 0)
    return decision


def test_our_records_have_the_form_of_confluents() -> None:
    """Byte for byte, as far as keys go: compaction compares them."""
    state = RegistryState()
    entries = [
        *call(state, "POST", "/subjects/a/versions", schema='"int"').records,
        *call(state, "POST", "/subjects/:.c:b/versions", schema="{}", schemaType="JSON").records,
        *call(state, "PUT", "/config", compatibility="FULL").records,
        *call(state, "PUT", "/mode/a", mode="READWRITE").records,
        *call(state, "DELETE", "/subjects/a").records,
        *call(state, "DELETE", "/subjects/a?permanent=true").records,
    ]
    assert [f"{key.decode()} {value and value.decode()}".replace('"', "'") for key, value in entries] == [
        "{'keytype':'SCHEMA','subject':'a','version':1,'magic':1} "
        "{'subject':'a','version':1,'id':1,'schema':'\\'int\\'','deleted':false}",
        "{'keytype':'CONTEXT','tenant':'default','context':'.c','magic':0} {'tenant':'default','context':'.c'}",
        "{'keytype':'SCHEMA','subject':':.c:b','version':1,'magic':1} "
        "{'subject':':.c:b','version':1,'id':1,'schemaType':'JSON','schema':'{}','deleted':false}",
        "{'keytype':'CONFIG','magic':0} {'compatibilityLevel':'FULL'}",
        "{'keytype':'MODE','subject':'a','magic':0} {'subject':'a','mode':'READWRITE'}",
        "{'keytype':'DELETE_SUBJECT','subject':'a','magic':0} {'subject':'a','version':1}",
        "{'keytype':'SCHEMA','subject':'a','version':1,'magic':1} None",
        "{'keytype':'MODE','subject':'a','magic':0} None",
        "{'keytype':'NOOP','magic':0} {'highestIds':{'.':1,'.c':1}}",
    ]


def test_the_id_of_a_removed_schema_is_not_given_again_after_a_compaction() -> None:
    state = RegistryState()
    requests = (("POST", "/subjects/a/versions"), ("DELETE", "/subjects/a"), ("DELETE", "/subjects/a?permanent=true"))
    latest_values = dict(entry for request in requests for entry in call(state, *request, schema='"int"').records)
    compacted = replayed(*(Entry(key, value) for key, value in latest_values.items() if value is not None))
    assert call(compacted, "POST", "/subjects/b/versions", schema='"long"').response["id"] == 2


def test_the_records_of_other_registries() -> None:
    state = replayed(
        record({"keytype": "NOOP", "magic": 0}, None),
        record({"keytype": "CONFIG", "subject": None, "magic": 0}, {"compatibilityLevel": "FORWARD"}),
        record({"keytype": "ASSOC", "resourceName": "orders", "magic": 0}, {"subject": "a"}),
        version("a", 1, 100_001, '"int"', deleted=False, ts=5, offset=3),
        version("a", 2, 100_007, '"long"'),
        version("cleared", 1, 8, '"null"'),
        record({"keytype": "DELETE_SUBJECT", "subject": "cleared", "magic": 0}, {"subject": "cleared", "version": 1}),
        record({"keytype": "CLEAR_SUBJECT", "subject": "cleared", "magic": 0}, {"subject": "cleared"}),
        version("a", 2, 0, "")._replace(value=b""),  # Karapace's tombstone
    )
    assert call(state, "GET", "/subjects?deleted=true").response == ["a"]
    assert call(state, "GET", "/subjects/a/versions?deleted=true").response == [1]
    assert call(state, "GET", "/config").response == {"compatibilityLevel": "FORWARD"}
    assert call(state, "POST", "/subjects/b/versions", schema='"string"').response["id"] == 100_008


@pytest.mark.parametrize(
    ("schema_type", "stored", "sent"),
    [
        (
            "AVRO",
            '{"fields":[],"name":"a.R","type":"record"}',
            '{"type":"record","namespace":"a","name":"R","fields":[]}',
        ),
        ("JSON", '{\n  "type": "string"\n}', '{"type":"string"}'),
        ("PROTOBUF", "message M { optional M m = 1; } // old", "syntax = 'proto2'; message M { optional .M m = 1; }"),
    ],
)
def test_a_schema_that_another_registry_has_laid_out_is_found(schema_type: str, stored: str, sent: str) -> None:
    state = replayed(version("a", 4, 9, stored, schemaType=schema_type))
    response, records = call(state, "POST", "/subjects/a/versions", schema=sent, schemaType=schema_type)
    assert (response["id"], response["version"], response["schema"], records) == (9, 4, stored, ())


def test_a_guid_that_a_record_has_is_kept() -> None:
    state = replayed(version("a", 1, 1, '"int"', md5="AAAAAAAAAAAAAAAAAAAAAQ=="))
    call(state, "DELETE", "/subjects/a/versions/1")
    assert call(state, "GET", "/schemas/ids/1").response["guid"] == "00000000-0000-0000-0000-000000000001"


@pytest.mark.parametrize(
    "entry",
    [Entry(b"key", b"{}"), Entry(b"[]", None), version("a", 1, "one", ""), version("a", 1, 1, "", references=[{}])],
)
def test_a_malformed_record_changes_nothing(entry: Entry) -> None:
    state = replayed(version("a", 1, 1, '"int"'))
    with pytest.raises(ValueError, match=r"not JSON|must be"):
        state.replay(entry, 0)
    assert call(state, "GET", "/schemas/ids/1/schema").response == b'"int"'
