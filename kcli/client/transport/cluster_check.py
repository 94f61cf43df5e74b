"""Verifies that the broker at an address is the broker that the metadata lists there (metadata.cluster.check.enable).

Addresses are reused: a client with old metadata may reach another broker, or even another cluster. Brokers before Kafka
4.4 do not support the check. It is a part of ApiVersions: if the previous broker supported it, a connection begins with
the check, and needs no other ApiVersions request.
Source: KIP-1242.
"""

import socket
from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from kcli import __version__
from kcli.client.connection import Address
from kcli.client.transport import sockets
from kcli.client.transport.deadlines import Deadline
from kcli.errors import BrokerError, ConfigurationError, Unreachable
from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.primitives import Malformed

if TYPE_CHECKING:
    from kcli_protocol.messages.api_versions import ApiVersionsResponse

CONFIG = "metadata.cluster.check.enable"
CHECKED_SINCE = 5  # the version of ApiVersions


class ExpectedBroker(NamedTuple):
    """The cluster id and node id that the broker at `address` should have, according to the metadata."""

    cluster_id: str
    node: int
    address: Address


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
) -> "ApiVersionsResponse | None":
    """Verify the cluster and node id on a new connection. Returns None if the broker is too old for that.

    Raises WrongBroker, Unreachable, BrokerError, NotAuthenticated.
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
    except OSError as error:
        raise sockets.early_end(expected.address, error, "ApiVersions") from error
    if response.error_code == ErrorCode.REBOOTSTRAP_REQUIRED:
        raise WrongBroker(
            f"The broker at {broker} is not broker {expected.node} of the cluster {expected.cluster_id}",
            f"If this persists, check advertised.listeners of broker {expected.node}, and any proxy or port forward.",
        )
    if response.error_code:
        raise BrokerError(response.error_code)
    return response
