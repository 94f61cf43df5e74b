"""The view of records on a terminal shows only the parts that a record has."""

from kcli.records.render.record_view import RecordView
from kcli_protocol.records.batch import Record


def test_view_omits_missing_parts_and_breaks_lines_between_fields() -> None:
    records = [
        Record(7, -1, None, b"two\nlines"),
        Record(8, 1769860800000, b"a\nb", None, (("source", b"web"), ("retried", None))),
    ]
    assert RecordView(80, shows_topic=False).records("t", 3, False, records).decode().splitlines() == [
        "partition 3  offset 7",
        "  two",
        "  lines",
        r"partition 3  offset 8  2026-01-31T12:00:00.000Z  key a\nb  header source=web",
        "header retried",
        "  (null)",
    ]
