"""A topic that the user may not describe is not said to be missing, even if its name is matched as a pattern."""

from tests.support.fake_admin.world import run
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import OPEN_WITH_ACLS

CONFIGS = OPEN_WITH_ACLS | {"super.users": "User:admin", "allow.everyone.if.no.acl.found": "true"}
DENIAL = "This user is not authorized to describe topic 'shop.orders'"


def test_forbidden_topic_with_a_period_is_reported_as_forbidden(tmp_path):
    with Broker(tmp_path / "broker", CONFIGS) as broker:

        def kcli(line, columns=None):
            return run([*line.split(), "-b", broker.bootstrap], None, tmp_path, columns=columns)

        assert kcli("topics create shop.orders", columns=80) == ("Created topic shop.orders.\n", "", 0)
        kcli("acls add --allow-principal User:other --operation Read --topic shop.orders")
        for action in ("describe", "delete"):
            out, err, code = kcli(f"topics {action} shop.orders", columns=80)
            assert (out, err.splitlines()[0], code) == ("", DENIAL, 1)
        assert kcli("topics --describe --topic shop.orders") == (
            "Error while executing topic command : Topic 'shop.orders' does not exist as expected\n",
            f"{DENIAL}, so it may exist.\n",
            1,
        )
