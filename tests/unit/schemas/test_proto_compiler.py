"""Protobuf schemas as registries store them: source text or descriptors, with references and built-in imports."""

import pytest

from kcli_schemas import InvalidSchema
from kcli_schemas.proto_compiler import compile_file, compile_for_records, compile_schema, to_base64
from kcli_schemas.proto_text import to_text

ORDER = """\
syntax = "proto3";
package shop;

import "common/money.proto";
import "confluent/meta.proto";
import public "google/type/date.proto";

option optimize_for = CODE_SIZE;
option java_package = "com.example.shop";

message Order {
  reserved 8;
  reserved 20 to max;
  reserved "old";

  int64 order_id = 1 [json_name = "ID"];
  optional string note = 2 [
    (confluent.field_meta) = { doc: "für \\"alle\\"" tags: "PII" },
    deprecated = true
  ];
  map<string, .shop.Order.Item> items = 3;
  repeated .google.type.Date days = 4;

  oneof payment {
    .common.Money cash = 5;
    string card = 6;
  }

  message Item {}
  enum State {
    option allow_alias = true;
    NEW = 0;
    FRESH = 0 [deprecated = true];
  }
}

service Shop {
  rpc Watch (.shop.Order) returns (stream .shop.Order);
}
"""
MONEY = 'syntax = "proto3"; package common; message Money { int64 cents = 1; }'
PROTO2 = """\
syntax = "proto2";

message Old {
  required string name = 1 [default = "a\\n"];
  optional bytes raw = 2 [default = "\\377"];
  repeated group Part = 3 {
    optional double weight = 4 [default = -inf];
  }

  extensions 100 to 199;
}

extend .Old {
  optional int32 more = 100;
}
"""
GROUPS = """\
syntax = "proto2";

message Outer {
  optional int32 plain = 9;

  extensions 100 to 199;

  message A {}
  optional group First = 5 {}
  message B {}
  oneof choice {
    group Second = 2 {}
    group Third = 1 {}
  }
  extend .Outer {
    optional group Fourth = 100 {}
  }
}
extend .Outer {
  optional group Fifth = 101 {}
}
message Last {}
"""
EDITION = """\
edition = "2024";

import option "confluent/meta.proto";

option features = { enforce_naming_style: STYLE_LEGACY };

local message Order {
  string orderId = 1;

  export enum State {
    NEW = 0;
  }
}
"""


@pytest.mark.parametrize("text", [ORDER, PROTO2, GROUPS, EDITION], ids=["proto3", "proto2", "groups", "edition"])
def test_proto_source_survives_compiling_and_printing(text):
    assert to_text(compile_schema(text, {"common/money.proto": MONEY})) == text


def test_protobuf_descriptor_printed_as_source_keeps_its_map_entry_messages():
    original = compile_schema(ORDER, {"common/money.proto": MONEY})
    references = {"common/money.proto": to_base64(original.imports[0])}
    text = to_text(compile_schema(to_base64(original.file), references))
    assert "  message ItemsEntry {\n    option map_entry = true;\n" in text
    again = compile_schema(text, references)
    assert again.file == original.file
    assert "shop.Order.ItemsEntry" in original.implied_entries - again.implied_entries


@pytest.mark.parametrize(
    ("text", "references", "problem"),
    [
        ('syntax = "proto3";\nmessage A { int32 a = ; }', {}, "line 2, column 23: Expected field number."),
        (ORDER, {}, "the import common/money.proto was not found"),
        (MONEY, {"../money.proto": MONEY}, "'../money.proto' cannot be imported"),
    ],
    ids=["syntax", "import", "path"],
)
def test_proto_compile_error_includes_its_location(text, references, problem):
    with pytest.raises(InvalidSchema) as error:
        compile_schema(text, references)
    assert str(error.value).startswith(problem)


def test_confluent_types_resolve_in_io_confluent_package_without_meta_import():
    text = """syntax = "proto3"; package io.confluent.example;
    import "confluent/type/decimal.proto";
    message A { confluent.type.Decimal price = 1 [(confluent.field_meta) = { doc: "in euros" }]; }"""
    assert '.confluent.type.Decimal price = 1 [(confluent.field_meta) = { doc: "in' in to_text(compile_schema(text))


def test_protobuf_schema_compiles_without_the_imports_that_define_custom_options():
    text = """syntax = "proto2"; import "validate/validate.proto"; option (shop.owners) = ["a", "b"]; // it's [
    message A {
      option (validate.rule) = { in: [1, 2] note: ";}" };
      optional double option = 1 [(validate.rules).double.gt = -1, default = -1e-3, (other) = { a: 1, b: 2 }];
      map<string, int32> b = 2 [(validate.rules).map = { min_pairs: 1 }];
    }"""
    assert to_text(compile_for_records(text, {})).splitlines()[2:] == [
        "message A {",
        "  optional double option = 1 [default = -0.001];",
        "  map<string, int32> b = 2;",
        "}",
    ]


def test_proto_imports_are_resolved_from_parent_directories(tmp_path):
    for name, text, encoding in (("shop/order.proto", ORDER, "utf-16"), ("common/money.proto", MONEY, "utf-8")):
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text, encoding)
    compiled = compile_file(str(tmp_path / "shop/order.proto"))
    assert compiled.pool.FindFieldByName("shop.Order.cash").message_type.full_name == "common.Money"
