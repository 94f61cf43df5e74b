"""A search by time in a partition that the broker cannot search."""

from pathlib import Path

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.list_offsets import ListOffsetsRequest, ListOffsetsResponse
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.running import in_process
from tests.support.running.consoles import fill


class CorruptCluster(LogCluster):
    def _list_offsets(self, node: int, request: ListOffsetsRequest) -> ListOffsetsResponse:
        response = super()._list_offsets(node, request)
        if request.topics[0].partitions[0].timestamp >= 0:
            response.topics[0].partitions[0].error_code = ErrorCode.CORRUPT_MESSAGE
        return response


def test_the_consumer_fails_instead_of_starting_elsewhere(tmp_path: Path) -> None:
    with CorruptCluster({"t": 1}) as cluster:
        fill(cluster, (None, b"value"))
        line = f"consume t --since 1h --until latest --bootstrap-server {cluster.bootstrap}"
        result = in_process.kcli(line.split(), b"", tmp_path)
    assert (result.stdout, result.returncode) == (b"", 1)
    assert b"t-0 cannot be searched by time: one of its batches is corrupt" in result.stderr
