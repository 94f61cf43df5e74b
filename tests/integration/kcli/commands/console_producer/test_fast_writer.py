"""kcli produce behind a writer that keeps the pipe full, so that several reads become one chunk."""

import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from kcli.commands.console_producer.standard_input import CHUNK_BYTES
from tests.support.running.consoles import SECONDS

VALUES = [b"%0500d" % number for number in range(8000)]
LINES = [b"k:%b\n" % value for value in VALUES]


def test_after_a_signal_each_line_is_stored_or_still_in_the_pipe(kcli):
    text = b"".join(LINES)
    read_end, write_end = os.pipe()
    with (
        open(read_end, "rb") as pipe,
        open(write_end, "wb") as writer,
        ThreadPoolExecutor(1) as thread,
        kcli.running("produce t -K: --json", stdin=pipe) as process,
    ):

        def write_rest():
            with writer, suppress(BrokenPipeError):
                writer.write(text[2 * CHUNK_BYTES :])

        writer.write(text[: 2 * CHUNK_BYTES])
        process.send_signal(signal.SIGTERM)
        thread.submit(write_rest)
        code = process.wait(SECONDS)
        unread = pipe.read()
        out, err = process.communicate(timeout=SECONDS)
    read_count = text[: len(text) - len(unread)].count(b"\n")
    assert (json.loads(out), code) == ({"topic": "t", "sent": read_count, "failed": 0, "nextLine": read_count + 1}, 143)
    assert err.endswith(b"tail -n +%d\n" % (read_count + 1))
    assert kcli.cluster.values() == VALUES[:read_count]


def test_an_import_continues_at_an_invalid_line_in_the_middle_of_a_large_chunk(kcli):
    with kcli.running("produce t -K: --json") as process:
        out, err = process.communicate(b"".join([*LINES[:5000], b"oops\n", *LINES[5001:]]), SECONDS)
    assert (json.loads(out), process.returncode) == ({"topic": "t", "sent": 5000, "failed": 1, "nextLine": 5001}, 1)
    assert err.endswith(b"tail -n +5001\n")
    assert kcli("produce t -K:", b"".join(LINES[5000:]))[2] == 0
    assert kcli.cluster.values() == VALUES
