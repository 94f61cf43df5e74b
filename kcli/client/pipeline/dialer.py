"""Opens connections to brokers, with a backoff after failures and within the limit of open files.

Opening a connection blocks (see handshake.py), so each attempt after the first connection has its own thread.
"""

import math
import random
import socket
import threading
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple

from kcli.client.connection import Address, Connection
from kcli.client.connection.broker_wait import is_unknown_host
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.client_configs import NetworkConfig
from kcli.client.pipeline.handshake import open_connection
from kcli.client.pipeline.topology import Topology
from kcli.client.transport import cluster_check, parallel
from kcli.client.transport.sockets import watching_tunnel, wrong_advertised_address
from kcli.errors import Failure, HungUp, TunnelFailed, Unreachable
from kcli.system.limits import can_open_files
from kcli.system.networking import TOO_MANY_SOCKETS, socket_limit
from kcli.system.support import NO_BROKER

SEED = -1  # the node id of a bootstrap server until its real id is known
COORDINATOR = -2  # and below: a second connection to a node, for a group (see Network.coordinator_connection)
RETURN_MS = 10_000.0  # how long to retry if brokers close the first connection: a broker takes this long to start
SPARE_FILES = 2  # connections leave these to imports, without which not even an error can be printed
OPTIONAL_RETRY_MS = 10_000.0  # the least time between two optional attempts for one broker

Place = tuple[int, Address]  # a node, and its address in the metadata


class TooManyConnections(Failure):
    """The process cannot open another socket."""

    def __init__(self) -> None:
        super().__init__(
            f"Cannot connect to all brokers: too many open files (the limit is {socket_limit()})",
            "Each leader needs a connection. Raise the limit (ulimit -n), or select fewer partitions.",
        )


class Attempt(NamedTuple):
    """A finished attempt to connect to a node."""

    node: int
    address: Address
    result: BrokerConnection | Failure


def broker_id(node: int) -> int:
    """Return the broker id for a connection key; separate connections to coordinators have negative keys."""
    return node if node > COORDINATOR else COORDINATOR - node


class Dialer:
    """Opens the connections of one Network. It writes to `wake_sender` whenever `finished_attempts` has a new one.

    begin_attempt  starts to connect, and passes the result to `finish_attempt`; a simulation does that without a thread
    """

    def __init__(
        self,
        connection: Connection,
        config: NetworkConfig,
        pin: ClusterPin,
        topology: Topology,
        *,
        now_ms: Callable[[], float],
        rng: random.Random,
        wake_sender: socket.socket,
    ) -> None:
        self._connection = connection
        self._route = connection.route
        self._configs = config
        self._pin = pin
        self._topology = topology
        self._now_ms = now_ms
        self._rng = rng
        self._wake_sender = wake_sender
        self._wake_lock = threading.Lock()  # under Wine, one of two simultaneous sends can fail
        self._checks_brokers = cluster_check.is_enabled(connection.configs)
        self.begin_attempt: Callable[[int, Address], None] = self._start_thread
        self.opening: dict[int, Address] = {}
        self.awaiting_files: set[int] = set()  # nodes for whose connections there was no file descriptor
        self.reached_nodes: set[int] = set()  # nodes that have been connected at any time
        self.retry_at: dict[Place, float] = {}
        self._failures: dict[Place, int] = {}
        self._optional_nodes: set[int] = set()  # whose last attempt no request has waited for
        self._optional_retry_at: dict[Place, float] = {}
        self._finished: deque[Attempt] = deque()

    def close(self) -> None:
        """Close the connections that nobody has taken. `wake_sender` must be closed first."""
        while self._finished:  # a thread may still add one
            result = self._finished.popleft().result
            if isinstance(result, BrokerConnection):
                result.close()

    # --- blocking

    def open_first(
        self, notice: Callable[[str], None], sleep: Callable[[float], object], limit_s: float = math.inf
    ) -> BrokerConnection:
        """Open a connection to any of the bootstrap servers. Raises Unreachable, Failure."""
        silence = f"No response from {self._connection.named} yet. Is this the address of a Kafka broker?"
        deadline_ms = self._now_ms() + min(RETURN_MS, limit_s * 1000)
        attempts = 0
        connect_ms = round(min(self._configs.connect_ms, limit_s * 1000))
        openers = [partial(self.open, address, connect_ms) for address in self._connection.bootstrap]
        on_silence = (lambda: None) if self._route.namespace else partial(notice, silence)  # kubectl may be logging in
        while isinstance(connection := parallel.first_success(openers, on_silence), list):
            closed_early = next((failure for failure in connection if isinstance(failure, HungUp)), None)
            if closed_early is None or self._now_ms() >= deadline_ms:
                raise self._unreachable(closed_early or min(connection, key=is_unknown_host))
            if not attempts:
                notice("\n".join((f"{closed_early.message}; trying again", *closed_early.lines[1:])))
            sleep(self._backoff_ms(attempts := attempts + 1) / 1000)
        return connection

    def _unreachable(self, failure: Unreachable) -> Unreachable:
        """Build the error to raise when no bootstrap server can be reached."""
        if len(self._connection.bootstrap) > 1 and not isinstance(failure, TunnelFailed):
            summary = Unreachable(f"No broker answers at {self._connection.named}", failure.advice or NO_BROKER)
            summary.__cause__ = failure
            return summary
        failure.advice = failure.advice or NO_BROKER
        return failure

    def open(self, address: Address, timeout_ms: int, node: int = SEED) -> BrokerConnection:
        """Open a connection to a broker, blocking. Raises Unreachable, Failure."""
        cluster_id = self._pin.cluster_id
        expected = None
        if self._checks_brokers and cluster_id and node != SEED:
            expected = cluster_check.ExpectedBroker(
                cluster_id, broker_id(node), address, self._route, self._topology.nodes
            )
        with watching_tunnel(self._route, address):
            return open_connection(
                address, self._connection.configs, timeout_ms / 1000, self._now_ms, expected, self._pin
            )

    # --- in the background

    def start(self, node: int, address: Address) -> bool:
        """Start connecting to a broker in a background thread, and return whether an attempt was started.

        No attempt is started while another is in progress, or during the reconnect backoff.
        """
        self._optional_nodes.discard(node)
        if node in self.opening or self._now_ms() < self.retry_at.get((node, address), 0):
            return False
        if can_open_files(len(self.opening) + 1 + SPARE_FILES):
            self.awaiting_files.discard(node)
            self.opening[node] = address
            self.begin_attempt(node, address)
            return True
        self.awaiting_files.add(node)
        if not self.opening:  # otherwise there may be room: those attempts may have their sockets already, or fail
            self.opening[node] = address
            self.finish_attempt(node, address, TooManyConnections())
        return False

    def start_optional(self, node: int, address: Address) -> bool:
        """Like `start`, for a broker that the client can do without: a failure is neither reported nor raised.

        The user may have no access to the brokers that the job does not need.
        """
        place = node, address
        now_ms = self._now_ms()
        is_due = now_ms >= max(self.retry_at.get(place, 0), self._optional_retry_at.get(place, 0))
        if node in self.opening or not is_due or not can_open_files(len(self.opening) + 1 + SPARE_FILES):
            return False
        self._optional_retry_at[place] = now_ms + OPTIONAL_RETRY_MS
        self._optional_nodes.add(node)
        self.opening[node] = address
        self.begin_attempt(node, address)
        return True

    def _start_thread(self, node: int, address: Address) -> None:
        threading.Thread(target=self._open_in_thread, args=(node, address), daemon=True).start()

    def _open_in_thread(self, node: int, address: Address) -> None:
        result: BrokerConnection | Failure
        timeout_ms = self._configs.patience_ms(self._failures.get((node, address), 0))
        try:
            result = self.open(address, timeout_ms, node)
        except Failure as failure:
            result = failure
        except OSError as error:
            message = f"Cannot connect to {self._route.peer(address)}: {error.strerror or error}"
            result = TooManyConnections() if error.errno in TOO_MANY_SOCKETS else Unreachable(message)
        self.finish_attempt(node, address, result)

    def finish_attempt(self, node: int, address: Address, result: BrokerConnection | Failure) -> None:
        """Hand over the result of an attempt. Any thread may call this."""
        self._finished.append(Attempt(node, address, result))
        try:
            with self._wake_lock:
                self._wake_sender.send(b"!")
        except BlockingIOError:  # the socket is full, so `poll` will wake up and accept this result too
            return
        except OSError:  # the network is closed
            if isinstance(result, BrokerConnection):
                result.close()

    def finished_attempts(self) -> Iterator[Attempt]:
        """Yield each finished attempt once, except optional ones that failed. A failure starts a backoff."""
        while self._finished:
            attempt = self._finished.popleft()
            self.opening.pop(attempt.node, None)
            place = attempt.node, attempt.address
            if isinstance(attempt.result, BrokerConnection):
                self._failures.pop(place, None)
                self.retry_at.pop(place, None)
            elif attempt.node in self._optional_nodes:
                continue
            elif isinstance(attempt.result, Unreachable):
                failures = self._failures[place] = self._failures.get(place, 0) + 1
                self.retry_at[place] = self._now_ms() + self._backoff_ms(failures)
            yield attempt

    def on_lost(self, node: int, address: Address) -> None:
        self.retry_at[node, address] = self._now_ms() + self._configs.reconnect_ms

    def _backoff_ms(self, failures: int) -> float:
        """Return the reconnect backoff, with jitter, after `failures` consecutive connection failures."""
        wait_ms = min(self._configs.reconnect_max_ms, self._configs.reconnect_ms << min(failures - 1, 30))
        return wait_ms * self._rng.uniform(0.8, 1.2)

    def explain(self, place: Place, failure: Unreachable, metadata_source: Address | None) -> Iterator[str]:
        """Yield the messages about an unreachable broker, unless the attempt before has failed too.

        A broker that was never reached may advertise a wrong address.
        """
        if self._failures[place] > 1:
            return
        node = broker_id(place[0])
        has_advice = isinstance(failure, cluster_check.WrongBroker)
        if metadata_source and node != SEED and node not in self.reached_nodes and not has_advice:
            failure = wrong_advertised_address(failure, node, self._topology.nodes, metadata_source, self._route)
            has_advice = True
        yield f"{failure.message}; trying again"
        if has_advice:
            yield f"{failure.advice}"
