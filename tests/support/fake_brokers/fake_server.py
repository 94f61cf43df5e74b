"""A process that can be started and stopped like a server, and responds to ApiVersions.

`python -m tests.support.fake_brokers.fake_server PORT [die|abort|deaf|mute] [--ready FD]`: `die` prints a reason and
exits with 1, `abort` ends by SIGABRT, `deaf` ignores SIGTERM, and `mute` never reports that it is ready.
"""

import os
import signal
import socket
import struct
import sys

RESPONSE = struct.pack(">iihi", 10, 0, 0, 0)


def main() -> int:
    port, *others = sys.argv[1:]
    manner = others[0] if others else ""
    if manner == "die":
        sys.stderr.write("This server has no reason to live.\n")
        return 1
    if manner == "abort":
        os.abort()
    signal.signal(signal.SIGTERM, signal.SIG_IGN if manner == "deaf" else lambda *_: sys.exit(0))
    with socket.create_server(("127.0.0.1", int(port))) as listening:
        sys.stdout.write("ready\n")
        sys.stdout.flush()
        if "--ready" in others and manner != "mute":
            os.write(int(others[-1]), b"ready\n")
        while True:
            connection, _ = listening.accept()
            with connection:
                if connection.recv(14):
                    connection.sendall(RESPONSE)


if __name__ == "__main__":
    sys.exit(main())
