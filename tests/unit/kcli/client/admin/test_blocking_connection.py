"""How long a blocking connection stays usable."""

from kcli.client.admin.blocking_connection import BlockingConnection
from tests.support.fake_brokers.hasty import Hasty
from tests.support.server_parts.sasl_frames import DONE, VERSIONS, WELCOME, broker, plain


def test_connection_is_not_reused_shortly_before_its_sasl_session_expires() -> None:
    """A broker closes the connection on a request after the session expires (KIP-368).

    The outcome of a change is then unknown.
    """
    time = Hasty()
    nothing = b""  # the response to a request that never comes, which keeps the broker connected
    with broker(VERSIONS, WELCOME, DONE, VERSIONS, nothing) as (port, _):
        wire = BlockingConnection(("localhost", port), plain(), 5, 5, time.ports)
        assert wire.is_usable()
        time.slept.append(55)
        assert not wire.is_usable()
        wire.close()
