"""Lines that fit a terminal: sentences break between words, and commands so that they can still be pasted."""

import re
from textwrap import wrap

SHELL_WORD = re.compile(r"""(?:\$'(?:\\.|[^'\\])*'|'[^']*'|"[^"]*"|\S)+""")
CONTINUED = " \\"


def wrap_sentence(line: str, columns: int | None, indent: str = "") -> list[str]:
    """The line in parts of at most this width, the later ones after `indent`. A width of None is no limit."""
    if columns is None or len(line) <= columns:
        return [line]
    return wrap(line, columns, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False)


def wrap_command(command: str, columns: int | None, indent: str = "") -> list[str]:
    """A shell command after `indent`, continued by backslashes. It breaks before an option or a pipe."""
    if columns is None or len(indent + command) <= columns:
        return [indent + command]
    pieces: list[str] = []
    for word in SHELL_WORD.findall(command):
        if pieces and not word.startswith(("--", "|")):
            pieces[-1] += f" {word}"
        else:
            pieces.append(word)
    lines = [indent + pieces[0]]
    for piece in pieces[1:]:
        if len(f"{lines[-1]} {piece}{CONTINUED}") <= columns:
            lines[-1] += f" {piece}"
        else:
            lines[-1] += CONTINUED
            lines.append(f"{indent}  {piece}")
    return lines
