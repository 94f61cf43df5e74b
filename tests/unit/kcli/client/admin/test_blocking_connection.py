"""One connection: for how long it may be used."""

from kcli.client.admin.blocking_connection import BlockingConnection
from tests.support.hasty import Hasty
from tests.support.login_frames import DONE, VERSIONS, WELCOME, broker, plain


def test_a_connection_ends_before_its_login_does() -> None:
    """KIP-368: brokers close the connection at later requests, so the result of a change would be unknown."""
    time = Hasty()
    nothing = b""  # to a request that does not come: until then the broker stays
    with broker(VERSIONS, WELCOME, DONE, VERSIONS, nothing) as (port, _):
        wire = BlockingConnection(("localhost", port), plain(), 5, 5, time.ports)
        assert wire.is_usable()
        time.slept.append(55)
        assert not wire.is_usable()
        wire.close()
