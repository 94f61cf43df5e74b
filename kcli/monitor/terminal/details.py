"""The terminal's views of one group and of records as lines of text, with times in the local zone."""

import time
from collections.abc import Sequence

from kcli.client.model.groups import GroupLag
from kcli.groups.render import lag
from kcli.monitor import text
from kcli.monitor.json_output import Row
from kcli.monitor.state import ClusterState
from kcli.monitor.text import Window
from kcli.report import printable
from kcli.text.fitting import draw
from kcli.text.tables import on_terminal, table_lines

# The characters of a key and a value in the list of records.
MAX_KEY = 20
MAX_VALUE = 400


def group(state: ClusterState, group_lag: GroupLag, window: Window) -> list[str]:
    """Return the terminal lines that show a consumer group's lag, partitions and members."""
    described = state.poll.groups.get(group_lag.group)
    members = [
        f"{member.client_id} at {member.host}: "
        + (", ".join(str(partition) for partition in member.assignment) or "no partitions")
        for member in (described.members if described else ())
    ]
    no_members = "It has no members." if described else "Its members are unknown."
    return [
        *text.groups_table([group_lag], window.columns),
        "",
        *_partitions(state, group_lag, window),
        "",
        *text.wrapped(["MEMBERS", *map(printable, members)] if members else [no_members], window),
    ]


def _partitions(state: ClusterState, group_lag: GroupLag, window: Window) -> list[str]:
    columns = {column.name: column for column in lag.PARTITIONS.columns if column.is_default}
    del columns["group"]
    columns["unread-since"] = columns["unread-since"]._replace(text=lambda row: _local_time(row.partition.since_ms))
    with on_terminal(window.columns):
        return draw([*columns.values()], lag.partition_rows([group_lag], state.poll.groups))


def records(rows: Sequence[Row]) -> list[str]:
    """Return a table heading and a line for each record.

    If some values have a schema, values without one are marked.
    """
    expects_schemas = any(row["value"].get("schema") for row in rows)
    table = [("TIME", "PLACE", "KEY", "VALUE")]
    for row in rows:
        lacks_schema = expects_schemas and row["value"]["text"] is not None and not row["value"]["namesSchema"]
        key = printable(_text(row["key"])[:MAX_KEY])[:MAX_KEY]
        value = printable(_text(row["value"])[:MAX_VALUE])
        place = f"{row['partition']}:{row['offset']}"
        table.append(
            (_local_time(row["time"], "%m-%d %H:%M:%S"), place, key, f"[no schema] {value}" if lacks_schema else value)
        )
    return table_lines(None, table)


def record(row: Row, window: Window) -> list[str]:
    """Return the lines that show a record in full. Long lines are split without changing any character."""
    lines = [f"Partition {row['partition']}, offset {row['offset']}, {_local_time(row['time'])}"]
    for title, content in (("KEY", row["key"]), ("VALUE", row["value"])):
        schema = " ".join(map(str, content.get("schema", {}).values()))
        lines += ["", f"{title} ({schema})" if schema else title, *_text(content).split("\n")]
    if row["headers"]:
        lines += ["", "HEADERS", *(f"{header['name']}: {_text(header)}" for header in row["headers"])]
    if row["json"] is None:
        lines += ["", "This record is truncated. To see all of it:", row["line"]]
    width = window.columns
    return [line[start : start + width] for line in map(printable, lines) for start in range(0, len(line) or 1, width)]


def _text(content: Row) -> str:
    shown: str | None = content.get("readable", content["text"])
    return "null" if shown is None else shown


def _local_time(ms: int | None, pattern: str = "%Y-%m-%d %H:%M:%S%z") -> str:
    try:
        return "-" if ms is None else time.strftime(pattern, time.localtime(ms / 1000))
    except OverflowError, OSError, ValueError:
        # Producers may write any number.
        return str(ms)
