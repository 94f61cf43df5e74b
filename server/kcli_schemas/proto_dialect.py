"""Rewrites `.proto` texts that Confluent's registry writes or accepts, and that protoc rejects.

That registry has its own parser, which neither resolves custom options nor needs the files that define them.
"""

import re
from collections.abc import Callable, Iterator

from google.protobuf.descriptor_pb2 import DescriptorProto

# The registry writes maps as messages with this option, which protoc rejects in a text. It is replaced by another
# option that no schema needs, and restored in the descriptor.
_MAP_ENTRY_OPTION = re.compile(r"\boption\s*\(?\s*map_entry\s*\)?\s*=\s*true\b")
_MAP_ENTRY_MARK = "option no_standard_descriptor_accessor = true"
# In a package such as io.confluent.example, protoc would look for these names in io.confluent.
_CONFLUENTS_NAME = re.compile(r"(?<![\w.\"])(?=confluent\.(?:\w+_meta\s*\)|type\.[A-Z]))")
_CONFLUENTS_OPTION, _OPTIONS_FILE = re.compile(r"\(\s*\.?confluent\.\w+_meta\s*\)"), "confluent/meta.proto"
_TOKEN = re.compile(r"""//.*|/\*[\s\S]*?(?:\*/|\Z)|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|[\w.+-]+|\S""")
_OPENING, _CLOSING = frozenset("{[(<"), frozenset("}])>")


def for_protoc(text: str) -> str:
    """Rewrite a schema so that protoc accepts it. After compiling, call `restore_map_entry` on its messages."""
    if _CONFLUENTS_OPTION.search(text) and _OPTIONS_FILE not in text:
        text += f'\nimport "{_OPTIONS_FILE}";'
    return _CONFLUENTS_NAME.sub(".", _MAP_ENTRY_OPTION.sub(_MAP_ENTRY_MARK, text))


def restore_map_entry(message: DescriptorProto) -> None:
    if message.options.no_standard_descriptor_accessor and [field.name for field in message.field] == ["key", "value"]:
        message.options.ClearField("no_standard_descriptor_accessor")
        message.options.map_entry = True
        message.ClearField("oneof_decl")  # the synthetic oneofs of `optional`, which proto3 map entries cannot have
        for field in message.field:
            field.ClearField("oneof_index")
            field.ClearField("proto3_optional")


def tokens_of(text: str) -> Iterator[str]:
    """Yield the tokens of `.proto` text, skipping comments."""
    return (token for token in _TOKEN.findall(text) if not token.startswith(("//", "/*")))


def without_custom_options(text: str, is_available: Callable[[str], bool]) -> str:
    """Remove custom options and imports of unavailable files from a schema. The record format stays the same."""
    tokens = tokens_of(text)
    output: list[str] = []
    for token in tokens:
        if token == "option" and output[-1:] in ([], [";"], ["{"], ["}"]):
            option, _ = _up_to(tokens, ";")
            output += [] if option[:1] == ["("] else [token, *option, ";"]
        elif token == "import" and output[-1:] in ([], [";"], ["}"]):
            words, _ = _up_to(tokens, ";")
            output += [token, *words, ";"] if words and is_available(words[-1][1:-1]) else []
        elif token == "[":
            output += _standard_options(tokens)
        else:
            output.append(token)
    return " ".join(output)


def _standard_options(tokens: Iterator[str]) -> list[str]:
    """Read a field's options after the opening bracket, and return the tokens of the non-custom options."""
    standard, end = list[str](), ","
    while end == ",":
        option, end = _up_to(tokens, ",]")
        if option[:1] != ["("]:
            standard += [",", *option]
    return ["[", *standard[1:], "]"] if standard else []


def _up_to(tokens: Iterator[str], ends: str) -> tuple[list[str], str]:
    """Read tokens up to the first delimiter in `ends` outside brackets.

    Return the tokens and the delimiter, which is "" at the end of the text.
    """
    before, depth = list[str](), 0
    for token in tokens:
        if depth == 0 and token in tuple(ends):
            return before, token
        depth += (token in _OPENING) - (token in _CLOSING)
        before.append(token)
    return before, ""
