"""The brokers of a cluster as a table, and as data for --output json."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli import server_files
from kcli.brokers.plan.broker_status import BrokerStatus
from kcli.brokers.plan.cordons import BrokerCordon
from kcli.client.model import Broker
from kcli.client.model.moves import ALL_LOG_DIRS
from kcli.text.columns import COUNT, ID, NAME, SIZE, UNKNOWN, Column, Kind, Range, Value, config_column
from kcli.text.listing import Listing
from kcli.text.quantities import parse_share
from kcli.text.tables import ACTIVE

DISK_FAILED = "disk failed"
STALE_CORDON = "stale cordon"
ALARMS = (f"{DISK_FAILED}:", f"{STALE_CORDON}:", "down")
# The reads of the columns.
CONFIGS, DISKS, RELEASES, STATE, TOPICS = "configs", "disks", "releases", "state", "topics"
SHARE = Kind("80%", parse_share)


class BrokerRow(NamedTuple):
    """`release` and `configs` are None if they are unknown. `is_marked` puts an asterisk after the id."""

    broker: Broker
    status: BrokerStatus
    cordon: BrokerCordon
    is_marked: bool
    release: str | None
    configs: Mapping[str, str | None] | None


def address(broker: Broker) -> str:
    return f"[{broker.host}]:{broker.port}" if ":" in broker.host else f"{broker.host}:{broker.port}"


def _or_unknown(value: float | str | None) -> Value:
    return UNKNOWN if value is None else value


def _config_column(name: str) -> Column[BrokerRow] | None:
    def value(row: BrokerRow) -> str | Range | None:
        return UNKNOWN if row.configs is None else row.configs.get(name)

    if name not in server_files.broker_configs() or not server_files.is_plain_config(name):
        return None
    return config_column(name, value, [CONFIGS], is_number=server_files.is_numeric_config(name))


BROKERS = Listing[BrokerRow](
    "broker",
    [
        Column(
            "broker",
            lambda row: row.broker.id,
            ID._replace(is_name=True),
            lambda row: f"{row.broker.id}{ACTIVE if row.is_marked else ''}",
        ),
        Column("address", lambda row: address(row.broker), NAME, priority=6),
        Column("rack", lambda row: row.broker.rack or None, NAME, priority=3),
        Column("replicas", lambda row: _or_unknown(row.status.replicas), COUNT, priority=5, reads=[TOPICS]),
        Column("leaders", lambda row: _or_unknown(row.status.leaders), COUNT, priority=2, reads=[TOPICS]),
        Column("size", lambda row: _or_unknown(row.status.size), SIZE, priority=1, reads=[DISKS]),
        Column(
            "disk",
            lambda row: _or_unknown(row.status.disk_usage),
            SHARE,
            lambda row: None if row.status.disk_usage is None else f"{row.status.disk_usage:.0%}",
            priority=4,
            reads=[DISKS],
        ),
        Column("release", lambda row: _or_unknown(row.release), reads=[RELEASES], is_default=False),
        Column(
            "state",
            lambda row: "down" if row.broker.fenced else "up",
            text=lambda row: state(row.broker, row.status, row.cordon),
            reads=[STATE],
        ),
    ],
    _config_column,
    lambda row: str(row.broker.id),
)
PLAIN_COLUMNS = [BROKERS.column(name) for name in ("broker", "address", "rack", "state")]


def footer(cluster_id: str | None, controller: int | None, rows: Sequence[BrokerRow], *, has_quorum: bool) -> str:
    """Name the active controller and the cluster.

    `controller` need not be a broker. It is None if no controller is active, or if that is unknown. `has_quorum` is
    false for a cluster that does not expose its controllers to clients.
    """
    mark = f"{ACTIVE} " if any(row.is_marked for row in rows) else ""
    active = "no active controller is known" if controller is None else f"{mark}active controller: {controller}"
    return f"{f'{active}; ' if has_quorum else ''}cluster {cluster_id or '-'}"


def state(broker: Broker, status: BrokerStatus, cordon: BrokerCordon) -> str:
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


def data(cluster_id: str | None, controller: int | None, rows: Sequence[BrokerRow]) -> object:
    return {
        "clusterId": cluster_id,
        "activeController": controller,
        "brokers": [
            {"id": broker.id, "host": broker.host, "port": broker.port, "rack": broker.rack, "fenced": broker.fenced}
            | _cordon_data(cordon)
            | _status_data(status)
            for broker, status, cordon, *_ in rows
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
