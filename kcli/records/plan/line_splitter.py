"""Split input that arrives in pieces into lines.

Lines are bytes. The byte order mark of UTF-8 is removed, and UTF-16 is rejected. As in Java, a line ends at a line
feed, a carriage return, or both. With `lf`, only a line feed ends a line, and byte order marks are data: for input that
is not text. With `crlf`, a line ends at a line feed, with or without a carriage return before it. A delimiter
takes the place of the line feed of `lf`.
"""

import codecs
from collections.abc import Sequence

from kcli.errors import ConfigurationError, Failure
from kcli_protocol.records.line_kernel import split_lines

LF = "lf"
CRLF = "crlf"
ENDINGS = (LF, CRLF)
MAX_LINE_BYTES = 1 << 30
# A line of JSON has escapes or base64, and a decoded form that repeats the names of all fields.
TEXT_BYTES_PER_BYTE = 16
MARGIN_BYTES = 16 << 20
KEEP = "To keep all bytes unchanged: --reader-property line.ending=lf"
MARKS = (codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
LONGEST_MARK = max(map(len, MARKS))


class LineSplitter:
    """Splits input into lines.

    ending       one of ENDINGS, or None to split as Java does
    delimiter    what ends a line instead
    max_request  the producer's max.request.size, which limits how much of one line is read
    notice       a message for the user about the input
    """

    def __init__(self, ending: str | None, delimiter: bytes | None = None, max_request: int = MAX_LINE_BYTES) -> None:
        if ending not in (None, *ENDINGS):
            raise ConfigurationError(f"Invalid value {ending} for line.ending: expected lf or crlf")
        if ending and delimiter:
            raise ConfigurationError("--delimiter and line.ending both specify a line end", "Use only one of them.")
        self._ending = LF if delimiter else ending
        self._delimiter = delimiter or b"\n"
        self._max_request = max_request
        self._max_line = min(TEXT_BYTES_PER_BYTE * max_request + MARGIN_BYTES, MAX_LINE_BYTES)
        self._line_count = 0
        self.notice: str | None = None
        # The first bytes, while they may be part of a byte order mark.
        self._start: bytes | None = b"" if self._ending != LF else None
        self._has_notified = False  # whether the user was warned that a lone carriage return ends a line
        self._ended_with_return = False  # whether the last piece ended with a \r
        self._rest: list[bytes] = []  # the pieces of an incomplete line
        self._rest_size = 0
        self._undecided = b""  # the last bytes of an incomplete line, which may be the beginning of a delimiter

    @property
    def splits_at_line_feeds(self) -> bool:
        """Whether the lines so far are also those that tail and sed see."""
        return self._delimiter == b"\n" and not self._has_notified

    @property
    def has_incomplete_line(self) -> bool:
        """Whether input has arrived after the end of the last line."""
        return bool(self._rest or self._start or self._undecided)

    def feed(self, piece: bytes) -> Sequence[bytes]:
        """Return the lines that this piece of input completes.

        Raises Failure: a line is too long, or the input is UTF-16.
        """
        if self._start is not None:
            piece = self._start + piece
            self._start = None
            if len(piece) < LONGEST_MARK and any(mark.startswith(piece) for mark in MARKS):
                self._start = piece
                return []
            piece = self._strip_byte_order_mark(piece)
        if piece and self._ending != LF and (self._ended_with_return or b"\r" in piece):
            piece = self._unify_line_ends(piece)
        lines: Sequence[bytes] = []
        last = self._undecided + piece
        if self._delimiter in last:  # only now are the pieces of a long line joined
            lines, last = split_lines(last, self._delimiter, b"".join(self._rest))
            self._rest = []
            self._rest_size = 0
            self._line_count += len(lines)
        decided_size = max(len(last) - len(self._delimiter) + 1, 0)
        self._undecided = last[decided_size:]
        self._keep(last[:decided_size])
        return lines

    def end(self) -> list[bytes]:
        """Finish the input, and return its last line if that has no line ending."""
        piece = self._start or self._undecided
        self._start = None
        self._keep(piece)
        return [b"".join(self._rest)] if self._rest else []

    def _keep(self, piece: bytes) -> None:
        if piece:
            self._rest.append(piece)
            self._rest_size += len(piece)
        if self._rest_size > self._max_line:
            advice = "Put each record on its own line, or specify what separates them with --delimiter."
            if self._delimiter != b"\n":
                advice = "Check that --delimiter is what separates the records."
            raise Failure(
                f"Line {self._line_count + 1} has no end after {self._max_line} bytes, "
                f"and max.request.size is {self._max_request} bytes",
                advice,
            )

    def _strip_byte_order_mark(self, piece: bytes) -> bytes:
        if piece.startswith(codecs.BOM_UTF8):
            self.notice = f"The byte order mark at the start of the input is removed. {KEEP}"
        elif piece.startswith(MARKS):
            raise Failure("The input begins with the byte order mark of UTF-16", f"Save it as UTF-8. {KEEP}")
        return piece.removeprefix(codecs.BOM_UTF8)

    def _unify_line_ends(self, piece: bytes) -> bytes:
        """Return a piece of input with its line endings converted to line feeds."""
        before = self._ended_with_return
        self._ended_with_return = piece.endswith(b"\r")
        if self._ending == CRLF:  # whether a \r at the end is data depends on the next piece
            piece = b"\r" * before + piece.removesuffix(b"\r")
            return piece.replace(b"\r\n", b"\n")
        follows_lone_return = before and not piece.startswith(b"\n")
        piece = (piece.removeprefix(b"\n") if before else piece).replace(b"\r\n", b"\n")
        if not self._has_notified and (follows_lone_return or b"\r" in piece[:-1]):
            self._has_notified = True
            self.notice = f"A carriage return alone also ends a line, as in Kafka's tool. {KEEP}"
        return piece.replace(b"\r", b"\n")
