"""kcli on our cluster prints what Apache Kafka's tools printed on theirs, while nodes stop and start.

A walk (a recorded session) ends at the first tool that kcli lacks.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.golden_files import records, walks
from tests.support.running import in_process
from tests.support.servers.cluster import Cluster

WALKS = sorted(Path(__file__).with_name("walks").glob("*.record"))


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    with Cluster(tmp_path / "cluster", brokers=4, controllers=1) as running:
        yield running


@pytest.mark.timeout(300)
@pytest.mark.parametrize("path", WALKS, ids=lambda path: path.stem)
def test_output_matches_a_recorded_kafka_session_with_broker_restarts(
    path: Path, cluster: Cluster, tmp_path: Path
) -> None:
    place = records.Place(tmp_path, cluster.bootstrap)
    played_calls = walks.play(
        records.parse(path.read_text()),
        place,
        lambda tool, args, stdin: in_process.kcli([tool, *args], stdin, place.work),
        {
            "stop-broker": lambda node: cluster.nodes[int(node)].stop(),
            "start-broker": lambda node: cluster.nodes[int(node)].start(),
        },
    )
    assert played_calls
