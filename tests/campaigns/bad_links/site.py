"""Three brokers that clients reach both directly and over a link, and the commands that run against them."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from subprocess import CompletedProcess

from kcli.client.admin import connect
from kcli.client.connection import Connection
from tests.support.servers.broker import RunningKcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.link import Link
from tests.support.servers.nodes import HOST, SMALL_INTERNAL_TOPICS, Node
from tests.support.waiting import until

COMMAND_S = 600
NARROW_BYTES_PER_S = 500_000
ROUND_TRIP_S = 0.08
LINE_BYTES = 1000


class Site:
    """A line runs in `directory`, which also has its contexts and journals; it may end with `< FILE`."""

    def __init__(self, directory: Path, link: Link, brokers: Sequence[Node], far: str) -> None:
        self.directory = directory
        self.link = link
        self.brokers = brokers
        self.near = brokers[0].bootstrap
        self.far = far

    def start(self, line: str, bootstrap: str) -> RunningKcli:
        command, _, source = line.partition(" < ")
        stdin = (self.directory / source).read_bytes() if source else b""
        homes = dict.fromkeys(("XDG_CONFIG_HOME", "XDG_STATE_HOME"), str(self.directory))
        words = [*shlex.split(command), "--bootstrap-server", bootstrap]
        return RunningKcli(*words, stdin=stdin, cwd=self.directory, **homes)

    def run(self, line: str, bootstrap: str) -> CompletedProcess[bytes]:
        with self.start(line, bootstrap) as running:
            return running.wait(COMMAND_S)

    def output(self, line: str, bootstrap: str | None = None) -> str:
        """Run a line that must succeed, by default without the link."""
        result = self.run(line, bootstrap or self.near)
        assert result.returncode == 0, f"kcli {line}:\n{(result.stdout + result.stderr).decode()[-2000:]}"
        return result.stdout.decode()

    def wait_for_metadata(self) -> None:
        """Wait until all brokers describe the same topics."""

        def topics_at(broker: Node) -> object:
            with connect(Connection(((HOST, broker.port),), {})) as admin:
                return admin.describe_topics()

        first, *others = self.brokers
        until(lambda: all(topics_at(broker) == topics_at(first) for broker in others), COMMAND_S, "equal metadata")

    def write_lines(self, name: str, size_bytes: int) -> list[str]:
        """Write a file of distinct lines, each with a key and a value, and return the values."""
        values = [f"{number:0{LINE_BYTES - 10}}" for number in range(size_bytes // LINE_BYTES)]
        (self.directory / name).write_text("".join(f"{value[-8:]}\t{value}\n" for value in values))
        return values


@contextmanager
def linked_site(directory: Path, link: Link, properties: Mapping[str, str] = SMALL_INTERNAL_TOPICS) -> Iterator[Site]:
    cluster = Cluster(directory, properties=properties)
    with link:
        addresses = [link.add_listener(broker) for broker in cluster.brokers]
        with cluster:
            yield Site(directory, link, cluster.brokers, addresses[0])
