"""A node that offers only the API versions of an earlier release."""

import pytest
from kafka.protocol.broker_version_data import BROKER_API_VERSIONS

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.frames import SIZE_BYTES, RequestHeader, request_frame
from kcli_protocol.messages.api_versions import ApiVersionsRequest
from kcli_server.apis import BROKER
from kcli_server.dispatch import ClientSession
from kcli_server.interception import releases
from kcli_server.interception.selector import CLIENT_APIS
from kcli_server.request_context import ClientConnection
from tests.sim.client import Broken
from tests.support.server_parts.intercepted_node import InterceptedNode

# Apache Kafka lists these APIs only if it has a plugin for client metrics.
OPTIONAL = {CLIENT_APIS["GetTelemetrySubscriptions"], CLIENT_APIS["PushTelemetry"]}


def test_api_versions_of_each_release_match_the_kafka_python_table() -> None:
    for release in releases.CHANGES:
        known = BROKER_API_VERSIONS[tuple(map(int, release.split(".")))]
        expected = {key: known[key][1] for key in CLIENT_APIS.values() if key in known}
        assert {key: v for key, v in releases.newest_versions(release).items() if key not in OPTIONAL} == expected


async def offered(world, software, version=3):
    response = await world.send(ApiVersionsRequest(software, "1"), version)
    features = {feature.name: feature.max_version_level for feature in response.finalized_features}
    return {key.api_key: key.max_version for key in response.api_keys}, features


async def test_emulated_release_offers_its_api_versions_and_disconnects_on_newer(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.intercept("2.8")
        assert await offered(world, "librdkafka") == (releases.newest_versions("2.8"), {})
        await world.send(world.produce_request(), 9)
        with pytest.raises(Broken):
            await world.send(world.produce_request(), 10)
        assert world.end_offset() == 1


async def test_release_before_4_0_does_not_advertise_transaction_version(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.intercept("3.9")
        assert (await offered(world, "librdkafka"))[1] == {"metadata.version": 21}


async def test_too_new_api_versions_request_is_rejected_as_in_the_emulated_release(tmp_path) -> None:
    """KIP-511: from 2.4 on, the response has the versions of ApiVersions itself."""
    body = api.encode_request(ApiKey.API_VERSIONS, 4, ApiVersionsRequest("java", "4"))
    frame = memoryview(request_frame(RequestHeader(ApiKey.API_VERSIONS, 4, 1, "shop"), body))[SIZE_BYTES:]
    async with InterceptedNode(tmp_path) as world:
        session = ClientSession(world.node.broker, ClientConnection("client", 1, "PLAINTEXT"), BROKER)
        for release, versions in ("2.3", []), ("2.8", [3]):
            await world.intercept(release)
            with world.recording() as requests:
                encoded = b"".join(world.interceptor.intercept(session)(frame))
            assert [request.errors for request in requests] == [["UNSUPPORTED_VERSION"]]
            world.interceptor.close()
            response = api.decode_response(ApiKey.API_VERSIONS, 0, encoded, 2 * SIZE_BYTES)
            assert response.error_code == ErrorCode.UNSUPPORTED_VERSION
            assert [key.max_version for key in response.api_keys] == versions


async def test_kcli_nodes_keep_all_api_versions_when_a_release_is_emulated(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.intercept("0.11")
        versions, _ = await offered(world, "kcli-kafka", 4)
        assert (versions[ApiKey.PRODUCE], versions[ApiKey.FETCH]) == (13, 18)
        await world.send(world.produce_request(), 13)
        assert world.end_offset() == 1
