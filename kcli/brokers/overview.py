"""The brokers of a cluster, for `kcli brokers` and `kcli cluster status --bootstrap-server`."""

from contextlib import suppress

from kcli.brokers import broker_table
from kcli.client.admin import Admin
from kcli.errors import Refused, Unreachable
from kcli.report import Report


def list_brokers(admin: Admin) -> Report:
    """All registered brokers, including offline ones, and the active controller."""
    cluster, controller = admin.describe_cluster(fenced=True), None
    with suppress(Refused, Unreachable):  # the list is useful without the controller
        leader = admin.describe_quorum().leader
        controller = leader if leader >= 0 else None
    return Report(broker_table.table(cluster, controller), broker_table.data(cluster, controller))
