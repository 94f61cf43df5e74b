"""Protobuf schemas: `.proto` text, or a descriptor in base64, as some clients send it. Both are stored as text."""

from itertools import islice

from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto

from kcli_schemas.proto_compiler import CompiledProto, compile_schema, messages_of, to_base64
from kcli_schemas.proto_text import to_text
from kcli_server.schema_registry.formats import MAX_INCOMPATIBILITIES, Incompatibility, Source, Style
from kcli_server.schema_registry.formats.protobuf_comparison import Comparison


def write(source: Source, style: Style) -> str:
    compiled = _compile(source)
    if style is Style.SERIALIZED:
        return to_base64(_in_order_of_text(compiled))
    return to_text(compiled._replace(file=_normalized(compiled.file)) if style is Style.NORMALIZED else compiled)


def incompatibilities(reader: Source, writer: Source, *, lenient: bool) -> list[Incompatibility]:
    return list(islice(Comparison(_compile(reader), _compile(writer)).conflicts(), MAX_INCOMPATIBILITIES))


def _compile(source: Source) -> CompiledProto:
    return compile_schema(source.text, dict(source.imports))


def _in_order_of_text(compiled: CompiledProto) -> FileDescriptorProto:
    """Records name their message by its position in the text, so the entries that protoc adds for maps come last."""
    file = _copy(compiled.file)
    for name, message in messages_of(file):
        _move_to_end(message, name, compiled.implied_entries)
    return file


def _move_to_end(message: DescriptorProto, name: str, nested_names: frozenset[str]) -> None:
    message.nested_type.sort(key=lambda nested: f"{name}.{nested.name}" in nested_names)


def _normalized(original: FileDescriptorProto) -> FileDescriptorProto:
    """With imports sorted by name, and fields by number. Messages keep their positions."""
    file = _copy(original)
    public_imports = {file.dependency[index] for index in file.public_dependency}
    file.dependency.sort()
    file.public_dependency[:] = [index for index, name in enumerate(file.dependency) if name in public_imports]
    for _, message in messages_of(file):
        message.field.sort(key=lambda field: field.number)
        message.reserved_range.sort(key=lambda numbers: numbers.start)
        message.reserved_name.sort()
    return file


def _copy(file: FileDescriptorProto) -> FileDescriptorProto:
    return FileDescriptorProto.FromString(file.SerializeToString())
