"""Reaches the pods of one namespace, with a `kubectl port-forward` for each address, which starts on demand.

kubectl exits if its pod is gone, and if any of its connections fails. The next connection then starts another.
"""

import math
import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from kcli.client.connection import kubectl
from kcli.client.connection.routes import Address, Namespace, format_address
from kcli.errors import TunnelFailed, causes
from kcli.system.process_start import after_fork

RESTART_INTERVAL_S = 2.0  # after a failed start, since each start runs the login plugin
HUNG_S = 5.0  # a shorter silence may be that of a busy broker, whose other connections would be lost
_IP = r"[0-9.]+|.*:.*"


def _clock() -> float:
    return time.monotonic() - kubectl.waited_s()


class Forward:
    """The kubectl for one address, and its successors."""

    def __init__(self, namespace: Namespace, address: Address, pods: _Pods) -> None:
        self._namespace = namespace
        self._address = address
        self._pods = pods
        self._lock = threading.Lock()
        self._kubectl: kubectl.Kubectl | None = None
        self._failure: TunnelFailed | None = None
        self._started_s = 0.0
        self._silent_since_s = math.inf

    def port(self) -> int:
        """Return the port of 127.0.0.1 that leads to the address. Raises TunnelFailed, ConfigurationError."""
        with self._lock:
            if self._kubectl and (port := self._kubectl.port):
                return port
            if self._failure and _clock() < self._started_s + RESTART_INTERVAL_S:
                raise TunnelFailed(self._failure.original_message, self._failure.advice)
            try:
                self._kubectl = self._start()
            except TunnelFailed as failure:
                self._failure = failure
                raise
            finally:
                self._started_s = _clock()
                self._silent_since_s = math.inf
            self._failure = None
            if port := self._kubectl.port:
                return port
            raise TunnelFailed(f"kubectl has lost its connection to {format_address(self._address)}", "Try again.")

    def _start(self) -> kubectl.Kubectl:
        host, port = self._address
        targets = [self._pods.take(host)] if re.fullmatch(_IP, host) else self._namespace.objects_named(host)
        if not targets:
            raise TunnelFailed(
                f"{host} is not the name of a pod or a service in {self._namespace}",
                "Check the namespace, and use an internal listener. "
                "Or name the pod: --connect-to HOST:PORT=POD.SERVICE:PORT",
            )
        *others, last = targets
        goal = f"reach {format_address(self._address)}"
        forward = "port-forward", "--address=127.0.0.1", "--pod-running-timeout=2s"
        for target in others:
            with suppress(kubectl.NotFound):
                return kubectl.request(self._namespace, goal, *forward, target, f":{port}")
        return kubectl.request(self._namespace, goal, *forward, last, f":{port}")

    @contextmanager
    def replacing_if_silent(self) -> Iterator[None]:
        """Enclose the first exchange on a new connection. If such exchanges only time out, kubectl is replaced."""
        start_s = _clock()
        try:
            yield
        except Exception as error:
            is_silent = any(isinstance(cause, TimeoutError) for cause in causes(error))
            if is_silent and self._kubectl and start_s >= self._started_s:
                self._silent_since_s = min(self._silent_since_s, start_s)
                if _clock() - self._silent_since_s >= HUNG_S:
                    self._kubectl.kill()
            raise
        self._silent_since_s = math.inf


class _Pods:
    """The running pods of a namespace by IP. One list serves all brokers, but each only once: IPs are reused."""

    def __init__(self, namespace: Namespace) -> None:
        self._namespace = namespace
        self._lock = threading.Lock()
        self._by_ip: dict[str, str] = {}

    def take(self, ip: str) -> str:
        with self._lock:
            if ip not in self._by_ip:
                columns = "--output=custom-columns=:metadata.name,:status.podIPs[*].ip"
                arguments = "get", "pods", "--field-selector=status.phase=Running", "--no-headers", columns
                rows = kubectl.request(self._namespace, "list the pods", *arguments).output.decode().splitlines()
                self._by_ip = {ip: pod for pod, ips in map(str.split, rows) for ip in ips.split(",")}
            if ip not in self._by_ip:
                raise TunnelFailed(
                    f"No running pod in {self._namespace} has the IP {ip}",
                    "Use the port of an internal listener, and check that the broker's pod is running.",
                )
            return f"pod/{self._by_ip.pop(ip)}"


_forwards: dict[tuple[Namespace, Address], Forward] = {}
_pods: dict[Namespace, _Pods] = {}
after_fork(_forwards.clear)  # the new process lacks the threads that watch its parent's kubectl
after_fork(_pods.clear)


def forward_to(namespace: Namespace, address: Address) -> Forward:
    pods = _pods.setdefault(namespace, _Pods(namespace))
    return _forwards.setdefault((namespace, address), Forward(namespace, address, pods))
