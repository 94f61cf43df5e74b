"""Protobuf schemas: `.proto` text, or a descriptor in base64, as some clients send it. Both are stored as text.

Confluent's registry does not need the definitions of custom options. A text that compiles only without them is stored
as it is, and compared without them.
"""

from itertools import islice

from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto

from kcli_schemas import InvalidSchema
from kcli_schemas.proto_compiler import CompiledProto, compile_for_records, compile_schema, messages_of, to_base64
from kcli_schemas.proto_dialect import tokens_of
from kcli_schemas.proto_text import to_text
from kcli_server.schema_registry.formats import MAX_INCOMPATIBILITIES, Incompatibility, Source, Style, is_descriptor
from kcli_server.schema_registry.formats.protobuf_comparison import Comparison

_LOOSE_STYLES = (Style.LOOSE_IDENTITY, Style.LOOSE_NORMALIZED_IDENTITY)


def write(source: Source, style: Style) -> str:
    if style is Style.SERIALIZED:
        return to_base64(_in_order_of_text(_compile(source)))
    try:
        compiled = compile_schema(source.text, dict(source.imports), retains_options=style not in _LOOSE_STYLES)
    except InvalidSchema:
        return _without_compiling_options(source, style)
    if style is Style.CANONICAL:
        return to_text(compiled)
    compiled = compiled._replace(element_paths=())
    if style in (Style.NORMALIZED, Style.LOOSE_NORMALIZED_IDENTITY):
        compiled = compiled._replace(file=_normalized(compiled.file))
    # Java sends a text, and does not count the entries of maps when it normalizes. Clients with a descriptor do.
    moves_messages = style is Style.LOOSE_NORMALIZED_IDENTITY or (
        style is Style.NORMALIZED and not is_descriptor(source.text)
    )
    return to_text(_with_maps(compiled, moves_messages=moves_messages), is_exact=style not in _LOOSE_STYLES)


def _without_compiling_options(source: Source, style: Style) -> str:
    compiled = _compile(source)
    if style is Style.NORMALIZED and _with_maps(compiled, moves_messages=True) != _with_maps(compiled):
        raise InvalidSchema(
            "It has the entries of maps, and can be normalized only with the definitions of its options"
        )
    return source.text if style in (Style.CANONICAL, Style.NORMALIZED) else " ".join(tokens_of(source.text))


def validate(source: Source, *, is_strict: bool) -> None:
    """Check that the schema also compiles as it would be stored; else no records could be written or read with it."""
    _compile(source)


def incompatibilities(reader: Source, writer: Source, *, lenient: bool) -> list[Incompatibility]:
    return list(islice(Comparison(_compile(reader), _compile(writer)).conflicts(), MAX_INCOMPATIBILITIES))


def _compile(source: Source) -> CompiledProto:
    return compile_for_records(source.text, dict(source.imports))


def _with_maps(compiled: CompiledProto, *, moves_messages: bool = False) -> CompiledProto:
    """Mark the nested map entry messages of a Protobuf schema, so that they are printed as `map<K, V>` fields.

    moves_messages  also mark entries that precede another nested message, which changes that message's index
    """
    entries = set(compiled.implied_entries)
    for name, message in messages_of(compiled.file):
        for nested in reversed(message.nested_type):
            if nested.options.map_entry:
                entries.add(f"{name}.{nested.name}")
            elif not moves_messages:
                break
    return compiled._replace(implied_entries=frozenset(entries))


def _in_order_of_text(compiled: CompiledProto) -> FileDescriptorProto:
    """Return a copy of the descriptor with generated map entry messages last.

    Message indexes then match the .proto text.
    """
    file = _copy(compiled.file)
    for name, message in messages_of(file):
        _move_to_end(message, name, compiled.implied_entries)
    return file


def _move_to_end(message: DescriptorProto, name: str, nested_names: frozenset[str]) -> None:
    message.nested_type.sort(key=lambda nested: f"{name}.{nested.name}" in nested_names)


def _normalized(original: FileDescriptorProto) -> FileDescriptorProto:
    """Return a copy with imports sorted by name, and fields by number. Messages keep their positions."""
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
