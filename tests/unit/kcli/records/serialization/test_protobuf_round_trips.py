"""A Protobuf message printed as JSON and encoded again is unchanged, for random schemas and boundary values.

The Protobuf runtime writes the bytes, and its JSON parser reads the printed output.
"""

import random
import warnings

import pytest
from google.protobuf import json_format, message_factory

from kcli.records.serialization import Notation
from kcli.records.serialization.protobuf_codec import ProtobufSchema
from kcli.text import exact_json
from kcli_schemas.proto_compiler import compile_schema
from tests.support.sample_data.edge_values import DOUBLES, FLOATS, integers

MESSAGES = 40
KEYS = ("int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "sfixed64", "bool", "string")
WELL_KNOWN = ("Timestamp", "Duration", "FloatValue", "DoubleValue", "UInt64Value", "BytesValue", "FieldMask", "Empty")
TYPES = (*KEYS, "float", "double", "bytes", "State", *(f"google.protobuf.{name}" for name in WELL_KNOWN))
IMPORTS = ("timestamp", "duration", "wrappers", "field_mask", "empty")


def random_schema(rng, syntax):
    def message(index):
        fields = []
        for number in range(1, rng.randint(2, 6)):
            kind = f"M{rng.randrange(MESSAGES)}" if rng.random() < 0.15 else rng.choice(TYPES)
            field = f"field_n{number} = {number};"
            forms = [f"optional {kind} {field}", f"repeated {kind} {field}", f"oneof o{number} {{ {kind} {field} }}"]
            forms += [f"map<{rng.choice(KEYS)}, {kind}> {field}", *[f"{kind} {field}"] * (syntax == "proto3")]
            fields.append(rng.choice(forms))
        return f"message M{index} {{ {' '.join(fields)} }}"

    imports = "".join(f'import "google/protobuf/{name}.proto";' for name in IMPORTS)
    messages = "\n".join(map(message, range(MESSAGES)))
    return f'syntax = "{syntax}"; {imports} enum State {{ NEW = 0; LOST = -1; }} {messages}'


def random_scalar(rng, field):
    values = {
        field.CPPTYPE_INT32: integers(32),
        field.CPPTYPE_INT64: integers(64),
        field.CPPTYPE_UINT32: integers(32, signed=False),
        field.CPPTYPE_UINT64: integers(64, signed=False),
        field.CPPTYPE_FLOAT: FLOATS,
        field.CPPTYPE_DOUBLE: DOUBLES,
        field.CPPTYPE_BOOL: (True, False),
        field.CPPTYPE_ENUM: (0, -1),
        field.CPPTYPE_STRING: ("", "a_b", "aB", "a,b", "NaN", "ü\0\U0001f600"),
    }
    return rng.choice((b"", b"\xfb\xff") if field.type == field.TYPE_BYTES else values[field.cpp_type])


def fill(rng, message, depth):
    message.SetInParent()
    for field in (field for field in message.DESCRIPTOR.fields if depth > 0 and rng.random() < 0.8):
        container, entry = getattr(message, field.name), field.message_type
        if entry is not None and entry.GetOptions().map_entry:
            key = random_scalar(rng, entry.fields_by_name["key"])
            if entry.fields_by_name["value"].message_type is None:
                container[key] = random_scalar(rng, entry.fields_by_name["value"])
            else:
                fill(rng, container[key], depth - 1)
        elif entry is not None:
            fill(rng, container if field.has_presence else container.add(), depth - 1)
        elif hasattr(container, "append"):
            container.extend(random_scalar(rng, field) for _ in range(rng.randint(1, 2)))
        else:
            setattr(message, field.name, random_scalar(rng, field))
    return message


@pytest.mark.parametrize(("seed", "syntax"), [(1, "proto2"), (2, "proto3"), (3, "proto3")])
def test_a_printed_message_is_written_back_as_the_same_bytes(seed, syntax):
    rng = random.Random(seed)
    compiled = compile_schema(random_schema(rng, syntax))
    schema = ProtobufSchema(compiled, Notation.READABLE)
    for name in schema.message_names:
        codec = schema.codec_at(schema.indexes_of(name))
        message_class = message_factory.GetMessageClass(compiled.pool.FindMessageTypeByName(name))
        for _ in range(15):
            data, remarks = fill(rng, message_class(), depth=3).SerializeToString(deterministic=True), []
            printed = exact_json.dumps(codec.decode(data, remarks.append))
            assert codec.encode(exact_json.loads(printed)) == data, (name, printed)
            # The runtime's parser rejects the largest float, even as its own printer writes it.
            if not remarks and b"3.4028235e" not in printed:
                with warnings.catch_warnings(action="ignore", category=FutureWarning):  # of its base64, on Python 3.15
                    parsed = json_format.Parse(printed, message_class(), descriptor_pool=compiled.pool)
                assert parsed.SerializeToString(deterministic=True) == data, (name, printed)
