"""The records of `_schemas`, as written by kcli and by other schema registries."""

import json

import pytest

from kcli_schemas.proto_compiler import compile_schema, to_base64
from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.errors import RegistryError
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
    """Handle a REST request, then replay all records that the node would append."""
    route = find_route(method, target)
    decision = route.handler(Call(state, "cluster", route.path, route.query, json.dumps(body).encode(), examine))
    entries = state.completed(decision.records)
    for entry in entries:
        state.replay(entry, 0, is_confirmed=True)
    return decision._replace(records=entries)


def compacted(*entries: Entry) -> RegistryState:
    return replayed(*(Entry(key, value) for key, value in dict(entries).items() if value is not None))


def test_schemas_topic_records_have_the_same_format_as_confluents() -> None:
    """The keys must match byte for byte, because compaction compares them."""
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
        "{'keytype':'NOOP','subject':'__highestIds','magic':0} {'highestIds':{'.':1,'.c':1}}",
    ]


def test_id_of_a_deleted_schema_is_not_reused_after_compaction() -> None:
    state = RegistryState()
    requests = (("POST", "/subjects/a/versions"), ("DELETE", "/subjects/a"), ("DELETE", "/subjects/a?permanent=true"))
    entries = [entry for request in requests for entry in call(state, *request, schema='"int"').records]
    state = compacted(*entries, Entry(b'{"keytype":"NOOP","magic":0}', None))
    assert call(state, "POST", "/subjects/b/versions", schema='"long"').response["id"] == 2


def test_highest_schema_ids_are_read_from_the_noop_key_of_earlier_releases() -> None:
    state = replayed(record({"keytype": "NOOP", "magic": 0}, {"highestIds": {".": 7}}))
    assert call(state, "POST", "/subjects/b/versions", schema='"long"').response["id"] == 8


def test_deleted_subject_stays_deleted_after_compaction_if_its_json_key_order_differs() -> None:
    entries = [version("a", 1, 1, '"int"'), record({"subject": "a", "keytype": "MODE"}, {"mode": "READWRITE"})]
    state = replayed(*entries)
    entries += call(state, "DELETE", "/subjects/a").records
    entries += call(state, "DELETE", "/subjects/a?permanent=true").records
    assert (compacted(*entries).subjects(), compacted(*entries).modes) == ([], {})


def test_unconfirmed_schemas_topic_record_cannot_reuse_the_id_of_another_schema() -> None:
    state = replayed(version("a", 1, 1, '"int"'), version("same", 1, 1, '"int"'))
    with pytest.raises(ValueError, match="The id 1 stands for another schema: version 1 of a"):
        state.replay(version("foreign", 1, 1, '"long"'), 0)
    state.replay(version("confirmed", 1, 1, '"long"'), 0, is_confirmed=True)
    assert state.subjects() == ["a", "confirmed", "same"]


def test_records_written_by_other_schema_registries_are_replayed() -> None:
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
        ("AVRO", '{"type":"int","n":10000000000.0,"p":{"b":1,"a":2}}', '{"type":"int","n":1e10,"p":{"a":2,"b":1}}'),
        ("AVRO", *['{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":null}]}'] * 2),
        ("JSON", *['{"pattern":"("}'] * 2),
        (
            "PROTOBUF",
            'option java_package = "a"; option go_package = "b";',
            'option go_package = "b"; option java_package = "a";',
        ),
        ("JSON", '{\n  "type": "string"\n}', '{"type":"string"}'),
        ("PROTOBUF", "message M { optional M m = 1; } // old", "syntax = 'proto2'; message M { optional .M m = 1; }"),
    ],
)
def test_schema_formatted_by_another_registry_is_not_registered_again(schema_type: str, stored: str, sent: str) -> None:
    state = replayed(version("a", 4, 9, stored, schemaType=schema_type))
    response, records = call(state, "POST", "/subjects/a/versions", schema=sent, schemaType=schema_type)
    assert (response["id"], response["version"], response["schema"], records) == (9, 4, stored, [])


MAP = "syntax = 'proto3'; message M { map<string, int32> a = 1; message N {} }"
MAP_FROM_JAVA = """syntax = 'proto3'; message M {
    repeated .M.AEntry a = 1; message AEntry { option map_entry = true; string key = 1; int32 value = 2; } message N {}
}"""


def send_proto(state: RegistryState, target: str, text: str) -> dict:
    return call(state, "POST", f"/subjects/{target}", schema=text, schemaType="PROTOBUF").response


def test_normalized_protobuf_keeps_the_message_indexes_of_the_sender() -> None:
    """Java sends schema text and does not count map entry types; confluent-kafka sends a descriptor and does."""
    state, descriptor = RegistryState(), to_base64(compile_schema(MAP).file)
    assert "map<string, int32> a = 1;" in send_proto(state, "a/versions?normalize=true", MAP_FROM_JAVA)["schema"]
    assert [send_proto(state, "a?normalize=true", text)["id"] for text in (MAP, descriptor)] == [1, 1]
    assert "message AEntry" in send_proto(state, "a/versions?normalize=true&format=", descriptor)["schema"]


@pytest.mark.parametrize(
    ("stored", "sent", "query"),
    [
        (MAP_FROM_JAVA, MAP_FROM_JAVA, "?normalize=true"),
        (
            "message M { optional group G = 1 {} optional int32 a = 2; message N {} }",
            "message M { message N {} optional group G = 1 {} optional int32 a = 2; }",
            "",
        ),
        ('edition = "2024"; message M { message N {} }', 'edition = "2024"; message M { export message N {} }', ""),
    ],
    ids=["map", "group", "export"],
)
def test_protobuf_lookup_returns_an_equivalent_schema_until_the_exact_one_is_registered(stored, sent, query):
    state = replayed(version("a", 1, 9, stored, schemaType="PROTOBUF"))
    assert [send_proto(state, f"a{path}{query}", sent)["id"] for path in ("", "/versions", "")] == [9, 10, 10]


def test_protobuf_schema_with_undefined_custom_options_can_be_registered() -> None:
    first = "syntax = 'proto3'; import 'acme.proto'; message M { string a = 1 [(acme.pii) = true]; }"
    second = first.replace("}", "int32 b = 2; }")
    state = replayed(version("a", 1, 9, first, schemaType="PROTOBUF"))
    assert send_proto(state, "a", f"// A comment\n{first}")["id"] == 9
    assert send_proto(state, "a/versions", second)["schema"] == second
    with pytest.raises(RegistryError, match="FIELD_SCALAR_KIND_CHANGED"):
        send_proto(state, "a/versions", second.replace("int32", "double"))


def test_schema_guid_from_a_stored_record_is_preserved() -> None:
    state = replayed(version("a", 1, 1, '"int"', md5="AAAAAAAAAAAAAAAAAAAAAQ=="))
    call(state, "DELETE", "/subjects/a/versions/1")
    assert call(state, "GET", "/schemas/ids/1").response["guid"] == "00000000-0000-0000-0000-000000000001"


@pytest.mark.parametrize(
    "entry",
    [Entry(b"key", b"{}"), Entry(b"[]", None), version("a", 1, "one", ""), version("a", 1, 1, "", references=[{}])],
)
def test_malformed_schemas_topic_record_is_rejected_and_leaves_the_registry_unchanged(entry: Entry) -> None:
    state = replayed(version("a", 1, 1, '"int"'))
    with pytest.raises(ValueError, match=r"not JSON|must be"):
        state.replay(entry, 0)
    assert call(state, "GET", "/schemas/ids/1/schema").response == b'"int"'
