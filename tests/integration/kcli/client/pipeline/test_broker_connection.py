"""Producing and fetching over TLS, with a certificate from openssl."""

import select
import socket
import ssl
import subprocess
import threading
from pathlib import Path

import pytest

from kcli.client.pipeline.encoding import RecordChunk
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import T0
from tests.support.fake_brokers.readers import Reader as Consumer
from tests.support.fake_brokers.senders import VALUES, Sender
from tests.support.machines.systems import need_program

# --- TLS


@pytest.fixture(scope="module")
def identity(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    """A key and a certificate for 127.0.0.1, trusted only by these tests."""
    need_program("openssl")
    directory = tmp_path_factory.mktemp("tls")
    key, certificate = directory / "key.pem", directory / "certificate.pem"
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=test"]
    names = ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", str(key), "-out", str(certificate)]
    subprocess.run([*command, *names], check=True, capture_output=True)
    return key, certificate


class TlsFront:
    """Accepts TLS connections and forwards their data to a plain port."""

    def __init__(self, behind: tuple[str, int], key: Path, certificate: Path) -> None:
        self._behind = behind
        self._context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        self._context.load_cert_chain(certificate, key)
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address: tuple[str, int] = self._listener.getsockname()
        self._threads = [threading.Thread(target=self._accept, daemon=True)]
        self._threads[0].start()

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        for thread in self._threads:
            thread.join()
        self._listener.close()

    def _accept(self) -> None:
        while True:
            try:
                plain, _ = self._listener.accept()
            except OSError:
                return
            self._threads.append(threading.Thread(target=self._pass_on, args=(plain,), daemon=True))
            self._threads[-1].start()

    def _pass_on(self, plain: socket.socket) -> None:
        try:
            with (
                self._context.wrap_socket(plain, server_side=True) as front,
                socket.create_connection(self._behind) as back,
            ):
                while True:
                    ready = [front] if front.pending() else select.select([front, back], [], [])[0]
                    for source, target in ((front, back), (back, front)):
                        if source in ready:
                            data = source.recv(50_000)
                            if not data:
                                return
                            target.sendall(data)
        except OSError:
            return  # the client hung up


def test_produce_and_fetch_over_tls(identity: tuple[Path, Path]) -> None:
    configs = {"security.protocol": "SSL", "ssl.truststore.location": str(identity[1]), "ssl.truststore.type": "PEM"}
    with LogCluster({"t": 1}) as cluster:
        front = TlsFront(cluster.nodes[0].address, *identity)
        cluster.nodes[0].address, cluster.advertised = front.address, [front.address]
        large = [b"x" * 300_000] * 3
        try:
            sender = Sender(cluster, configs)
            with sender.network:
                sender.producer.send_chunk("t", RecordChunk(VALUES + large))
                sender.producer.flush()
            consumer = Consumer(cluster, configs)
            with consumer.network:
                consumer.fetcher.assign({T0: 0})
                assert consumer.until(T0, 403) == VALUES + large
        finally:
            front.close()
    assert (sender.delivered, sender.failed) == (403, [])
