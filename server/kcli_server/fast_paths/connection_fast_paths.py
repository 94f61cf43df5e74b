"""The fast paths of one connection, which recognize and serve requests that repeat an earlier request.

A connection first passes received data to `serve`. None means that nothing was done; then the request takes the normal
path, through `dispatch` and its handler, and `dispatch` passes it to `learn`. The second request of a kind is examined,
and the third is served here.
"""

from collections.abc import Callable

from kcli_protocol.messages.fetch import FetchRequest
from kcli_protocol.messages.produce import ProduceRequest
from kcli_server.broker.broker import Broker
from kcli_server.fast_paths.consumer_fetch import ConsumerFetch
from kcli_server.fast_paths.fetch_request_pattern import FetchRequestPattern
from kcli_server.fast_paths.follower_fetch import FollowerFetch
from kcli_server.fast_paths.produce_request_pattern import LONGEST_RUN, ProduceRequestPatterns
from kcli_server.fast_paths.repeated_produce import RepeatedProduce
from kcli_server.net.service import ServedFrames


class ConnectionFastPaths:
    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._disabled = broker.config.words("fast.paths.off")
        self._produce_patterns: ProduceRequestPatterns[RepeatedProduce] = ProduceRequestPatterns()
        self._fetch_pattern: FetchRequestPattern[FollowerFetch | ConsumerFetch] = FetchRequestPattern()
        self._longest_run = 0  # how many Produce requests are served together; 0 until a pattern is known

    def serve(self, received: memoryview, start: int, end: int) -> ServedFrames | None:
        """Serve the leading requests in received[start:end] if they repeat an earlier Produce or Fetch request.

        Returns None if the first request needs the normal path.
        """
        match = self._produce_patterns.run(received, start, end, self._longest_run) if self._longest_run else None
        if match is None:
            return self._serve_fetch(received, start, end) if self._fetch_pattern.handler is not None else None
        pattern, handler, run = match
        staged = handler.stage(received, run)
        if staged is None:
            self._longest_run = 1  # later requests may need the normal path too, and rescanning a long run is expensive
            return None
        self._longest_run = LONGEST_RUN
        return staged, run[len(staged.batches) - 1][2] + pattern.tail

    def _serve_fetch(self, received: memoryview, start: int, end: int) -> ServedFrames | None:
        match = self._fetch_pattern.next(received, start, end)
        handler = self._fetch_pattern.handler
        if match is None or handler is None:
            return None
        correlation_id, epoch, offset, stop = match
        self._broker.staged_writes.flush()  # it reads what was staged
        response = handler.serve(correlation_id, epoch, offset)
        return None if response is None else (response, stop)

    def learn(
        self,
        version: int,
        frame: memoryview,
        position: int,
        request: ProduceRequest | FetchRequest,
        is_authorized: Callable[[], bool],
        *,
        metered: bool,
    ) -> None:
        """Remember a Produce or Fetch request, so that repeats of it can be served without full decoding.

        The request's body begins at `frame[position]`.

        is_authorized  whether the client may do everything that it requests; called only if that matters
        metered        whether the client has quotas, which only fully decoded requests count toward; followers have
                       none
        """
        broker = self._broker
        if isinstance(request, ProduceRequest):
            pattern = (
                None
                if metered or "produce" in self._disabled
                else self._produce_patterns.learn(version, frame, request)
            )
            if pattern is not None and (pattern.handler is None or pattern.handler.closed):
                pattern.handler = RepeatedProduce.of(broker, version, request) if is_authorized() else None
                self._longest_run = self._longest_run or LONGEST_RUN
        elif self._fetch_pattern.learn(version, frame, position, request):
            handler = self._fetch_pattern.handler
            if (handler is None or handler.closed) and is_authorized():
                self._fetch_pattern.handler = self._fetch_handler(version, request, metered=metered)

    def _fetch_handler(
        self, version: int, request: FetchRequest, *, metered: bool
    ) -> FollowerFetch | ConsumerFetch | None:
        broker = self._broker
        disabled = self._disabled
        handler = None if "follower-fetch" in disabled else FollowerFetch.of(broker, version, request)
        if handler is not None:
            return handler
        return None if metered or "consumer-fetch" in disabled else ConsumerFetch.of(broker, version, request)
