"""Keeps a Topology up to date: decides when to request metadata, and which responses to use."""

import math
from collections.abc import Callable, Iterable
from functools import partial
from typing import NamedTuple

from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.pipeline.broker_chooser import BrokerChooser
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.client_configs import NetworkConfig
from kcli.client.pipeline.topology import Topology
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic, MetadataResponse


class _SentRequest(NamedTuple):
    connection: BrokerConnection
    request: MetadataRequest
    number: int
    is_first_to_create: bool


class MetadataUpdater:
    """Requests the metadata of one Network.

    check      gets new metadata before it is used, and may raise
    on_update  is called after each update of the topology
    on_moved   gets a connection whose broker sends the client back to the bootstrap servers (KIP-1102)
    """

    def __init__(
        self,
        topology: Topology,
        chooser: BrokerChooser,
        config: NetworkConfig,
        pin: ClusterPin,
        *,
        now_ms: Callable[[], float],
        check: Callable[[MetadataResponse], None],
        on_update: Callable[[], None],
        on_moved: Callable[[BrokerConnection], None],
    ) -> None:
        self._topology = topology
        self._chooser = chooser
        self._configs = config
        self._pin = pin
        self._now_ms = now_ms
        self._check = check
        self._on_update = on_update
        self._on_moved = on_moved
        self._topics: set[str] | None = set()  # None: all topics
        self._creates_topics = False
        self._is_first_creating_request = False  # whether the next request is the first that may create these topics
        self._is_stale = False
        self._awaited: BrokerConnection | None = None  # where the newest request awaits its response
        self._request_count = 0
        self._newest_number = 0  # of the last request that got a response
        self._next_request_ms = 0.0
        self.updated_ms = -math.inf

    def keep(self, topics: Iterable[str] | None, *, create: bool) -> None:
        self._topics = None if topics is None else set(topics)
        self._creates_topics = self._is_first_creating_request = create
        self._next_request_ms = 0.0
        self.refresh()

    def refresh(self) -> None:
        self._is_stale = True

    def due_ms(self) -> float:
        """Return when the next request is due. A request to a silent broker does not delay it."""
        if self._awaited:
            return self._awaited.silent_since_ms + self._chooser.silence_ms
        refresh_ms = -math.inf if self._is_stale else self.updated_ms + self._configs.metadata_age_ms
        return max(refresh_ms, self._next_request_ms)

    def request(self, connection: BrokerConnection) -> None:
        now_ms = self._now_ms()
        self._is_stale = False
        self._awaited = connection
        self._request_count += 1
        self._next_request_ms = now_ms + self._configs.retry_backoff_ms
        topics = None if self._topics is None else [MetadataRequestTopic(name=name) for name in self._topics]
        request = MetadataRequest(topics, allow_auto_topic_creation=self._creates_topics)
        sent = _SentRequest(connection, request, self._request_count, self._is_first_creating_request)
        self._is_first_creating_request = False
        deadline_ms = now_ms + self._configs.request_timeout_ms
        connection.request(ApiKey.METADATA, request, deadline_ms, partial(self._on_response, sent))

    def _on_response(self, sent: _SentRequest, response: MetadataResponse | None) -> None:
        if sent.number < self._newest_number:  # a later request has overtaken this one
            return
        self._awaited = None
        if response is None:
            self.refresh()
            return
        self._newest_number = sent.number
        self._pin.check(sent.connection.named, response.cluster_id)
        if response.error_code == ErrorCode.REBOOTSTRAP_REQUIRED:
            self._on_moved(sent.connection)
        elif sent.is_first_to_create and _has_unknown_topic(response):
            self._next_request_ms = 0.0  # a new topic is never in the first response, and often in the second
            self.refresh()
        elif not response.brokers:  # a broker that has just started has no metadata yet
            self.updated_ms = self._now_ms()
            self.refresh()
        else:
            self._update(sent.request, response)

    def _update(self, request: MetadataRequest, response: MetadataResponse) -> None:
        self.updated_ms = self._now_ms()
        self._check(response)
        self._topology.update(response, whole=request.topics is None)
        self._on_update()


def _has_unknown_topic(response: MetadataResponse) -> bool:
    return any(topic.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION for topic in response.topics)
