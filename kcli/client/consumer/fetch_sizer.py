"""Chooses the size limit of each Fetch response.

The first responses are small, and later ones as large as the link carries in two seconds. So the first records arrive
soon on a narrow link, and a reader that needs only a few does not pay for more. A slow broker is no narrow link, so the
size also doubles after a response that took under a second from its first byte. It only doubles, because a response
that has waited in the socket for a busy caller seems to take no time.

Up to three leaders need memory for two responses each. More leaders divide `shared_bytes`, unless the user has set
fetch.max.bytes. A broker returns its first batch even if that exceeds its share (KIP-74).
"""

from weakref import WeakKeyDictionary

from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.network import Network

FIRST_FETCH_BYTES = 1 << 19  # from all brokers together
FETCH_TIME_MS = 2_000
FEW_LEADERS = 3

# The size that each network is known to carry quickly. It outlives a fetcher, since a search uses many in turn.
_grown_bytes = WeakKeyDictionary[Network, int]()


class FetchSizer:
    def __init__(self, network: Network, config: FetchConfig) -> None:
        self._network = network
        self._config = config
        _grown_bytes.setdefault(network, 0)

    @property
    def divides_memory(self) -> bool:
        """Whether the leaders divide `shared_bytes`. Idle connections count too, because they keep their buffers."""
        return self._config.starts_small and self._network.brokers_in_use > FEW_LEADERS

    def max_bytes(self) -> int:
        """Return the size limit of the next response."""
        configs = self._config
        if not configs.starts_small:
            return configs.max_bytes
        first_bytes = FIRST_FETCH_BYTES // max(len(self._network.topology.nodes), 1)
        grown_bytes = _grown_bytes[self._network]
        if self.divides_memory:
            grown_bytes = min(grown_bytes, configs.shared_bytes // self._network.brokers_in_use)
        return min(max(first_bytes, grown_bytes, configs.min_bytes), configs.max_bytes)

    def on_response(self, response_bytes: int, sent_ms: float, first_byte_ms: float) -> None:
        """Raise the limit if the response that has just arrived shows that the link carries more."""
        now_ms = self._network.now_ms()
        carried_bytes = round(response_bytes * FETCH_TIME_MS / max(now_ms - sent_ms, 1))
        doubled_bytes = 2 * response_bytes if 2 * (now_ms - first_byte_ms) < FETCH_TIME_MS else 0
        _grown_bytes[self._network] = max(_grown_bytes[self._network], carried_bytes, doubled_bytes)
