"""The responses that a follower in sync processes by the fast path, and those that it leaves to the fetcher."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.ids import BrokerEpoch, TopicIdPartition
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchResponse, ReplicaState
from kcli_protocol.records import batch
from kcli_server.broker.partitions.partition import Partition
from kcli_server.fast_paths.fetch_from_leader import FetchFromLeader
from kcli_server.fast_paths.fetch_response_template import FetchResponseTemplate
from kcli_server.replication.fetch_session_handler import FetchSessionHandler
from tests.support.server_parts.broker_partition import ID, World, registered

VERSION = 18
SESSION = 99
CLIENT = "a-follower"


class Following:
    """A follower that has one record, and has requested the next one in its fetch session."""

    def __init__(self, first_epoch: int = 4) -> None:
        self.world = World()
        self.partition = self.world.become(registered(leader=2, isr=(1, 2), replicas=(1, 2), epoch=4))
        self.partition.log.append_as_follower(self.batch(0, first_epoch))
        self.session, self.response_count, self.broker_epoch = FetchSessionHandler(), 0, 7
        self.joining: set[TopicIdPartition] = set()
        self.want = FetchPartition(0, 4, 1, first_epoch, 0, 1 << 20)
        self.session.request()
        self.session.on_response(FetchResponse(session_id=SESSION))
        self.session.add_partition(ID, self.want)
        self.path = self.next_fetch()
        assert self.path is not None

    def next_fetch(self, **changes: Any) -> FetchFromLeader | None:
        message = self.session.request()
        request = FetchRequest(replica_state=ReplicaState(1, 7), session_id=SESSION, topics=message.topics)
        request.session_epoch = message.session_epoch
        for name, value in changes.items():
            setattr(request, name, value)
        known, broker_epoch = {(ID, 0): self.partition}, lambda: BrokerEpoch(self.broker_epoch)
        path = FetchFromLeader.of(request, known, self.session, broker_epoch, self.joining, self.count)
        if path is not None:
            header = frames.RequestHeader(ApiKey.FETCH, VERSION, 1, CLIENT)
            path.first_request(frames.request_frame(header, api.encode_request(ApiKey.FETCH, VERSION, request)))
        return path

    def count(self) -> None:
        self.response_count += 1

    def batch(self, offset: int, epoch: int = 4) -> bytearray:
        data = self.world.batch()
        batch.stamp(data, 0, offset, epoch)
        return data

    def receive_response(self, records: bytes, hw: int, log_start: int = 0) -> tuple[int, int, int] | None:
        """Pass a Fetch response to the fast path.

        Return the next request's (correlation id, session epoch, offset), or None.
        """
        pieces = FetchResponseTemplate(VERSION, SESSION, ID, 0).frame(1, hw, hw, log_start, records)
        assert self.path is not None
        following = self.path.next_request(memoryview(bytearray(b"".join(map(bytes, pieces))))[4:], 50)
        if following is None:
            return None
        header, at = frames.decode_request_header(following, 4)
        request = api.decode_request(ApiKey.FETCH, VERSION, memoryview(following), at)
        return header.correlation_id, request.session_epoch, request.topics[0].partitions[0].fetch_offset

    @property
    def state(self) -> tuple[int, int, int, int]:
        """The log end offset, the high watermark, the session's fetch offset, and the number of responses processed."""
        p: Partition = self.partition
        return p.leo, p.hw, self.session.partitions[ID, 0].fetch_offset, self.response_count


async def test_fast_path_appends_fetched_batches_and_requests_the_next_offset() -> None:
    f = Following()
    assert f.receive_response(bytes(f.batch(1) + f.batch(2)), hw=1) == (50, 2, 3)
    assert f.state == (3, 1, 3, 1)
    assert f.partition.log.read(1, 1 << 20, 3).next_offset == 3
    assert f.receive_response(bytes(f.batch(3)), hw=3) == (50, 3, 4)
    assert f.receive_response(b"", hw=4) == (50, 4, 4), "a new high watermark is news"
    assert f.state == (4, 4, 4, 3)
    assert not f.session.has_changes


def corrupt(f: Following) -> bytes:
    data = f.batch(1)
    data[-1] ^= 1
    return bytes(data)


LEFT: dict[str, Callable[[Following], tuple[bytes, int, int]]] = {
    "nothing new": lambda f: (b"", 0, 0),
    "a damaged batch": lambda f: (corrupt(f), 0, 0),
    "a log that begins later": lambda f: (bytes(f.batch(1)), 1, 1),
}


@pytest.mark.parametrize("what", LEFT)
async def test_fetch_response_that_the_fast_path_declines_leaves_the_follower_unchanged(what: str) -> None:
    f = Following()
    assert f.receive_response(*LEFT[what](f)) is None
    assert f.state == (1, 0, 1, 0)


@pytest.mark.parametrize(
    ("records", "next_offset"),
    [(lambda f: f.batch(2), 3), (lambda f: f.batch(1, epoch=5), 1), (lambda f: f.batch(1)[:-1], 1)],
    ids=["a gap", "an epoch after the leader's", "an incomplete batch"],
)
async def test_fast_path_treats_gaps_and_bad_batches_like_the_normal_path(records, next_offset) -> None:
    f = Following()
    assert f.receive_response(bytes(records(f)), hw=0) == (50, 2, next_offset)
    assert f.partition.leo == next_offset


async def test_follower_leaves_the_fetch_fast_path_after_a_batch_with_a_new_leader_epoch() -> None:
    """The next Fetch request must have a new last fetched epoch, which the fast path cannot change."""
    f = Following(first_epoch=3)
    assert f.receive_response(bytes(f.batch(1)), hw=0) is None
    assert f.state == (2, 0, 1, 0)


def elected(f: Following) -> None:
    f.world.become(registered(leader=2, isr=(1, 2), replicas=(1, 2), epoch=5, partition_epoch=1))


def rolls(f: Following) -> None:
    log = f.partition.log
    log.configs = replace(log.configs, cleanup_policy=frozenset({"compact"}), segment_bytes=log.size)


CHANGES: dict[str, Callable[[Following], Any]] = {
    "another leader": elected,
    "another registration": lambda f: setattr(f, "broker_epoch", 8),
    "another partition is wanted": lambda f: f.session.add_partition(ID, FetchPartition(1)),
    "it is wanted no more": lambda f: f.session.forget((ID, 0)),
    "a log that is to be synced before it rolls": rolls,
    "one that is to join": lambda f: f.joining.add((ID, 1)),
}


@pytest.mark.parametrize("change", CHANGES)
async def test_leader_session_or_log_change_disables_the_follower_fast_path(change: str) -> None:
    f = Following()
    CHANGES[change](f)
    assert f.receive_response(bytes(f.batch(1)), hw=0) is None
    assert f.partition.leo == 1


async def test_follower_fast_path_needs_an_incremental_fetch_of_one_partition() -> None:
    f = Following()
    assert f.next_fetch() is None, "nothing has changed, and nothing is listed"
    f.session.add_partition(ID, FetchPartition(0, 4, 1, 4, 0, 1))
    assert f.next_fetch(session_epoch=0) is None
    f.session.add_partition(ID, FetchPartition(1))
    f.session.add_partition(ID, FetchPartition(0))
    assert f.next_fetch() is None
