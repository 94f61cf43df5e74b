"""The text of queries: splitting it into statements, and quoting the names that SQL would misread.

`offset` is a reserved word of SQL, and names of topics have dots and hyphens. Users may type both without quotes.
"""

import re
from collections.abc import Collection
from typing import NamedTuple

import duckdb

TOPIC_NAME = re.compile(r"[A-Za-z0-9._-]+")
BEFORE_TABLES = frozenset({"from", "join", "describe", "summarize", "copy", "pivot", "unpivot"})


class Token(NamedTuple):
    start: int
    text: str


def quote(name: str) -> str:
    """Quote a name as an SQL identifier."""
    return '"' + name.replace('"', '""') + '"'


def literal(text: str) -> str:
    """Quote a string as an SQL literal."""
    return "'" + text.replace("'", "''") + "'"


def split(text: str) -> list[str]:
    """Split SQL text into statements, without the semicolons between them and the comments before them."""
    statements: list[str] = []
    start: int | None = None
    for token in _tokens(text):
        if token.text != ";":
            start = token.start if start is None else start
        elif start is not None:
            statements.append(text[start : token.start].rstrip())
            start = None
    return statements if start is None else [*statements, text[start:].rstrip()]


def is_complete(text: str) -> bool:
    """Return whether SQL text ends with a semicolon that is not part of a literal or a comment."""
    return [token.text for token in _tokens(text)[-1:]] == [";"]


def words(statement: str) -> list[str]:
    """Return the tokens of a statement, with the quotes around identifiers removed."""
    return [token.text.strip('"') for token in _tokens(statement)]


def quote_names(statement: str, topics: Collection[str]) -> str:
    """Quote the column `offset`, and the names of topics where a table is expected."""
    tokens = _tokens(statement)
    pieces: list[str] = []
    copied_until = 0
    for index, token in enumerate(tokens):
        name = None
        if index and tokens[index - 1].text.lower() in BEFORE_TABLES:
            name = _topic_at(statement, token.start, topics)
        if name is None and token.text.lower() == "offset" and not _is_offset_clause(tokens[index + 1 : index + 2]):
            name = token.text
        if name is not None and token.start >= copied_until:
            pieces += statement[copied_until : token.start], quote(name)
            copied_until = token.start + len(name)
    return "".join(pieces) + statement[copied_until:]


def _topic_at(statement: str, position: int, topics: Collection[str]) -> str | None:
    match = TOPIC_NAME.match(statement, position)
    is_function = match is not None and statement.startswith("(", match.end())
    return match[0] if match and match[0] in topics and not is_function else None


def _is_offset_clause(following: list[Token]) -> bool:
    """Whether the word OFFSET is followed by a number of rows, which never follows the name of a column."""
    return bool(following) and (following[0].text[0].isdigit() or following[0].text == "(")


def _tokens(text: str) -> list[Token]:
    """Split SQL text into tokens as DuckDB does, without comments."""
    data = text.encode()
    starts = duckdb.tokenize(text)  # positions in bytes
    ends = [start for start, _ in starts[1:]] + [len(data)]
    position = len(data[: starts[0][0]].decode()) if starts else 0
    tokens = []
    for (start, kind), end in zip(starts, ends, strict=False):
        piece = data[start:end].decode()
        if kind != duckdb.token_type.comment and piece.strip():
            tokens.append(Token(position, piece.rstrip()))
        position += len(piece)
    return tokens
