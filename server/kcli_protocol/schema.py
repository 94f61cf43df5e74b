"""Descriptions of structs: their fields, the types, and the format of each on the wire.

A Struct describes one version of a message or record. `kcli_protocol.codec` compiles its encoder and decoder.
`kcli_protocol.api` creates the structs of API messages from generated schemas, and `kcli_protocol.schema_text` parses
the structs of records from schema strings.

A decoder calls the constructor with all untagged fields, and with the tagged fields that are present. So tagged fields
need defaults in the constructor.
"""

from collections.abc import Callable
from typing import Any

from kcli_protocol.ids import ZERO_UUID

FORMATS = {
    "bool": "?",
    "int8": "b",
    "int16": "h",
    "uint16": "H",
    "int32": "i",
    "uint32": "I",
    "int64": "q",
    "float64": "d",
    "uuid": "16s",
}
SIZES = {"?": 1, "b": 1, "h": 2, "H": 2, "i": 4, "I": 4, "q": 8, "d": 8, "16s": 16, "B": 1, "x": 1}
VARIABLE = ("string", "bytes", "records")
ZEROS: dict[str, object] = {
    "bool": False,
    "float64": 0.0,
    "uuid": ZERO_UUID,
    "string": "",
    "bytes": b"",
    "records": None,
}
# The generated schema of an API's structs: for each field, in the order on the wire, its name, its type (a name of
# FORMATS or VARIABLE or another struct of the same module; "[]" before it for an array), the first and the last version
# that has it, the first version that lets it be null, its tag.
Rows = dict[str, tuple[tuple[str, str, int, int, int | None, int | None], ...]]


class Field:
    """The definition of one field in a Kafka protocol struct.

    type           a name of FORMATS or VARIABLE, or a Struct; for an array, that of its elements
    nullable       whether the field can be null; for an array, the array itself
    default        for a tagged field: it is not written if it has this value
    legacy         the length is an int16 or int32 although the struct is flexible (the client id of a request header)
    null_is_empty  None is written as an empty value, as only newer versions of the struct allow null
    """

    __slots__ = ("array", "default", "legacy", "name", "null_is_empty", "nullable", "tag", "type")

    def __init__(
        self,
        name: str,
        type: str | Struct,
        array: bool = False,
        nullable: bool = False,
        tag: int | None = None,
        default: object = None,
        legacy: bool = False,
        null_is_empty: bool = False,
    ) -> None:
        self.name, self.type, self.array, self.nullable = name, type, array, nullable
        self.tag, self.default, self.legacy, self.null_is_empty = tag, default, legacy, null_is_empty


class Struct:
    """The wire layout of one version of a protocol struct. Treat it as immutable, since codecs are cached for it.

    make   the constructor, which takes the fields by name
    alike  whether arrays of this struct have many equal elements; the decoder then reuses one object for them
    """

    __slots__ = ("alike", "fields", "flexible", "make", "name", "plain", "tagged")

    def __init__(
        self, name: str, fields: tuple[Field, ...], flexible: bool, make: Callable[..., Any], *, alike: bool = False
    ) -> None:
        self.name, self.fields, self.flexible, self.make, self.alike = name, fields, flexible, make, alike
        self.plain = tuple([field for field in fields if field.tag is None])
        # In the order of their tags, which is the order on the wire.
        self.tagged = tuple(sorted([field for field in fields if field.tag is not None], key=lambda f: f.tag or 0))


def min_struct_bytes(struct: Struct) -> int:
    """The smallest size of a struct, which limits the number of elements that a buffer can contain."""
    return int(struct.flexible) + sum(_min_field_bytes(struct, field) for field in struct.plain)


def element_bytes(struct: Struct, field: Field) -> int:
    """The smallest size of an element of an array."""
    return _min_field_bytes(struct, Field(field.name, field.type, legacy=field.legacy))


def _min_field_bytes(struct: Struct, field: Field) -> int:
    compact = struct.flexible and not field.legacy
    if field.array:
        return 1 if compact else 4
    if isinstance(field.type, Struct):
        return 1 if field.nullable else min_struct_bytes(field.type)
    if field.type in VARIABLE:
        return 1 if compact else 2 if field.type == "string" else 4
    return SIZES[FORMATS[field.type]]


def zero(kind: str | Struct, array: bool) -> object:
    """Return the implicit default for a field of type `kind`, such as 0, an empty string or an empty array."""
    if array:
        return ()
    return kind.make() if isinstance(kind, Struct) else ZEROS.get(kind, 0)
