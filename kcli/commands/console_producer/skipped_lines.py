"""Reports each line that --skip-message-on-error leaves out, so that the user can correct it and send it again."""

import re
from collections.abc import Callable
from contextlib import suppress
from typing import IO

from kcli.report import printable

MAX_SHOWN = 10  # on a terminal
MAX_SHOWN_CHARACTERS = 300  # of a reason, which may quote the whole line


class SkippedLines:
    """Passes a message for each line to `warn`. A terminal gets the first few, and the name of a file that has all."""

    def __init__(self, warn: Callable[[str], None], *, is_terminal: bool) -> None:
        self.count = 0
        self._warn = warn
        self._is_terminal = is_terminal
        self._shown: list[str] = []
        self._file: IO[str] | None = None

    def add(self, number: int, reason: str) -> None:
        self.count += 1
        message = _message(number, reason)
        if not self._is_terminal:
            self._warn(message)
        elif self.count <= MAX_SHOWN:
            is_long = len(reason) > MAX_SHOWN_CHARACTERS
            self._warn(_message(number, f"{reason[:MAX_SHOWN_CHARACTERS]}...") if is_long else message)
            self._shown.append(message)
        else:
            self._save(message)

    def finish(self) -> None:
        self._close_file()
        if self.count > MAX_SHOWN:
            self._warn(f"{self.count} lines were skipped.")

    def _save(self, message: str) -> None:
        try:
            if self.count == MAX_SHOWN + 1:
                self._file = _new_file()
                self._file.writelines(f"{printable(shown)}\n" for shown in self._shown)
                self._warn(f"Further skipped lines are not shown. All are listed in {self._file.name}")
            if self._file:
                self._file.write(f"{printable(message)}\n")
        except OSError as error:
            self._close_file()
            self._warn(
                f"Cannot list the further skipped lines in a file: {error.strerror}\n"
                "To find invalid lines, repeat the command with --dry-run, and redirect its standard error."
            )

    def _close_file(self) -> None:
        if self._file:
            with suppress(OSError):  # it only repeats the error of a write, since each line is written at once
                self._file.close()
        self._file = None


def _message(number: int, reason: str) -> str:
    has_number = str(number) in re.findall(r"(?:^Line|on line number) (\d+)", reason)
    return f"{reason} (skipped)" if has_number else f"Line {number}: {reason} (skipped)"


def _new_file() -> IO[str]:
    """Create a file that only the user can read, since the messages may quote records."""
    import tempfile  # it is slow to import

    return tempfile.NamedTemporaryFile(
        "w", buffering=1, encoding="utf-8", prefix="kcli-skipped-", suffix=".txt", delete=False
    )
