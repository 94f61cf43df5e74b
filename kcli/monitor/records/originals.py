"""Fetches the record that has failed, for a dead-letter record that lacks its value."""

from contextlib import closing

from kcli.monitor.json_output import Row
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.records.rows import RecordRows
from kcli.monitor.records.search import RecordSearch
from kcli.monitor.records.selection import OLDEST, Selection
from kcli.records.plan.dead_letter_headers import HeaderReader
from kcli.records.plan.dead_letter_originals import record_to_replay
from kcli.records.serialization.decoder import record_decoder
from kcli_protocol.records.batch import Record


def original_row(cluster: MonitoredCluster, selection: Selection) -> Row | None:
    """Return the record that a replay of the selected one would fetch; None if it is gone. Raises Failure."""
    dead_letter = _record_at(cluster, selection)
    if dead_letter is None:
        return None
    headers = HeaderReader(selection.origin_header, selection.reason_header)
    _, origin, partition, offset, *_ = headers.cause(dead_letter.headers)
    if origin is None or partition is None or offset is None:
        return None
    original = _record_at(cluster, Selection(origin, OLDEST, partition, offset))
    if original is None or record_to_replay(dead_letter, original) is not original:
        return None
    rows = RecordRows(origin, record_decoder(cluster.connection), cluster.cluster_options, headers, whole=True)
    return rows.row(partition, False, original)


def _record_at(cluster: MonitoredCluster, selection: Selection) -> Record | None:
    search = RecordSearch(cluster, selection, single=True, make_row=lambda _, __, record: {"record": record})
    with closing(search.events()) as events:
        rows = (row for event in events for row in event.get("records", ()))
        record: Record | None = next((row["record"] for row in rows), None)
    return record if record and record.offset == selection.offset else None
