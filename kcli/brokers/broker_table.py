"""The brokers of a cluster as a table, and as data for --output json."""

from collections.abc import Mapping, Sequence

from kcli.brokers.plan.broker_status import BrokerStatus
from kcli.brokers.plan.cordons import BrokerCordon
from kcli.client.model import Broker, Cluster
from kcli.client.model.moves import ALL_LOG_DIRS
from kcli.text.tables import ACTIVE, table_text
from kcli.text.units import format_size

HEADINGS = ("BROKER", "ADDRESS", "RACK", "STATE")
STATUS_HEADINGS = ("REPLICAS", "LEADERS", "SIZE", "DISK")
UNKNOWN = "-"
DISK_FAILED = "disk failed"
STALE_CORDON = "stale cordon"
Cordons = Mapping[int, BrokerCordon]
Statuses = Mapping[int, BrokerStatus]


def table(cluster: Cluster, controller: int | None, cordons: Cordons, statuses: Statuses, *, has_quorum: bool) -> str:
    """Format the cluster's brokers as a table, marking the active controller.

    `controller` need not be a broker. It is None if no controller is active, or if that is unknown. `has_quorum` is
    false for a cluster that does not expose its controllers to clients. Without `statuses`, their columns are omitted.
    """
    rows = [
        (
            f"{broker.id}{ACTIVE if broker.id == controller else ''}",
            f"[{broker.host}]:{broker.port}" if ":" in broker.host else f"{broker.host}:{broker.port}",
            broker.rack or "-",
            _state(broker, statuses.get(broker.id, BrokerStatus()), cordons.get(broker.id, BrokerCordon())),
        )
        for broker in cluster.brokers
    ]
    mark = f"{ACTIVE} " if any(broker.id == controller for broker in cluster.brokers) else ""
    active = "no active controller is known" if controller is None else f"{mark}active controller: {controller}"
    footer = f"{active}; " if has_quorum else ""
    cells = [_status_cells(statuses[broker.id]) for broker in cluster.brokers] if statuses else []
    text = _with_statuses(rows, cells) if cells else table_text(HEADINGS, rows)
    return f"{text}\n{footer}cluster {cluster.id or '-'}\n"


def _with_statuses(rows: Sequence[Sequence[str]], cells: Sequence[Sequence[str]]) -> str:
    """Insert the status cells before each row's state. If rows would wrap, make them a second table."""
    pairs = [*zip((HEADINGS, *rows), (STATUS_HEADINGS, *cells), strict=True)]
    headings, *joined = ((*row[:-1], *status, row[-1]) for row, status in pairs)
    text = table_text(headings, joined, right=range(len(HEADINGS) - 1, len(headings) - 1))
    if text.count("\n") == len(pairs):
        return text
    headings, *separate = ((row[0], *status) for row, status in pairs)
    return f"{table_text(HEADINGS, rows)}\n{table_text(headings, separate, right=range(1, len(headings)))}"


def _status_cells(status: BrokerStatus) -> tuple[str, ...]:
    return (
        UNKNOWN if status.replicas is None else str(status.replicas),
        UNKNOWN if status.leaders is None else str(status.leaders),
        UNKNOWN if status.size is None else format_size(status.size),
        UNKNOWN if status.disk_usage is None else f"{status.disk_usage:.0%}",
    )


def _state(broker: Broker, status: BrokerStatus, cordon: BrokerCordon) -> str:
    if broker.fenced:
        return "down"
    states = ["up"]
    if status.is_catching_up:
        states.append("catching up")
    if status.failed_dirs:
        states.append(f"{DISK_FAILED}: {', '.join(status.failed_dirs)}")
    if cordon.stale:
        states.append(f"{STALE_CORDON}: {', '.join(cordon.stale)}")
    return ", ".join(states) + _cordon_note(cordon.current)


def _cordon_note(paths: Sequence[str]) -> str:
    if not paths:
        return ""
    return " (cordoned)" if ALL_LOG_DIRS in paths else f" (cordoned: {', '.join(paths)})"


def data(cluster: Cluster, controller: int | None, cordons: Cordons, statuses: Statuses) -> object:
    return {
        "clusterId": cluster.id,
        "activeController": controller,
        "brokers": [
            {"id": broker.id, "host": broker.host, "port": broker.port, "rack": broker.rack, "fenced": broker.fenced}
            | _cordon_data(cordons.get(broker.id, BrokerCordon()))
            | _status_data(statuses.get(broker.id, BrokerStatus()))
            for broker in cluster.brokers
        ],
    }


def _cordon_data(cordon: BrokerCordon) -> dict[str, object]:
    fields = {"cordonedLogDirs": cordon.current, "staleCordonedLogDirs": cordon.stale}
    return {name: [*paths] for name, paths in fields.items() if paths}


def _status_data(status: BrokerStatus) -> dict[str, object]:
    return {
        "replicas": status.replicas,
        "leaders": status.leaders,
        "catchingUp": status.is_catching_up,
        "sizeBytes": status.size,
        "diskUsage": None if status.disk_usage is None else round(status.disk_usage, 4),
        "offlineLogDirs": None if status.failed_dirs is None else [*status.failed_dirs],
    }
