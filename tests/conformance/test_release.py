"""The comparison of two releases of Apache Kafka, and how message schemas are read from a jar."""

import struct
from pathlib import Path
from zipfile import ZipFile

from tests.conformance.campaign.release import differences, texts_of_class
from tests.support.apache_kafka.message_schemas import FieldSchema, read_schemas

SCHEMA = """// Apache Kafka's schemas begin with comments.
{
  "apiKey": 99, "type": "request", "name": "PingRequest", "validVersions": "1-3", "flexibleVersions": "2+",
  "fields": [
    // Version 3 replaced the name by an id.
    { "name": "TopicName", "type": "string", "versions": "0-2", "nullableVersions": "1+", "default": "null" },
    { "name": "TopicId", "type": "uuid", "versions": "3+" },
    { "name": "Rows", "type": "[]Row", "versions": "2+", "fields": [
      { "name": "Gone", "type": "int8", "versions": "0" },
      { "name": "KRaftLeader", "type": "int32", "versions": "0+", "taggedVersions": "2+", "tag": 0 }
    ]}
  ]
}"""


def test_message_schema_is_read_from_a_jar_with_field_versions(tmp_path: Path) -> None:
    with ZipFile(tmp_path / "clients.jar", "w") as archive:
        archive.writestr("common/message/PingRequest.json", SCHEMA)
    request = read_schemas(tmp_path / "clients.jar")["PingRequest"]
    assert (request.key, request.first, request.last, request.first_flexible) == (99, 1, 3, 2)
    assert list(request.structs) == ["Row", "PingRequest"]
    assert request.structs["Row"] == [FieldSchema("kraft_leader", "int32", False, 2, 3, None, 0, None)]
    assert request.structs["PingRequest"] == [
        FieldSchema("topic_name", "string", False, 1, 2, 1, None, "null"),
        FieldSchema("topic_id", "uuid", False, 3, 3, None, None, None),
        FieldSchema("rows", "Row", True, 2, 3, None, None, None),
    ]


def test_release_differences_list_added_removed_and_changed_definitions() -> None:
    old = {"API Ping": "versions 0-1", "error 1 A": "same", "text of Tool: Bye now": ""}
    new = {"API Ping": "versions 0-2", "error 1 A": "same", "setting x": "INT, 5"}
    assert list(differences(old, new)) == [
        "- API Ping: versions 0-1",
        "+ API Ping: versions 0-2",
        "+ setting x: INT, 5",
        "- text of Tool: Bye now",
    ]


def test_string_literals_are_extracted_from_a_java_class_file() -> None:
    text, signature = b"Deleted topic ", b"(Ljava/lang/String;)V"
    # A long takes two constant pool slots.
    constants = [b"\x01" + struct.pack(">H", len(text)) + text, b"\x05" + bytes(8)]
    constants.append(b"\x01" + struct.pack(">H", len(signature)) + signature)
    constants.append(b"\x08" + struct.pack(">H", 1))  # the first constant is a literal
    data = b"\xca\xfe\xba\xbe" + bytes(4) + struct.pack(">H", 6) + b"".join(constants)
    assert texts_of_class(data) == ["Deleted topic "]
