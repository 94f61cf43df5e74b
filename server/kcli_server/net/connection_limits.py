"""Limits of connections: constants, and those that configs change."""

from collections.abc import Mapping
from dataclasses import field

from kcli_protocol.values import value_class

KIB = 1024
READ_MIN_BYTES = 16 * KIB  # receive buffer of a quiet connection
READ_MAX_BYTES = 256 * KIB  # receive buffer of a busy connection; it grows further while larger frames arrive
# The busy receive buffer if no config limits the memory. Requests that are read together share their log writes.
READ_TOGETHER_BYTES = 1024 * KIB
RESPONSE_BUFFER_BYTES = 1024 * KIB  # responses collected before they are sent and further frames are served
PORTION_BYTES = 64 * KIB  # stored records read at a time, so that a slow reader costs no more memory
# The portion after sendfile(2) has filled the socket; smaller pieces do not use sendfile.
SMALL_PORTION_BYTES = 16 * KIB
SENT_AT_ONCE_BYTES = 1024 * KIB  # per sendfile(2) call, or per write of responses that are in memory
WRITES_PER_TURN = 24  # per connection and loop turn; then other connections are served
PIPELINED_RESPONSES = 64  # responses that may wait for replication on one connection
TURN_SECONDS = 0.01  # for the frames of one connection; then the others are served
SWEEPS_PER_IDLE_TIME = 8  # how precisely connections.max.idle.ms is kept
COMPLAINTS_PER_SECOND = 5  # log lines about misbehaving clients; the rest is only counted
WAITING_CONNECTIONS = 1000  # may wait at max.connections; more are rejected
HANDSHAKES = 500  # TLS handshakes in progress on one port
HANDSHAKE_SECONDS = 10  # for one TLS handshake
INT_MAX = 2**31 - 1


@value_class
class ConnectionLimits:
    """The configurable connection limits, under Kafka's names.

    The `..._of_listener` fields are keyed by listener name.
    """

    socket_request_max_bytes: int = 104_857_600
    max_connections: int = INT_MAX
    connections_with_files: int = INT_MAX  # so that enough file descriptors remain for logs
    max_connections_per_ip: int = INT_MAX
    connections_max_idle_ms: int = 600_000
    queued_max_request_bytes: int = -1
    max_connections_per_ip_overrides: Mapping[str, int] = field(default_factory=dict)
    max_connections_of_listener: Mapping[str, int] = field(default_factory=dict)
    max_connection_creation_rate: int = INT_MAX
    max_connection_creation_rate_of_listener: Mapping[str, int] = field(default_factory=dict)

    @property
    def limits_memory(self) -> bool:
        """Whether a connection may have to wait for the memory of a large frame."""
        return self.queued_max_request_bytes > 0

    @property
    def busy_buffer_bytes(self) -> int:
        """The size up to which the receive buffer grows for a client that sends faster than it is served."""
        is_limited = self.queued_max_request_bytes >= 0 or self.socket_request_max_bytes < READ_TOGETHER_BYTES
        return READ_MAX_BYTES if is_limited else READ_TOGETHER_BYTES
