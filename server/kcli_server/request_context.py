"""What a handler knows about a request besides its message."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from kcli_protocol.ids import TopicIdPartition
from kcli_server.model import software_names
from kcli_server.quotas.quota_meters import ClientQuotaMeter

ANONYMOUS = "User:ANONYMOUS"


@dataclass(slots=True)
class ClientConnection:
    """A client's connection, and what the client has reported about itself (KIP-511).

    authenticated_by_token  the client authenticated with a delegation token, which gives fewer permissions
    on_disconnect           called when the connection has ended
    mute                    stops reading from the connection for some seconds
    connected               whether this is an open connection to this node
    forwarded               the request has come through a broker, which has checked its own part of it
    withheld_partitions     partitions from which a fault rule keeps the current ShareFetch from acquiring records
    """

    host: str
    port: int
    listener: str
    principal: str = ANONYMOUS
    authenticated_by_token: bool = False
    software_name: str = software_names.UNKNOWN
    software_version: str = "unknown"
    on_disconnect: list[Callable[[], None]] = field(default_factory=list, repr=False, compare=False)
    mute: Callable[[float], None] = field(default=lambda seconds: None, repr=False, compare=False)
    connected: bool = field(default=False, repr=False, compare=False)
    forwarded: bool = field(default=False, repr=False, compare=False)
    withheld_partitions: frozenset[TopicIdPartition] = field(default=frozenset(), repr=False, compare=False)

    def disconnected(self) -> None:
        self.connected = False


@dataclass(slots=True)
class RequestContext:
    """The connection, API version and quotas of a request; similar requests may share one context.

    A handler's changes to `client` also apply to later requests.

    controller  whether the request arrived at a listener of the controller
    advertised  API key -> (lowest, highest version) that this listener serves
    meter       the client's quotas; None: it has none
    """

    api_version: int
    client_id: str | None
    client: ClientConnection
    controller: bool
    advertised: Mapping[int, tuple[int, int]]
    meter: ClientQuotaMeter | None = None

    @property
    def listener(self) -> str:
        return self.client.listener

    @property
    def client_host(self) -> str:
        return self.client.host

    @property
    def principal(self) -> str:
        return self.client.principal
