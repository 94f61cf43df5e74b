"""python -m kcli, and the `kcli` script: run one command line, end with its exit code."""

import codecs
import gc
import io
import os
import sys
from contextlib import suppress
from typing import Any, NoReturn

from kcli.system.startup import prepare_process


def main() -> NoReturn:
    """Run sys.argv. Ctrl-C exits with 130. A bug is reported in one line unless --debug is given.

    Called by a link named after one of Kafka's scripts, such as kafka-topics.sh, kcli runs that command.
    """
    _open_standard_streams()
    sys.stderr = _lenient_standard_error()
    prepare_process()
    called = os.path.basename(sys.argv[0])
    is_script = called.startswith(("kafka-", "connect-")) or called.endswith(".sh")
    if is_script and not called.startswith("kafka-"):
        called = f"{called.removesuffix('.sh')}.sh"  # connect-internal-topics is also the name of kcli's own command
    args = [called, *sys.argv[1:]] if is_script else sys.argv[1:]
    if args == ["--version"]:  # handled without importing the parser
        from kcli import version_line

        try:
            os.write(1, f"{version_line()}\n".encode())
        except OSError as error:
            sys.exit(f"Cannot write: {error.strerror}")
        sys.exit(0)
    # Imports create thousands of long-lived objects, and the responses of a large cluster hundreds of thousands:
    # scanning them at Python's usual thresholds takes a third of the time.
    gc.set_threshold(300_000, 20, 20)
    codecs.register_error("original bytes", _keep_original_bytes)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="original bytes")
    try:
        from kcli.cli import run

        code = run(args)
    except KeyboardInterrupt:
        code = 130
    except Exception as error:
        _report_bug(error, with_traceback="--debug" in args)
        code = 1
    with suppress(OSError):  # `run` has already reported lost output
        sys.stdout.flush()
    # Skip the interpreter's shutdown, which takes 10 ms: the command has closed its files and connections.
    os._exit(code)


def _open_standard_streams() -> None:
    """Open /dev/null for standard streams that the caller has closed.

    Otherwise the next file or connection would get their descriptors, and receive the printed output.
    """
    if None not in (sys.stdin, sys.stdout, sys.stderr):
        return
    while (opened := os.open(os.devnull, os.O_RDWR)) <= 2:
        os.set_inheritable(opened, True)
    os.close(opened)
    sys.stdin = sys.stdin or os.fdopen(0, encoding="utf-8")
    sys.stdout = sys.stdout or os.fdopen(1, "w", encoding="utf-8")
    sys.stderr = sys.stderr or os.fdopen(2, "w", encoding="utf-8", closefd=False)  # `main` replaces this object


class _LenientFile(io.FileIO):
    """A file that drops what it cannot write, so that a failed message does not change a command's result."""

    def write(self, data: Any, /) -> int:
        unwritten = memoryview(data)
        with suppress(OSError):
            while unwritten:
                unwritten = unwritten[os.write(self.fileno(), unwritten) :]
        return len(data)


def _lenient_standard_error() -> io.TextIOWrapper:
    """Return a standard error stream that ignores write errors, as on a full disk or a closed terminal.

    Python's own would raise an error in the middle of a command, or exit with code 120.
    """
    encoding = getattr(sys.stderr, "encoding", None) or "utf-8"
    file = _LenientFile(2, "w", closefd=False)  # a BufferedWriter would repeat a write that Ctrl-C interrupts
    return io.TextIOWrapper(file, encoding=encoding, errors="backslashreplace", line_buffering=True)


def _keep_original_bytes(error: UnicodeError) -> tuple[str | bytes, int]:
    """Encode characters that the output encoding lacks.

    Undecodable file names keep their original bytes; other characters are escaped.
    """
    assert isinstance(error, UnicodeEncodeError)
    text = error.object[error.start : error.end]
    return b"".join(_encode(character) for character in text), error.end


def _encode(character: str) -> bytes:
    is_undecoded_byte = "\udc80" <= character <= "\udcff"  # Python's marks for bytes that it could not decode
    return character.encode("ascii", "surrogateescape" if is_undecoded_byte else "backslashreplace")


def _report_bug(error: Exception, *, with_traceback: bool) -> None:
    if with_traceback:
        import traceback  # not for every start

        traceback.print_exception(error)
        return
    sys.stderr.write(f"kcli failed unexpectedly: {type(error).__name__}: {error}\nRun it with --debug to see where.\n")


if __name__ == "__main__":
    main()
