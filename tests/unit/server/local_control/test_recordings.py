"""Which requests a recording captures, on a whole node in virtual time."""

import asyncio
import os
from pathlib import Path

import pytest

from kcli.errors import Failure
from kcli_protocol.messages.list_groups import ListGroupsRequest
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest
from kcli_server.local_control import recordings
from tests.sim.client import Broken
from tests.support.server_parts import sasl_node
from tests.support.server_parts.intercepted_node import InterceptedNode


def text_of_files(directory: Path) -> str:
    return "".join(path.read_text() for path in directory.rglob("*") if path.is_file())


async def test_recording_captures_selected_requests_and_outcomes_while_active(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.send(world.produce_request())
        with world.recording("Produce", topic="orders") as recording:
            for _ in range(4):
                await world.send(world.produce_request(acks=1))
            await world.send(world.produce_request(("users", 0)))
            await world.send(ListGroupsRequest())
            world.fault("Produce", error="NOT_ENOUGH_REPLICAS", times=1)
            world.fault("Produce", lose_response=True, times=1)
            await world.send(world.produce_request())
            with pytest.raises(Broken):
                await world.send(world.produce_request())
            await world.connect()
            world.send(world.produce_request(acks=0))
            await asyncio.sleep(1)
            assert "contents" not in text_of_files(tmp_path)
        assert [
            (request.fields["acks"], request.error_rows, request.outcome, request.faults) for request in recording
        ] == [
            *[(1, {}, "answered", [])] * 4,
            (-1, {"NOT_ENOUGH_REPLICAS": ["orders-0"]}, "answered", [1]),
            (-1, {}, "connection closed", [2]),
            (0, {}, "no response expected", []),
        ]
        first = recording[0]
        assert (first.node, first.client_id, first.principal, first.api, first.version) == (
            0,
            "sim",
            "User:ANONYMOUS",
            "Produce",
            13,
        )
        assert os.listdir(tmp_path / "recordings") == []


async def test_errors_only_recording_keeps_the_fast_paths_enabled(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        with world.recording(errors_only=True) as recording:
            assert not world.interceptor.stops_fast_paths
            for partition in (0, 0, 0, 0, 9, 0, 8):
                await world.send(world.produce_request(("users", partition)))
            await world.send(world.fetch_request(("users", 0)))
        assert [request.error_rows for request in recording] == [
            {"UNKNOWN_TOPIC_OR_PARTITION": [f"users-{n}"]} for n in (9, 8)
        ]
        assert recording.last(1) == recording[1:]


async def test_recording_never_stores_sasl_passwords_even_after_handshake_v0(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        with world.recording() as recording:
            await world.connect(sasl_node.PORT)
            await world.send(SaslHandshakeRequest("PLAIN"))
            await world.send(SaslAuthenticateRequest(b"\0ann\0secret"))
            await world.send(ListGroupsRequest())
            await world.connect(sasl_node.PORT)
            await world.send(SaslHandshakeRequest("PLAIN"), 0)
            # After version 0 of the handshake, the next frame is the mechanism's, even if it looks like a request.
            with pytest.raises(Broken):
                await world.send(ListGroupsRequest(["secret"]))
            assert "secret" not in text_of_files(tmp_path)
        assert [(request.api, request.principal, request.fields) for request in recording] == [
            ("SaslHandshake", "User:ANONYMOUS", {"mechanism": "PLAIN"}),
            ("SaslAuthenticate", "User:ANONYMOUS", {"auth_bytes": "[hidden]"}),
            ("ListGroups", "User:ann", {"states_filter": [], "types_filter": []}),
            ("SaslHandshake", "User:ANONYMOUS", {"mechanism": "PLAIN"}),
        ]


async def test_recording_keeps_two_segments_and_reports_gaps_to_a_slow_reader(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(recordings, "SEGMENT_BYTES", 1000)
    async with InterceptedNode(tmp_path) as world:
        with world.recording() as keeping_up, world.recording() as too_slow:
            for count in range(1, 21):
                await world.send(ListGroupsRequest())
                assert len(keeping_up) == count
            assert len(list(tmp_path.rglob("*.jsonl"))) == 2 + 2
        with pytest.raises(Failure, match="Some requests are missing"):
            list(too_slow)
        assert len(too_slow.last(3)) == 3


async def test_recording_continues_after_interceptor_restarts(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        with world.recording() as recording:
            for _ in range(4):
                await world.send(ListGroupsRequest())
                world.interceptor.close()
                await world.intercept()
        assert len(recording) == 4


async def test_request_recording_is_removed_when_the_process_that_reads_it_has_died(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        with world.recording():
            (watcher,) = tmp_path.rglob("watcher.json")
            # The copy has no lock, like the file of a process that has ended.
            watcher.with_name("copy").write_text(watcher.read_text())
            watcher.with_name("copy").replace(watcher)
            await asyncio.sleep(2 * recordings.WATCHER_CHECK_S)
            assert (world.interceptor.stops_fast_paths, os.listdir(tmp_path / "recordings")) == (False, [])
