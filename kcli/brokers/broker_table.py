"""The brokers of a cluster as a table, and as data for --output json."""

from collections.abc import Sequence

from kcli.client.model import Cluster
from kcli.client.model.moves import ALL_LOG_DIRS, Cordons
from kcli.text.tables import ACTIVE, table_text

HEADINGS = ("BROKER", "ADDRESS", "RACK", "STATE")


def table(cluster: Cluster, controller: int | None, cordons: Cordons, *, has_quorum: bool = True) -> str:
    """Format the cluster's brokers as a table, marking the active controller.

    `controller` need not be a broker. It is None if no controller is active, or if that is unknown. `has_quorum` is
    false for a cluster that does not expose its controllers to clients.
    """
    rows = [
        (
            f"{broker.id}{ACTIVE if broker.id == controller else ''}",
            f"[{broker.host}]:{broker.port}" if ":" in broker.host else f"{broker.host}:{broker.port}",
            broker.rack or "-",
            "down" if broker.fenced else f"up{_cordon_note(cordons.get(broker.id, ()))}",
        )
        for broker in cluster.brokers
    ]
    mark = f"{ACTIVE} " if any(broker.id == controller for broker in cluster.brokers) else ""
    active = "no active controller is known" if controller is None else f"{mark}active controller: {controller}"
    footer = f"{active}; " if has_quorum else ""
    return f"{table_text(HEADINGS, rows)}\n{footer}cluster {cluster.id or '-'}\n"


def _cordon_note(paths: Sequence[str]) -> str:
    if not paths:
        return ""
    return " (cordoned)" if ALL_LOG_DIRS in paths else f" (cordoned: {', '.join(paths)})"


def data(cluster: Cluster, controller: int | None, cordons: Cordons) -> object:
    return {
        "clusterId": cluster.id,
        "activeController": controller,
        "brokers": [
            {"id": broker.id, "host": broker.host, "port": broker.port, "rack": broker.rack, "fenced": broker.fenced}
            | ({"cordonedLogDirs": [*cordons[broker.id]]} if cordons.get(broker.id) else {})
            for broker in cluster.brokers
        ],
    }
