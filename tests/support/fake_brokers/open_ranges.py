"""Opens a reader of ranges on a `LogCluster`."""

from collections.abc import Iterator
from contextlib import contextmanager

from kcli.client.connection import Connection
from kcli.records.ranges.source import RangeSource
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import QUICK


@contextmanager
def opened(cluster: LogCluster, notices: list[str] | None = None, **configs: str) -> Iterator[RangeSource]:
    configs = QUICK | {name.replace("_", "."): value for name, value in configs.items()}
    notice = [].append if notices is None else notices.append
    with RangeSource(Connection((cluster.nodes[0].address,), configs), committed=True, notice=notice) as source:
        yield source
