"""Schema operations that take too long for the event loop, and run in a worker process.

Each operation is a value whose result depends on nothing else, so results can be cached.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Protocol

from kcli_schemas import InvalidSchema
from kcli_server.ports import Disk
from kcli_server.schema_registry.formats import AVRO, JSON, Incompatibility, Source, Style


class Rewrite(NamedTuple):
    source: Source
    style: Style


class Validate(NamedTuple):
    """A check of whether a new schema may be registered. A schema that is already stored need not pass.

    `is_strict` is validateNewSchemas.
    """

    source: Source
    is_strict: bool


class Compare(NamedTuple):
    """A check of whether `reader` can read data written with `writer`.

    `lenient` is JSON Schema's compatibilityPolicy.
    """

    reader: Source
    writer: Source
    lenient: bool = False


class Finding(NamedTuple):
    """The result of rewriting, validating or comparing schemas: the new text, incompatibilities, or an error."""

    text: str = ""
    incompatibilities: tuple[Incompatibility, ...] = ()
    error: str | None = None


Examination = Rewrite | Validate | Compare


class Format(Protocol):
    """The interface of the modules for Avro, JSON Schema and Protobuf. Its functions raise InvalidSchema."""

    def write(self, source: Source, style: Style) -> str:
        """Return the schema's text in a style. A style that the format does not support is treated as CANONICAL."""
        ...

    def validate(self, source: Source, *, is_strict: bool) -> None:
        """Check that a schema may be newly registered, which is stricter than for stored schemas.

        Raises InvalidSchema.
        """
        ...

    def incompatibilities(self, reader: Source, writer: Source, *, lenient: bool) -> list[Incompatibility]:
        """Return the reasons why data written with the `writer` schema cannot be read with the `reader` schema."""
        ...


@dataclass(frozen=True)
class Examine:
    """A worker process job that validates, rewrites or compares schemas, and yields the list of results."""

    examinations: Sequence[Examination]

    def steps(self, disk: Disk) -> Iterator[object]:
        yield [examine(examination) for examination in self.examinations]


def examine(examination: Examination) -> Finding:
    try:
        if isinstance(examination, Rewrite):
            return Finding(text=_format(examination.source.type).write(*examination))
        if isinstance(examination, Validate):
            _format(examination.source.type).validate(examination.source, is_strict=examination.is_strict)
            return Finding()
        reader, writer, lenient = examination
        return Finding(incompatibilities=(*_format(reader.type).incompatibilities(reader, writer, lenient=lenient),))
    except InvalidSchema as error:
        return Finding(error=str(error))
    except RecursionError:
        return Finding(error="The schema is nested too deeply")


def _format(schema_type: str) -> Format:
    """Return the module for a schema type, importing only that format's libraries."""
    if schema_type == AVRO:
        from kcli_server.schema_registry.formats import avro_schemas

        return avro_schemas
    if schema_type == JSON:
        from kcli_server.schema_registry.formats import json_schemas

        return json_schemas
    from kcli_server.schema_registry.formats import protobuf_schemas

    return protobuf_schemas
