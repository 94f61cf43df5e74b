"""An Avro value printed as JSON and encoded again has the same bytes, for random schemas and boundary values.

The Apache Avro library writes the bytes, with union branches chosen by the test.
"""

import io
import json
import random
import struct
import uuid

import avro.io
import avro.schema
import pytest

from kcli.records.serialization import Notation
from kcli.records.serialization.avro_codec import AvroCodec
from kcli.text import exact_json
from tests.support.sample_data.edge_values import DOUBLES, FLOATS, integers
from tests.support.thorough import tries

# Use few names and strings, so that branches often look alike and fields are named like branches.
NAMES = ("a", "long", "map", "N1")
ID = str(uuid.UUID(int=0xABC << 100))
TEXTS = ("", "A", "NaN", "QQ==", "12.50", "2026-01-31", "2026-01-31T12:00:00.000Z", "ü\0\U0001f600", ID)
PRIMITIVES = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
LOGICAL_TYPES = [
    {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 2},
    {"type": "string", "logicalType": "uuid"},
    *({"type": "int", "logicalType": name} for name in ("date", "time-millis")),
    *({"type": "long", "logicalType": name} for name in ("time-micros", "timestamp-millis", "timestamp-nanos")),
    {"type": "long", "logicalType": "local-timestamp-micros"},
]


def name_of(schema):
    return schema.get("name", schema["type"])


class RandomAvro:
    def __init__(self, seed):
        self.random, self.name_count = random.Random(seed), 0

    def schema(self, depth):
        if self.random.random() < 0.4:
            return self.single_type(depth)
        branches = [self.single_type(depth) for _ in range(self.random.randint(1, 5))]
        return list({name_of(branch): branch for branch in branches}.values())

    def single_type(self, depth):
        kinds = (
            "primitive",
            "primitive",
            "logical",
            "enum",
            "fixed",
            *("record", "record", "map", "array") * (depth > 0),
        )
        match kind := self.random.choice(kinds):
            case "primitive":
                return {"type": self.random.choice(PRIMITIVES)}
            case "logical":
                return self.random.choice(LOGICAL_TYPES)
            case "map" | "array":
                return {"type": kind, "values" if kind == "map" else "items": self.schema(depth - 1)}
        self.name_count += 1
        named = {"type": kind, "name": f"shop.N{self.name_count}"}
        if kind == "record":
            names = self.random.sample(NAMES[:3], self.random.randint(0, 2))
            return named | {"fields": [{"name": name, "type": self.schema(depth - 1)} for name in names]}
        if kind == "enum":
            return named | {"symbols": ["A", "NaN"]}
        return named | self.random.choice([{"size": 1}, {"size": 16, "logicalType": "uuid"}])

    def write(self, schema, out):
        """Write a random value of the schema with an encoder of Apache's library."""
        if isinstance(schema, list):
            index = self.random.randrange(len(schema))
            out.write_long(index)
            self.write(schema[index], out)
        elif schema["type"] == "record":
            for field in schema["fields"]:
                self.write(field["type"], out)
        elif schema["type"] in ("map", "array"):
            for name in self.write_count(out):
                if schema["type"] == "map":
                    out.write_utf8(name)
                self.write(schema.get("values") or schema["items"], out)
        else:
            self.write_simple(schema, out)

    def write_simple(self, schema, out):
        choice = self.random.choice
        match schema["type"], schema.get("logicalType"):
            case "enum", _:
                out.write_int(choice((0, 1)))
            case "fixed", _:
                out.write(choice((b"A", b"\xff")) * schema["size"])
            case "bytes", "decimal":
                out.write_bytes(choice((b"\0", b"\xff", b"\x04\xe2", (1 - 10**38).to_bytes(16, signed=True))))
            case "string", "uuid":
                out.write_utf8(choice((ID, ID.upper(), ID.replace("-", ""))))
            case "int" | "long", _:
                out.write_long(choice(integers(32 if schema["type"] == "int" else 64)))
            case "float" | "double", _:
                is_float = schema["type"] == "float"
                out.write(struct.pack("<f", choice(FLOATS)) if is_float else struct.pack("<d", choice(DOUBLES)))
            case "string" | "bytes", _:
                out.write_utf8(choice(TEXTS))
            case "boolean", _:
                out.write_boolean(choice((True, False)))

    def write_count(self, out):
        """Yield the keys of a map, between the counts that begin and end its block."""
        names = self.random.sample(NAMES, self.random.randint(0, 2))
        if names:
            out.write_long(len(names))
        yield from names
        out.write_long(0)


def without_logical_types(schema):
    text = json.dumps(schema).replace('"logicalType"', '"note"')
    return avro.schema.parse(text)


@pytest.mark.parametrize("notation", [Notation.READABLE, Notation.CONFLUENT])
@pytest.mark.parametrize("first_seed", range(0, tries(200, thorough=400), 100))
def test_a_printed_value_is_written_back_as_the_same_bytes(first_seed, notation):
    for seed in range(first_seed, first_seed + 100):
        generator = RandomAvro(seed)
        schema = generator.schema(depth=2)
        codec = AvroCodec(json.dumps(schema), (), notation, is_framed=False)
        reader = avro.io.DatumReader(without_logical_types(schema))
        for _ in range(12):
            stream = io.BytesIO()
            generator.write(schema, avro.io.BinaryEncoder(stream))
            printed = exact_json.dumps(codec.decode(stream.getvalue()))
            written = io.BytesIO(codec.encode(exact_json.loads(printed)))
            assert written.getvalue() == stream.getvalue(), (seed, schema, printed)
            reader.read(avro.io.BinaryDecoder(written))
            assert written.read() == b""
