"""Finds the fields in which two results differ, and the known difference that explains each."""

from collections.abc import Callable, Collection, Iterator
from typing import Any, NamedTuple


class Mismatch(NamedTuple):
    """A field with different values. Its path has the keys of nested dicts, without the indexes of lists."""

    path: tuple[Any, ...]
    kafka: Any
    kcli: Any

    @property
    def field(self) -> Any:
        return self.path[-1]

    def __str__(self) -> str:
        return f"{'.'.join(map(str, self.path))}: Apache Kafka {self.kafka}, kcli {self.kcli}"


# The key is the first cell of a row in docs/reference/broker-compatibility.md. The function gets a step and one of its
# mismatches, and returns whether that row explains it.
KnownDifferences = dict[str, Callable[[Any, Mismatch], object]]


def known_case(known_differences: KnownDifferences, step: Any, mismatch: Mismatch) -> str | None:
    return next((case for case, explains in known_differences.items() if explains(step, mismatch)), None)


def to_plain(value: Any, ignored_fields: Collection[str] = ()) -> Any:
    """Convert a message to dicts and lists."""
    if isinstance(value, list | tuple):
        return [to_plain(item, ignored_fields) for item in value]
    if names := getattr(value, "__dataclass_fields__", None):
        return {name: to_plain(getattr(value, name), ignored_fields) for name in names if name not in ignored_fields}
    return bytes(value) if isinstance(value, memoryview) else value


def find_mismatches(kafka: Any, kcli: Any, path: tuple[Any, ...] = ()) -> Iterator[Mismatch]:
    """Compare nested dicts and lists. If two dicts have different error codes, their other fields are not compared."""
    if kafka == kcli:
        return
    if isinstance(kafka, dict) and isinstance(kcli, dict):
        for key in kafka | kcli if kafka.get("error_code") == kcli.get("error_code") else ["error_code"]:
            yield from find_mismatches(kafka.get(key), kcli.get(key), (*path, key))
    elif isinstance(kafka, list) and isinstance(kcli, list) and len(kafka) == len(kcli) and isinstance(kafka[0], dict):
        for kafka_item, kcli_item in zip(kafka, kcli, strict=True):
            yield from find_mismatches(kafka_item, kcli_item, path)
    else:
        yield Mismatch(path, kafka, kcli)
