"""The memory that a broker needs for consumers that request large fetches but do not read the responses.

At the end the consumers read their responses, and each is compared with the segment file.
"""

import socket
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial

from benchmarks import tools
from benchmarks.bench import Bench, Row, in_turn
from benchmarks.measures import resident_mb
from benchmarks.throughput import LARGE, topic
from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from tests.support.servers.nodes import HOST, Node

READERS, RECORDS, REQUESTED_BYTES = 200, 60_000, 50 << 20
VERSION = 11  # the last one whose response has a header without tags


def slow_readers(bench: Bench) -> Iterator[Row]:
    # Only one round: later ones would reuse the memory that the first has freed, and measure nothing.
    runs = in_turn(1, partial(_kb_per_reader, bench.ours), partial(_kb_per_reader, bench.theirs))
    yield Row(f"memory for each of {READERS} consumers that do not read", "KB", runs)


def _kb_per_reader(node: Node) -> float:
    with topic(node) as name, ExitStack() as stack:
        tools.produce(tools.ours, node.bootstrap, name, RECORDS, LARGE)
        fetch_topic = FetchTopic(
            name, partitions=[FetchPartition(0, fetch_offset=0, partition_max_bytes=REQUESTED_BYTES)]
        )
        request = api.encode_request(
            ApiKey.FETCH, VERSION, FetchRequest(max_bytes=REQUESTED_BYTES, topics=[fetch_topic])
        )
        before_mb = resident_mb(node.pid)
        readers = [stack.enter_context(socket.create_connection((HOST, node.port))) for _ in range(READERS)]
        for reader in readers:
            reader.sendall(frames.request_frame(frames.RequestHeader(ApiKey.FETCH, VERSION, 1, "bench"), request))
        sizes = [int.from_bytes(reader.recv(4, socket.MSG_WAITALL), "big") for reader in readers]
        grown_mb = resident_mb(node.pid) - before_mb
        stored = (node.data / f"{name}-0" / f"{0:020}.log").read_bytes()
        for reader, size in zip(readers, sizes, strict=True):
            response = api.decode_response(ApiKey.FETCH, VERSION, reader.recv(size, socket.MSG_WAITALL), 4)
            records = response.responses[0].partitions[0].records
            assert records, "no records"
            assert stored.startswith(records), "other bytes than the log has"
        return max(grown_mb, 0) * 1000 / READERS
