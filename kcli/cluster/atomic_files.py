"""Read and write the files of a cluster: each is replaced as a whole, and errors name the file."""

from collections.abc import Iterator
from contextlib import contextmanager

from kcli.errors import Failure
from kcli.files.atomic_writes import replace_file


@contextmanager
def reading(path: str) -> Iterator[None]:
    """Convert an OSError in the block into a "Cannot read" Failure. FileNotFoundError is not converted."""
    try:
        yield
    except FileNotFoundError:
        raise
    except OSError as error:
        raise Failure(f"Cannot read {path}: {error.strerror}.") from error


@contextmanager
def writing(path: str) -> Iterator[None]:
    """Convert an OSError in the block, such as a full disk, into a "Cannot write" Failure."""
    try:
        yield
    except OSError as error:
        raise Failure(f"Cannot write {path}: {error.strerror}.") from error


def write_atomically(path: str, text: str, *, secret: bool = False, encoding: str = "utf-8") -> None:
    """Replace a file. Surrogate escapes in `text` are written as the bytes that they were read from. Raises Failure."""
    with writing(path):
        replace_file(path, text, encoding, errors="surrogateescape", secret=secret)
