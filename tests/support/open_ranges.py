"""Opens a reader of ranges on a `LogCluster`."""

from collections.abc import Iterator
from contextlib import contextmanager

from kcli.client.connection import Connection
from kcli.records.ranges.source import RangeSource
from tests.support.log_broker import LogCluster
from tests.support.readers import QUICK


@contextmanager
def opened(cluster: LogCluster, notices: list[str] | None = None, **settings: str) -> Iterator[RangeSource]:
    settings = QUICK | {name.replace("_", "."): value for name, value in settings.items()}
    notice = [].append if notices is None else notices.append
    with RangeSource(Connection((cluster.nodes[0].address,), settings), committed=True, notice=notice) as source:
        yield source
