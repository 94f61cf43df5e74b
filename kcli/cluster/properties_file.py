"""Change configs in the text of a server.properties, and keep the rest as the user wrote it."""

import re
from collections.abc import Mapping

from kcli_protocol.properties import format_properties, parse


def with_changes(text: str, changes: Mapping[str, str]) -> str:
    """Return the properties text with `changes` applied: existing configs in place, new configs at the end."""
    lines = re.split(r"(?<=\n)|(?<=\r)(?!\n)", text)
    new_configs = dict(changes)
    for entry in parse(text):
        if entry.name not in changes:
            continue
        index = entry.line - 1
        while _is_continued(lines[index]):
            lines[index], index = "", index + 1
            if index == len(lines):
                break
        lines[min(index, len(lines) - 1)] = format_properties({entry.name: changes[entry.name]})
        new_configs.pop(entry.name, None)
    result = "".join(lines)
    return result + "\n" * bool(new_configs and result and result[-1] not in "\r\n") + format_properties(new_configs)


def _is_continued(line: str) -> bool:
    """Return whether a line continues on the next line, because it ends with an unescaped backslash."""
    body = line.rstrip("\r\n")
    return (len(body) - len(body.rstrip("\\"))) % 2 == 1
