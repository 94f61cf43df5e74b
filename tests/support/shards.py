"""`--shard 2/3` runs the second of three shares of a suite. Together, the three run everything once."""

import argparse
from collections.abc import Callable, Hashable, Iterable
from typing import NamedTuple, Self

HELP = "run only the Ith of N shares"


class Shard(NamedTuple):
    number: int
    total: int

    @classmethod
    def parse(cls, text: str) -> Self:
        number, _, total = text.partition("/")
        if not (number.isdecimal() and total.isdecimal() and 1 <= int(number) <= int(total)):
            raise argparse.ArgumentTypeError(f"expected I/N with I from 1 to N, such as 2/3, but got '{text}'")
        return cls(int(number), int(total))

    def select[Case](self, cases: Iterable[Case], group: Callable[[Case], Hashable] | None = None) -> list[Case]:
        """Deal the cases to the shards in turn, and return those of this one. The cases of a group stay together."""
        positions: dict[Hashable, int] = {}
        return [
            case
            for index, case in enumerate(cases)
            if positions.setdefault(group(case) if group else index, len(positions)) % self.total == self.number - 1
        ]


def add_shard_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--shard", type=Shard.parse, default="1/1", metavar="I/N", help=HELP)
