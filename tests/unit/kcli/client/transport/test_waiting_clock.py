"""The CPU time of kcli does not count as a broker's silence."""

from contextlib import nullcontext
from functools import partial

import pytest

from kcli.client.admin import KafkaAdmin
from kcli.client.admin.blocking_connection import Ports
from kcli.client.connection import Connection
from kcli.client.transport import sockets
from kcli.client.transport.waiting_clock import WaitingClock
from kcli.doctor import plan
from kcli.doctor.model import TOO_SLOW
from kcli.doctor.snapshot import take_snapshot
from kcli.errors import Unreachable
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateResponse
from kcli_protocol.messages.sasl_handshake import SaslHandshakeResponse
from kcli_security import scram
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.server_parts.sasl_frames import plain


class Process:
    """Clocks that advance only while a broker responds to one API."""

    def __init__(self, monkeypatch, broker, api, *, elapsed_s, cpu_s):
        self.now_s = self.cpu_s = 0
        self.connect = partial(KafkaAdmin, ports=Ports(lambda: self.now_s))
        monkeypatch.setattr("time.process_time", lambda: self.cpu_s)

        def send_late(name, peer, frame):
            if name == api:
                self.cpu_s += cpu_s
                self.now_s += elapsed_s
            peer.sendall(frame)

        broker.send = send_late


@pytest.fixture
def cluster():
    with LogCluster({}, session_ms=3_600_000, checks_clients=True) as cluster:
        yield cluster


@pytest.mark.parametrize(("cpu_s", "waited_s"), [(0, 8), (3, 5), (8, 2), (16, 2)])
def test_the_clock_leaves_out_cpu_time_but_never_stops(cpu_s, waited_s):
    clock = WaitingClock(partial(next, iter([0, 8])), partial(next, iter([0, cpu_s])))
    assert clock() == waited_s


@pytest.mark.parametrize("api", ["SaslHandshake", "Metadata"])
@pytest.mark.parametrize(("cpu_s", "problems"), [(2, []), (0, [TOO_SLOW])])
def test_doctor_blames_a_broker_only_for_the_time_that_it_has_waited(cluster, api, cpu_s, problems, monkeypatch):
    process = Process(monkeypatch, cluster.nodes[0], api, elapsed_s=4, cpu_s=cpu_s)
    snapshot = take_snapshot(process.connect, Connection(tuple(cluster.advertised), plain()), [plan.BROKERS])
    assert [problem.kind for problem in snapshot.addresses.values() if problem] == problems
    assert snapshot.contact_problems == {}


@pytest.mark.parametrize("has_limit", [False, True])
def test_the_monitor_counts_its_cpu_time_only_toward_a_limit_of_the_user(cluster, has_limit, monkeypatch):
    process = Process(monkeypatch, cluster.nodes[0], "SaslHandshake", elapsed_s=4, cpu_s=2)
    configs = {**plain(), "default.api.timeout.ms": "3000"}
    connection = Connection(tuple(cluster.advertised), configs, limits_calls=has_limit)
    with (
        MonitoredCluster("test", connection, (), process.connect).connect() as admin,
        pytest.raises(Unreachable) if has_limit else nullcontext(),
    ):
        assert admin.cluster_id() == "c"


def test_the_timeout_of_a_login_does_not_cover_key_derivation(monkeypatch):
    durations_s = []
    credential = scram.credential("sha256", b"slow salt", b"derived key", scram.MIN_ITERATIONS)
    challenges = []

    def derive_slowly(*arguments):
        durations_s.append(100)
        return b"derived key"

    def authenticate(request):
        message = bytes(request.auth_bytes)
        if challenges:
            return SaslAuthenticateResponse(auth_bytes=challenges.pop().verify(message))
        challenges.append(scram.challenge("sha256", message, lambda *_: credential, "server"))
        return SaslAuthenticateResponse(auth_bytes=challenges[0].server_first)

    configs = {**plain(), "sasl.mechanism": "SCRAM-SHA-256"}
    with (
        ScriptedBroker({"SaslHandshake": SaslHandshakeResponse(), "SaslAuthenticate": authenticate}) as broker,
        monkeypatch.context() as patches,
    ):
        patches.setattr("hashlib.pbkdf2_hmac", derive_slowly)
        patches.setattr("time.monotonic", lambda: sum(durations_s))
        sockets.open_session(broker.address, configs, 60, clock=lambda: sum(durations_s)).socket.close()
    assert (durations_s, challenges) == ([100], [])
