"""Verifies that the broker at an address is the broker that the metadata lists there (metadata.cluster.check.enable).

Addresses are reused: a client with old metadata may reach another broker, or even another cluster. The check is a part
of ApiVersions: if the previous broker supported it, a connection begins with the check, and needs no other ApiVersions
request. Brokers before Kafka 4.4 do not support it; with them, `check_rule` verifies the addresses of --connect-to.
Source: KIP-1242.
"""

import socket
from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from kcli import __version__
from kcli.client.connection import Address
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.connection.routes import Route
from kcli.client.transport import sockets
from kcli.client.transport.deadlines import Deadline
from kcli.errors import BrokerError, ConfigurationError, Unreachable, WrongRule
from kcli.printing import print_message
from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.primitives import Malformed

if TYPE_CHECKING:
    from kcli_protocol.messages.api_versions import ApiVersionsResponse

CONFIG = "metadata.cluster.check.enable"
CHECKED_SINCE = 5  # the version of ApiVersions
BROKER_RESOURCE = 4


class ExpectedBroker(NamedTuple):
    """The cluster id and node id that the broker at `address` should have, according to the metadata."""

    cluster_id: str
    node: int
    address: Address
    route: Route
    addresses: Mapping[int, Address]  # of all known brokers


class WrongBroker(Unreachable):
    """A different broker responds at an address from the metadata: the client has to rebootstrap."""


def is_enabled(configs: Mapping[str, str]) -> bool:
    """Return whether new connections verify the broker's cluster id and node id.

    The check is off with metadata.recovery.strategy=none.

    Raises ConfigurationError for an invalid value.
    """
    text = configs.get(CONFIG, "true")
    if text.lower() not in ("true", "false"):
        raise ConfigurationError(
            f"Invalid value {text} for configuration {CONFIG}: Expected value to be either true or false"
        )
    return text.lower() == "true" and configs.get("metadata.recovery.strategy", "").lower() != "none"


def is_supported(versions: Mapping[int, tuple[int, int]]) -> bool:
    return versions.get(ApiKey.API_VERSIONS, (0, 0))[1] >= CHECKED_SINCE


def check_broker(
    connected: socket.socket, expected: ExpectedBroker, client_id: str, deadline: Deadline
) -> ApiVersionsResponse | None:
    """Verify the cluster and node id on a new connection. Returns None if the broker is too old for that.

    Raises WrongBroker, WrongRule, Unreachable, BrokerError; OSError if the connection ends.
    """
    from kcli_protocol.messages.api_versions import ApiVersionsRequest  # most commands need only a bootstrap server

    request = ApiVersionsRequest("kcli", __version__, expected.cluster_id, expected.node)
    broker = "{}:{}".format(*expected.address)
    try:
        body = api.encode_request(ApiKey.API_VERSIONS, CHECKED_SINCE, request)
        data = sockets.exchange(connected, deadline, ApiKey.API_VERSIONS, CHECKED_SINCE, client_id, body)
        if int.from_bytes(data[:2]) == ErrorCode.UNSUPPORTED_VERSION:  # this response has version 0
            return None
        response: ApiVersionsResponse = api.decode_response(ApiKey.API_VERSIONS, CHECKED_SINCE, data)
    except (TimeoutError, Malformed) as error:
        raise Unreachable(f"The broker at {broker} did not answer ApiVersions") from error
    if response.error_code == ErrorCode.REBOOTSTRAP_REQUIRED:
        if expected.route.rule(expected.address):
            raise _wrong_rule(expected, f"is not broker {expected.node} of the cluster {expected.cluster_id}")
        raise WrongBroker(
            f"The broker at {broker} is not broker {expected.node} of the cluster {expected.cluster_id}",
            f"If this persists, check advertised.listeners of broker {expected.node}, and any proxy or port forward.",
        )
    if response.error_code:
        raise BrokerError(response.error_code)
    return response


def check_rule(
    connected: socket.socket,
    expected: ExpectedBroker,
    versions: Mapping[int, tuple[int, int]],
    configs: Mapping[str, str],
    pin: ClusterPin,
    deadline: Deadline,
) -> None:
    """Verify a replaced address at a broker that is too old for `check_broker`: a broker describes only itself.

    Raises WrongRule, Unreachable; OSError if the connection ends.
    """
    route = expected.route
    if not (rule := route.rule(expected.address)):
        return
    from kcli_protocol.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource

    key = ApiKey.DESCRIBE_CONFIGS
    oldest, newest = api.served_versions(key)
    version = min(newest, versions.get(key, (0, -1))[1])
    request = DescribeConfigsRequest([DescribeConfigsResource(BROKER_RESOURCE, str(expected.node), ["broker.id"])])
    results = []
    try:
        if version >= oldest:
            results = sockets.request(connected, deadline, key, version, sockets.client_id(configs), request).results
    except (TimeoutError, Malformed) as error:
        raise Unreachable(f"The broker at {route.describe(expected.address)} did not answer DescribeConfigs") from error
    if any("Unexpected broker id" in (result.error_message or "") for result in results):
        raise _wrong_rule(expected, f"is not broker {expected.node}")
    if any(not result.error_code for result in results):
        return
    # With TLS, one address can serve all brokers: an ingress chooses the broker by the server name.
    if not sockets.uses_tls(configs):
        for node, address in expected.addresses.items():
            if address != expected.address and route.destination(address) == route.destination(expected.address):
                raise _wrong_rule(expected, f"cannot be both broker {expected.node} and broker {node}")
    if not pin.has_reported_unverified_rule:
        pin.has_reported_unverified_rule = True
        is_denied = any(result.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED for result in results)
        reason = "you lack DescribeConfigs on the cluster" if is_denied else "the broker does not report its configs"
        print_message(f"The rules of --connect-to are not verified, because {reason}.")
        print_message(f"Check each of them yourself. For example, {rule} must lead to broker {expected.node}.")


def _wrong_rule(expected: ExpectedBroker, problem: str) -> WrongRule:
    return WrongRule(
        f"The broker that {expected.route.rule(expected.address)} leads to {problem}",
        "Forward a separate port to each broker, and give each advertised address the port of its own broker.",
    )
