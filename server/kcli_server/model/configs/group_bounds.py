"""Rules between the broker configs of groups: each default must be between the smallest and largest allowed value.

Source: KIP-848, KIP-932, KIP-1071; the messages are Kafka's.
"""

from collections.abc import Callable, Iterator
from typing import NamedTuple

KINDS = ("consumer", "share", "streams")
BOUNDED = ("heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms")
AT_LEAST = (
    ("group.share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms"),
    ("group.share.max.record.lock.duration.ms", "group.share.record.lock.duration.ms"),
    ("group.share.delivery.count.limit", "group.share.min.delivery.count.limit"),
    ("group.share.max.delivery.count.limit", "group.share.delivery.count.limit"),
    ("group.share.partition.max.record.locks", "group.share.min.partition.max.record.locks"),
    ("group.share.max.partition.max.record.locks", "group.share.partition.max.record.locks"),
    ("group.share.max.share.sessions", "group.share.max.size"),
    ("group.streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms"),
)


class Contradiction(NamedTuple):
    names: tuple[str, str]  # of the two configs
    message: str


def contradictions(number: Callable[[str], int]) -> Iterator[Contradiction]:
    """Yield each conflict between group.* broker configs, such as a minimum above its maximum.

    `number` returns the value of a broker config.
    """

    def compare(first: str, second: str, *, holds: bool, words: str) -> Iterator[Contradiction]:
        if not holds:
            yield Contradiction((first, second), f"{first} must be {words} {second}")

    def check_bounds(prefix: str, name: str) -> Iterator[Contradiction]:
        value, minimum, maximum = f"{prefix}.{name}", f"{prefix}.min.{name}", f"{prefix}.max.{name}"
        for larger, smaller in ((maximum, minimum), (value, minimum)):
            yield from compare(
                larger, smaller, holds=number(larger) >= number(smaller), words="greater than or equal to"
            )
        yield from compare(value, maximum, holds=number(value) <= number(maximum), words="less than or equal to")

    for kind in KINDS:
        prefix = f"group.{kind}"
        for name in BOUNDED:
            yield from check_bounds(prefix, name)
        heartbeat, session = f"{prefix}.heartbeat.interval.ms", f"{prefix}.session.timeout.ms"
        yield from compare(heartbeat, session, holds=number(heartbeat) < number(session), words="less than")
    for larger, smaller in AT_LEAST:
        yield from compare(larger, smaller, holds=number(larger) >= number(smaller), words="greater than or equal to")
    for kind in ("standby", "warmup"):
        copies, maximum = f"group.streams.num.{kind}.replicas", f"group.streams.max.{kind}.replicas"
        yield from compare(copies, maximum, holds=number(copies) <= number(maximum), words="less than or equal to")
