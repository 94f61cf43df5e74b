"""Reading whole lines from standard input, while the producer continues to send."""

from collections.abc import Callable, Iterator, Sequence
from errno import EIO

from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.client.producer.producer import Producer
from kcli.commands.console_producer.line_editor import STDIN, STDOUT, Editor
from kcli.errors import Failure
from kcli.records.plan.line_splitter import LineSplitter
from kcli.system import standard_streams
from kcli.system.standard_streams import TERMINAL_LINE_BYTES

CHUNK_BYTES = 1 << 20
PACED_CHUNK_BYTES = 1 << 14  # a stop drops the lines that were read from a pipe, but are not due yet
FULL_PIPE_BYTES = 1 << 16  # a read of this size shows that the writer is ahead
MAX_GATHER_MS = 2.0  # the wait for all further reads of a chunk; a writer needs a moment to refill its pipe


class GatheredReads:
    """Joins the reads of a pipe whose writer is ahead. One read has too few records to group them by partition."""

    def __init__(self, file: int, read_chunk: Callable[[], bytes], now_ms: Callable[[], float]) -> None:
        self._file = file
        self._read_chunk = read_chunk
        self._now_ms = now_ms
        self._total_bytes = 0
        self._error: OSError | None = None

    def read(self) -> bytes:
        """Return the next chunk, or no bytes at the end. Raises the input's OSError, after the data before it."""
        if self._error:
            raise self._error
        pieces = [self._read_chunk()]
        size = len(pieces[0])
        # An invalid line drops the rest of its chunk, and usually comes early. So the chunks grow slowly.
        enough_bytes = min(self._total_bytes // 2, CHUNK_BYTES)
        deadline_ms = self._now_ms() + MAX_GATHER_MS
        try:
            while pieces[-1] and FULL_PIPE_BYTES <= size < enough_bytes and self._has_more(deadline_ms):
                pieces.append(self._read_chunk())
                size += len(pieces[-1])
        except OSError as error:
            self._error = error
        self._total_bytes += size
        return b"".join(pieces)

    def _has_more(self, deadline_ms: float) -> bool:
        return standard_streams.is_readable(self._file, max(deadline_ms - self._now_ms(), 0))


def lines(
    network: Network,
    producer: Producer,
    splitter: LineSplitter,
    stopped: Callable[[], bool],
    notice: Callable[[str], None],
    editor: Editor | None,
    *,
    is_paced: bool = False,
    gathers: bool = False,
) -> Iterator[Sequence[bytes]]:
    """Yield lines up to the end of the input, or until `stopped`. Raises Failure.

    is_paced  whether the caller holds lines back, and polls the producer meanwhile
    gathers   whether a pipe with a fast writer is read in chunks as large as those of a file
    """
    is_typed = editor is None and standard_streams.is_terminal(STDIN)  # noqa: TID251
    shows_prompt = is_typed and standard_streams.is_terminal(STDOUT)  # noqa: TID251
    file, request_chunk, read_chunk = standard_streams.selectable_input(
        editor.file if editor else STDIN, PACED_CHUNK_BYTES if is_paced else CHUNK_BYTES, reads_ahead=not is_paced
    )
    read_chunk = GatheredReads(file, read_chunk, network.now_ms).read if gathers else read_chunk
    can_poll = network.watch(file)
    if editor:
        editor.open()
    while not stopped():
        if shows_prompt and not splitter.has_incomplete_line:
            standard_streams.write(STDOUT, b">")
        request_chunk()
        while file not in producer.poll(FOREVER_MS if can_poll else 0) and can_poll and not stopped():
            pass
        if stopped():
            break
        data = _read(read_chunk)
        if is_paced:
            network.unwatch(file)  # further input would end each of the caller's waits at once
        if not data:
            yield splitter.end()
            break
        complete = splitter.feed(data)
        if is_typed and any(len(line) >= TERMINAL_LINE_BYTES for line in complete):
            limit = f"A line has {TERMINAL_LINE_BYTES} bytes: the terminal truncates longer lines."
            notice(f"{limit} Send them from a file or a pipe.")
        yield complete
        if is_paced and can_poll:
            network.watch(file)
        if splitter.notice:
            notice(splitter.notice)
            splitter.notice = None
    network.unwatch(file)


def all_lines(splitter: LineSplitter, notice: Callable[[str], None]) -> Iterator[bytes]:
    """Yield the lines of standard input, for callers that need not poll a producer meanwhile. Raises Failure."""
    while data := _read(lambda: standard_streams.read(STDIN, CHUNK_BYTES)):
        yield from splitter.feed(data)
        if splitter.notice:
            notice(splitter.notice)
            splitter.notice = None
    yield from splitter.end()


def _read(read_chunk: Callable[[], bytes]) -> bytes:
    try:
        return read_chunk()
    except OSError as error:
        if error.errno == EIO and not standard_streams.is_regular_file(STDIN):  # the terminal is closed
            return b""
        raise Failure(
            f"Cannot read standard input: {error.strerror}", "Redirect it from a readable file, or from a pipe."
        ) from error
