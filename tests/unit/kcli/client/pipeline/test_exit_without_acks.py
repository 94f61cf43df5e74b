"""With acks=0, each producer exits only when its leader has read all records."""

import pytest

from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.running.in_process import kcli


@pytest.mark.parametrize(
    "command",
    [
        "produce t --value v --request-required-acks 0",
        "verifiable-producer --topic t --max-messages 1 --acks 0",
        "producer-perf-test --topic t --num-records 1 --record-size 1 --throughput -1 --command-property acks=0",
    ],
)
def test_a_request_with_a_response_follows_the_last_record(command, tmp_path):
    with LogCluster({"t": 1}) as cluster:
        result = kcli([*command.split(), "--bootstrap-server", cluster.bootstrap], b"", tmp_path)
        requests = [(name, version) for name, version, _ in cluster.nodes[0].requests]
        assert (result.returncode, len(cluster.values())) == (0, 1)
    assert ("ApiVersions", 0) in requests[[name for name, _ in requests].index("Produce") :]
