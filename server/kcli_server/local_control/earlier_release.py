"""Restricts a connection to the API versions of an earlier release of Apache Kafka (`interception/releases`)."""

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from kcli_server import apis
from kcli_server.authentication import SaslAuthenticator
from kcli_server.broker.broker import Broker
from kcli_server.dispatch import ClientSession
from kcli_server.interception import releases
from kcli_server.local_control.client_requests import read_client_request
from kcli_server.local_control.exchange import Exchange
from kcli_server.net.service import Bytes, Disconnect, ServiceResult

# From this version of ApiVersions on, a broker reports its supported ApiVersions range to a newer client (KIP-511).
FIRST_VERSION_WITH_FALLBACK = 3


class EarlierRelease:
    """Wraps a connection's service to offer only an earlier release's API versions.

    Nodes and `kcli cluster` are exempt.
    """

    def __init__(self, broker: Broker, service: ClientSession | SaslAuthenticator, release: str) -> None:
        self._broker = broker
        self._service = service
        self._release = release
        self._newest = releases.newest_versions(release)

    def __call__(self, frame: memoryview) -> ServiceResult:
        """Handle one request frame. Raises Disconnect for a version that the release lacks, as its brokers do."""
        request = read_client_request(self._service, frame)
        if request is None or request.is_exempt:
            return self._service(frame)
        header = request.header
        if header.version > self._newest.get(header.api_key, -1):
            if header.api_key != ApiKey.API_VERSIONS:
                raise Disconnect(f"Kafka {self._release} has no version {header.version} of api key {header.api_key}")
            return self._unsupported_version(header.correlation_id)
        result = self._service(frame)
        route = apis.route(apis.BROKER, header.api_key, header.version)
        if header.api_key != ApiKey.API_VERSIONS or route is None or not isinstance(result, list):
            return result
        exchange = Exchange(
            self._broker, self._service.client, route=route, header=header, frame=bytes(frame), body_at=request.body_at
        )
        response = exchange.decode_response(result, with_records=False)
        return route.encode(header.correlation_id, releases.as_release(response, self._release))

    def _unsupported_version(self, correlation_id: int) -> Bytes:
        newest = self._newest[ApiKey.API_VERSIONS]
        oldest_route = apis.route(apis.BROKER, ApiKey.API_VERSIONS, 0)
        assert oldest_route is not None
        keys = [ApiVersion(ApiKey.API_VERSIONS, 0, newest)] if newest >= FIRST_VERSION_WITH_FALLBACK else []
        return oldest_route.encode(correlation_id, ApiVersionsResponse(ErrorCode.UNSUPPORTED_VERSION, keys))
