"""Compiles Protobuf schemas into descriptors, with the protoc of the package grpcio-tools.

protoc runs in a child process: it reports errors only on its standard error, and an untrusted schema must not be able
to block or crash a server.
"""

import base64
import binascii
import functools
import importlib.util
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto, FileDescriptorSet
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message import DecodeError

from kcli_schemas import InvalidSchema, proto_dialect, read_schema_file

DEFAULT_NAME = "default"  # the name of a schema that is not imported, as in Confluent's registry
TIMEOUT_S = 60
CACHED_SCHEMAS = 256
MAX_PARENT_DIRECTORIES = 8  # how many parent directories are searched for imports
_BUILT_IN = "google/protobuf/"  # protoc's own files are used even if a schema has references to copies of them
_BUILT_IN_DIRECTORIES = (_BUILT_IN, "google/type/", "confluent/")
_NOT_AN_ERROR = re.compile(r"warning: |^WARNING: |^[IW]\d{4} ")


class CompiledProto(NamedTuple):
    """A schema with all that it imports. The descriptors are shared: do not change them.

    imports          transitive; each file comes after those that it imports
    implied_entries  the full names of the entry messages that the compiler adds for each `map<K, V>`
    element_paths    SourceCodeInfo paths of all elements, in source order; empty if the input was a descriptor
    """

    file: FileDescriptorProto
    imports: tuple[FileDescriptorProto, ...]
    pool: DescriptorPool
    implied_entries: frozenset[str]
    element_paths: tuple[tuple[int, ...], ...] = ()


def compile_schema(
    text: str, references: Mapping[str, str] = {}, name: str = DEFAULT_NAME, *, retains_options: bool = True
) -> CompiledProto:
    """Compile a schema of a registry. Raises InvalidSchema.

    text             `.proto` text, or a FileDescriptorProto in base64
    references       all transitively imported files, in either form, by their names in the import statements
    retains_options  false: options that only compilers need are left out, as in the descriptors of generated code
    """
    while name in references:
        name += "_"
    imported = sorted((path, schema) for path, schema in references.items() if not path.startswith(_BUILT_IN))
    return _compile_sources(name, ((name, text), *imported), retains_options)


def compile_for_records(text: str, references: Mapping[str, str]) -> CompiledProto:
    """Compile a schema for encoding and decoding records.

    If compiling fails, retry without custom options and missing imports, as no record depends on them.
    """

    def is_available(name: str) -> bool:
        return name in references or name.startswith(_BUILT_IN_DIRECTORIES)

    def simplified(schema: str) -> str:
        return schema if _from_base64("", schema) else proto_dialect.without_custom_options(schema, is_available)

    try:
        return compile_schema(text, references)
    except InvalidSchema as error:
        try:
            return compile_schema(simplified(text), {name: simplified(schema) for name, schema in references.items()})
        except InvalidSchema:
            raise error from None  # the first error has a location in the original text


def compile_file(path: str) -> CompiledProto:
    """Compile a `.proto` file, with imports from its directory or parent directories. Raises InvalidSchema."""
    file = Path(path).absolute()
    return _compile(file.name, {file.name: read_schema_file(path)}, file.parents[:MAX_PARENT_DIRECTORIES])


def to_base64(file: FileDescriptorProto) -> str:
    """A descriptor in the form in which clients send it to a registry."""
    return base64.b64encode(file.SerializeToString(deterministic=True)).decode()


def messages_of(file: FileDescriptorProto) -> Iterator[tuple[str, DescriptorProto]]:
    """Yield each message of a file with its full name, parents before nested messages."""

    def walk(scope: str, messages: Sequence[DescriptorProto]) -> Iterator[tuple[str, DescriptorProto]]:
        for message in messages:
            yield scope + message.name, message
            yield from walk(f"{scope}{message.name}.", message.nested_type)

    return walk(f"{file.package}." if file.package else "", file.message_type)


@functools.lru_cache(CACHED_SCHEMAS)
def _compile_sources(name: str, sources: tuple[tuple[str, str], ...], retains_options: bool) -> CompiledProto:
    return _compile(name, dict(sources), (), retains_options)


def _compile(
    name: str, sources: Mapping[str, str], directories: Sequence[Path], retains_options: bool = True
) -> CompiledProto:
    descriptors = {path: file for path, text in sources.items() if (file := _from_base64(path, text)) is not None}
    texts = {path: text for path, text in sources.items() if path not in descriptors}
    try:
        with tempfile.TemporaryDirectory(prefix="kcli-protoc-") as scratch:
            descriptor_set = FileDescriptorSet(file=descriptors.values())
            files = _run_protoc(
                scratch=Path(scratch),
                name=name,
                texts=texts,
                descriptors=descriptor_set,
                directories=directories,
                retains_options=retains_options,
            )
    except OSError as error:
        raise InvalidSchema(f"the Protobuf compiler cannot be run: {error}") from error
    implied_entries = frozenset(
        full_name
        for file in files
        if file.name not in descriptors
        for full_name, message in messages_of(file)
        if message.options.map_entry
    )
    element_paths = tuple(tuple(location.path) for location in files[-1].source_code_info.location if name in texts)
    pool = DescriptorPool()
    for file in files:
        file.ClearField("source_code_info")
        for _, message in messages_of(file):
            proto_dialect.restore_map_entry(message)
        try:
            pool.AddSerializedFile(file.SerializeToString())
        except TypeError as error:  # how the runtime rejects a descriptor
            raise InvalidSchema(str(error)) from error
    return CompiledProto(files[-1], tuple(files[:-1]), pool, implied_entries, element_paths)


def _from_base64(name: str, text: str) -> FileDescriptorProto | None:
    """Decode a base64 FileDescriptorProto. Return None if the text is not a descriptor."""
    try:
        file = FileDescriptorProto.FromString(base64.b64decode(text.strip(), validate=True))
    except binascii.Error, ValueError, DecodeError:
        return None
    file.name = name
    return file if text.strip() else None


def _run_protoc(
    scratch: Path,
    name: str,
    texts: Mapping[str, str],
    descriptors: FileDescriptorSet,
    directories: Sequence[Path],
    retains_options: bool,
) -> list[FileDescriptorProto]:
    """Run protoc, and return the descriptors of the imports of the file `name`, followed by that file's descriptor."""
    sources = scratch / "sources"
    descriptors_path = scratch / "given"
    result = scratch / "result"
    sources.mkdir()
    for path, text in texts.items():
        _write_source(sources, path, text)
    descriptors_path.write_bytes(descriptors.SerializeToString())
    command = [
        *(sys.executable, "-P", "-m", "grpc_tools.protoc"),  # -P: no modules from the working directory
        *(f"--proto_path={directory}" for directory in (sources, *directories, *_built_in_directories())),
        *(f"--descriptor_set_in={descriptors_path}", f"--descriptor_set_out={result}", "--include_imports"),
        *(["--include_source_info", "--retain_options"] if retains_options else []),
        str(sources / name) if name in texts else name,
    ]
    try:
        run = subprocess.run(
            command, cwd=scratch, stdin=subprocess.DEVNULL, capture_output=True, timeout=TIMEOUT_S, check=False
        )
    except subprocess.TimeoutExpired as error:
        raise InvalidSchema(f"the Protobuf compiler did not finish within {TIMEOUT_S} s") from error
    if run.returncode:
        output = run.stderr.decode(errors="replace").replace(f"{sources.as_posix()}/", "")
        raise InvalidSchema(_first_error(output, name))
    return list(FileDescriptorSet.FromString(result.read_bytes()).file)


def _write_source(sources: Path, name: str, text: str) -> None:
    path = Path(name)  # on Windows, drives and backslashes could also lead out of `sources`
    if not path.parts or path.anchor or ".." in path.parts or "\0" in name:
        raise InvalidSchema(f"'{name}' cannot be imported: the name of a file must be a relative path without '..'")
    (sources / path).parent.mkdir(parents=True, exist_ok=True)
    (sources / path).write_bytes(proto_dialect.for_protoc(text).encode(errors="replace"))


def _built_in_directories() -> list[str]:
    """Return the include paths for confluent/*.proto and google/type/*.proto. protoc has google/protobuf/* built in."""
    common_types = importlib.util.find_spec("google.type")
    directories = common_types.submodule_search_locations or () if common_types else ()
    return [str(Path(__file__).with_name("include")), *(f"google/type={directory}" for directory in directories)]


def _first_error(output: str, name: str) -> str:
    errors = (line for line in output.splitlines() if line.strip() and not _NOT_AN_ERROR.search(line))
    error = next(errors, "the Protobuf compiler failed without a message")
    if missing := re.fullmatch(r"(.+): File not found\.", error):
        return f"the import {missing[1]} was not found"
    return re.sub(rf"^{re.escape(name)}:(\d+):(\d+):", r"line \1, column \2:", error).removeprefix(f"{name}: ")
