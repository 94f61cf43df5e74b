"""The brokers of a cluster, for `kcli brokers` and `kcli cluster status --bootstrap-server`."""

from contextlib import suppress

from kcli.brokers import broker_table
from kcli.brokers.cordons import cordoned_log_dirs
from kcli.client.admin import Admin
from kcli.client.model.moves import Cordons
from kcli.errors import Refused, Unreachable
from kcli.report import Report

# Each broker is asked for its cordons. One that does not answer must not hold up the list.
CORDONS_TIMEOUT_MS = 1000


def list_brokers(admin: Admin) -> Report:
    """All registered brokers, including offline ones, and the active controller."""
    cluster, controller = admin.describe_cluster(fenced=True), None
    with suppress(Refused, Unreachable):  # the list is useful without the controller
        leader = admin.describe_quorum().leader
        controller = leader if leader >= 0 else None
    cordons: Cordons = {}
    with suppress(Refused, Unreachable), admin.within(CORDONS_TIMEOUT_MS):
        cordons = cordoned_log_dirs(admin, [broker.id for broker in cluster.brokers if not broker.fenced])
    return Report(broker_table.table(cluster, controller, cordons), broker_table.data(cluster, controller, cordons))
