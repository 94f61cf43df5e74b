"""Errors for files whose bytes a broker cannot have written."""

from kcli.errors import Failure


class CorruptFile(Failure):
    """The error for a corrupt file: Kafka's message, then the file and the position of the corruption."""

    framed = False

    def __init__(self, message: str, path: str, position: int, where: str = "") -> None:
        super().__init__(message, f"{path} cannot be read at position {position}{where}.")


class UnreadableBatch(Exception):
    """A batch that cannot be read, with Kafka's message. The caller, which knows the file, raises a CorruptFile."""
