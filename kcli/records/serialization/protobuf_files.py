"""Compiles the Protobuf schema file that the user has specified: a `.proto` file, or a descriptor set from protoc."""

import re
from collections.abc import Sequence
from pathlib import Path

from google.protobuf.descriptor_pb2 import FileDescriptorProto, FileDescriptorSet
from google.protobuf.message import DecodeError

from kcli.errors import few_of
from kcli_schemas import MAX_SCHEMA_BYTES, InvalidSchema, proto_compiler, read_schema_file
from kcli_schemas.proto_compiler import CompiledProto

_IMPORT = re.compile(r"""\bimport\s*(?:public|weak|option)?\s*["']([^"'\n]+)["']""")


def compile_messages(path: str, message_type: str | None) -> CompiledProto:
    """Compile a `.proto` file or descriptor set. In a set, `message_type` selects the file. Raises InvalidSchema."""
    if files := _descriptor_set(Path(path)):
        main_file = _main_file(files, message_type)
        others = {file.name: proto_compiler.to_base64(file) for file in files if file is not main_file}
        return proto_compiler.compile_schema(proto_compiler.to_base64(main_file), others, main_file.name)
    try:
        return proto_compiler.compile_file(path)
    except InvalidSchema as error:
        if not Path(path).is_file():
            raise
        # A missing import may define only options, on which no record depends.
        text = read_schema_file(path)
        try:
            return proto_compiler.compile_for_records(text, _available_imports(text, Path(path).absolute()))
        except InvalidSchema:
            raise error from None


def _descriptor_set(path: Path) -> list[FileDescriptorProto]:
    """Return the files in a descriptor set; empty if `path` is not a set, or is a pipe, which can be read only once."""
    try:
        if not path.is_file() or path.stat().st_size > MAX_SCHEMA_BYTES:
            return []
        files = list(FileDescriptorSet.FromString(path.read_bytes()).file)
    except DecodeError:
        return []
    except OSError as error:
        raise InvalidSchema(f"it cannot be read: {error.strerror}") from error
    return files if all(str(file.name).endswith(".proto") for file in files) else []


def _main_file(files: Sequence[FileDescriptorProto], message_type: str | None) -> FileDescriptorProto:
    """Return the file that defines `message_type`; without a type, the only file not imported. Raises InvalidSchema."""
    imported = {name for file in files for name in file.dependency}
    roots = [file for file in files if file.name not in imported and file.message_type]
    if message_type is None:
        candidates = roots
        problem = "it has several files, so specify a message type with --value-type or --key-type"
    else:
        messages = [(name, file) for file in files for name, _ in proto_compiler.messages_of(file)]
        exact = [file for name, file in messages if name == message_type.lstrip(".")]
        candidates = exact or [file for name, file in messages if name.endswith(f".{message_type}")]
        problem = f"it has {'several messages' if candidates else 'no message'} named {message_type}"
    if len(candidates) == 1:
        return candidates[0]
    names = [name for file in roots for name, _ in proto_compiler.messages_of(file)]
    raise InvalidSchema(f"{problem}. Choose from {few_of(names)}" if names else "it has no message")


def _available_imports(text: str, path: Path) -> dict[str, str]:
    """Return the contents, by name, of the files that a schema imports directly or indirectly.

    Missing files are omitted.
    """
    texts = dict[str, str]()
    missing = _IMPORT.findall(text)
    while missing:
        name = missing.pop()
        candidates = (directory / name for directory in path.parents[: proto_compiler.MAX_PARENT_DIRECTORIES])
        if name not in texts and (file := next(filter(Path.is_file, candidates), None)):
            texts[name] = read_schema_file(str(file))
            missing += _IMPORT.findall(texts[name])
    return texts
