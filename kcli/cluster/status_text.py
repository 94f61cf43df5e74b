"""The text output and JSON data of `kcli cluster status` and `up`, and the table of list-endpoints."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import Broker
from kcli.client.model.nodes import LocalNode
from kcli.cluster import node_configs
from kcli.errors import few_of
from kcli.text.shell_commands import quoted
from kcli.text.tables import ACTIVE, table_text
from kcli.text.units import format_duration, format_size

HEADINGS = ("NODE", "STATE", "PORT", "CONTROLLER", "LEADERS", "UNDER-REPL", "UPTIME", "RSS", "PID")
CLUSTER_HEADINGS = ("STATE", "NODES", "BROKER", "RSS", "DIRECTORY")
WIDTH = 80
SHOWN_ADDRESSES = 3  # any of them is enough for a client
SHOWN_URLS = 2


class NodeRow(NamedTuple):
    """A node in the table. A field is None if the node has no process, or no broker reports the value.

    leaders           how many partitions it leads
    under_replicated  how many of the partitions that it leads are under-replicated
    active            whether it is the active controller
    why               why it crashed
    """

    node: LocalNode
    state: str
    directory: str
    pid: int | None = None
    rss_bytes: int | None = None
    uptime_ms: int | None = None
    leaders: int | None = None
    under_replicated: int | None = None
    active: bool = False
    why: str | None = None


def up(
    path: str,
    bootstrap: str,
    summary: str,
    *,
    dir_option: str,
    is_default: bool,
    admin_properties: str | None = None,
    registry_urls: Sequence[str] = (),
    columns: int | None = None,
) -> str:
    """Format the output of `kcli cluster up`.

    dir_option        the option that refers to this cluster in suggested commands; empty for the default one
    is_default        whether commands use this cluster without an option
    admin_properties  the client.properties of the administrator of a secured cluster
    columns           the width of the terminal, if there is one
    """
    lines = [
        summary,
        f"  brokers  {bootstrap}",
        f"  files    {path}",
        f"  logs     kcli cluster logs 0{dir_option}",
        f"  stop     kcli cluster down{dir_option}",
    ]
    if admin_properties is not None:
        user = quoted(admin_properties.replace("admin.", "user."))
        permissions = (
            "kcli acls add --allow-principal User:user --operation All --topic '*' --group '*' --context local"
        )
        lines[2:2] = [
            f"  use it   kcli context set local --bootstrap-server {bootstrap}"
            f" --command-config {quoted(admin_properties)}",
            "           kcli context use local",
            f"  others   --command-config {user}, with the permissions that you grant:",
            f"           {permissions}",
        ]
    elif not is_default:
        lines[2:2] = _export_lines(bootstrap, columns)
    if registry_urls:
        lines.insert(2, f"  schemas  {','.join(registry_urls)}")
    return "\n".join(lines) + "\n"


def _export_lines(bootstrap: str, columns: int | None) -> list[str]:
    """Return the lines that show how to export KCLI_BOOTSTRAP_SERVER.

    A command that does not fit goes below its label, and breaks between addresses so that it can still be pasted.
    """
    variable = "export KCLI_BOOTSTRAP_SERVER="
    if columns is None or len(f"  use it   {variable}{bootstrap}") <= columns:
        return [f"  use it   {variable}{bootstrap}"]
    first, *others = bootstrap.split(",")
    lines = ["  use it", f"  {variable}{first}"]
    for address in others:
        if len(f"{lines[-1]},{address},\\") <= columns:
            lines[-1] += f",{address}"
        else:
            lines[-1:] = [f"{lines[-1]},\\", address]
    return lines


def status(rows: Sequence[NodeRow], path: str, bootstrap: str, summary: str = "") -> str:
    """Format the output of `kcli cluster status` for 80 columns: the node table, the summary and the addresses."""
    table = [
        (
            f"{row.node.id}{ACTIVE if row.active else ''}",
            row.state,
            _or_dash(row.node.port),
            _or_dash(row.node.controller_port),
            _or_dash(row.leaders),
            _or_dash(row.under_replicated),
            "-" if row.uptime_ms is None else format_duration(row.uptime_ms // 1000, 1),
            "-" if row.rss_bytes is None else format_size(row.rss_bytes),
            _or_dash(row.pid),
        )
        for row in rows
    ]
    causes = "".join(f"node {row.node.id} crashed: {row.why}\n" for row in rows if row.why)
    brokers = few_of(bootstrap.split(","), ",", SHOWN_ADDRESSES)
    shortened = path if len(path) <= WIDTH - 9 else f"...{path[12 - WIDTH :]}"
    urls = [*node_configs.registry_urls([row.node for row in rows]).values()]
    addresses = f"brokers  {brokers}\n" + (f"schemas  {few_of(urls, ',', SHOWN_URLS)}\n" if urls else "")
    return f"{table_text(HEADINGS, table)}\n{_wrapped(causes + summary)}{addresses}files    {shortened}\n"


def clusters(rows_by_path: Mapping[str, Sequence[NodeRow]]) -> str:
    """Format the table of all local clusters, each with the address of one broker, preferably a running broker."""
    table = []
    for path, rows in rows_by_path.items():
        running = [row for row in rows if row.state == "running"]
        brokers = [row.node for row in (*running, *rows) if row.node.port is not None]
        states = {row.state for row in rows}
        sizes = [row.rss_bytes for row in rows if row.rss_bytes is not None]
        table.append(
            (
                states.pop() if len(states) == 1 else "mixed",
                f"{len(running)}/{len(rows)}",
                node_configs.bootstrap_servers(brokers[:1]) or "-",
                format_size(sum(sizes)) if sizes else "-",
                path,
            )
        )
    return table_text(CLUSTER_HEADINGS, table)


def _wrapped(lines: str) -> str:
    """Wrap lines at WIDTH, except lines with a --dir command, which stay whole so that they can be copied."""
    import textwrap

    wrapper = textwrap.TextWrapper(WIDTH, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
    return "".join(f"{line if ' --dir ' in line else wrapper.fill(line)}\n" for line in lines.splitlines())


def summary(
    active: int | None,
    partitions: int | None,
    under_replicated: int,
    without_leader: int,
    running: int,
    *,
    start_command: str = "kcli cluster up",
) -> str:
    """Return a status line with the active controller and the partition counts. `partitions` is None if unknown."""
    if not running:
        return f"No node runs: {start_command} starts them.\n"
    controller = f"{ACTIVE} active controller: {active}" if active is not None else "no active controller is known"
    if partitions is None:
        return f"{controller}; no broker reports the partitions\n"
    health = f"partitions {partitions}, under-replicated {under_replicated}, without leader {without_leader}"
    return f"{controller}; {health}\n"


def status_data(rows: Sequence[NodeRow], path: str, bootstrap: str, partition: str) -> dict[str, object]:
    """The status of a cluster as JSON data.

    `partition` is the network partition in force, as `kcli cluster partition` reads it, or empty.
    """
    registry_urls = node_configs.registry_urls([row.node for row in rows])
    return {
        "directory": path,
        "bootstrapServers": bootstrap,
        **({"schemaRegistryUrl": ",".join(registry_urls.values())} if registry_urls else {}),
        "partition": partition or None,
        "nodes": [
            {
                "id": row.node.id,
                "roles": list(row.node.roles),
                "state": row.state,
                "pid": row.pid,
                "port": row.node.port,
                "controllerPort": row.node.controller_port,
                "rssBytes": row.rss_bytes,
                "uptimeMs": row.uptime_ms,
                "leaders": row.leaders,
                "underReplicated": row.under_replicated,
                "activeController": row.active,
                "directory": row.directory,
            }
            for row in rows
        ],
    }


def endpoints(nodes: Sequence[Broker], *, controllers: bool) -> str:
    """Format the list-endpoints table like Kafka's tool.

    The last column is padded, and controllers have no STATE column.
    """
    width = max((len(node.host) for node in nodes), default=0)
    lines = [
        _row(
            id_="ID",
            host="HOST",
            port="PORT",
            rack="RACK",
            state=None if controllers else "STATE",
            kind="ENDPOINT_TYPE",
            width=width,
        )
    ]
    for node in nodes:
        state = None if controllers else "fenced" if node.fenced else "unfenced"
        kind = "controller" if controllers else "broker"
        lines.append(
            _row(
                id_=str(node.id),
                host=node.host,
                port=str(node.port),
                rack=node.rack or "null",
                state=state,
                kind=kind,
                width=width,
            )
        )
    return "".join(lines)


def endpoints_data(nodes: Sequence[Broker], *, controllers: bool) -> object:
    kind = "controller" if controllers else "broker"
    return {
        "endpoints": [
            {"id": n.id, "host": n.host, "port": n.port, "rack": n.rack, "fenced": n.fenced, "type": kind}
            for n in nodes
        ]
    }


def _row(id_: str, host: str, port: str, rack: str, state: str | None, kind: str, width: int) -> str:
    middle = "" if state is None else f"{state:<10} "
    return f"{id_:<10} {host:<{width}} {port:<10} {rack:<10} {middle}{kind:<15}\n"


def _or_dash(value: int | None) -> str:
    return "-" if value is None else str(value)
