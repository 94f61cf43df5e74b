"""Random logs of small batches, with filters whose matches a test can find one record at a time."""

from collections.abc import Callable
from typing import NamedTuple

from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.fetched_chunks import BatchRules, ChunkSplitter
from kcli.records.plan.record_filter import RecordFilter, record_filter
from kcli_protocol.records import body, build
from kcli_protocol.records.batch import CODECS, Record, header
from kcli_protocol.records.control import EndTxn, batch_of

AVRO_42 = b"\0\0\0\0\1\x54"  # with the schema "int" as ID 1
AVRO_7 = b"\0\0\0\0\1\x0e"
# Neither records nor compressed data. Every search finds something in these bytes, and so has to read them.
UNREADABLE = b"\1 42 ann web"
FROM_WEB = ("source", b"web")


class Condition(NamedTuple):
    """A filter, and its parts as plain functions: the text 42 is needed if `has_text`."""

    filter: RecordFilter
    has_text: bool
    accepts: Callable[[Record], bool] = lambda record: True

    def matches_bytes(self, record):
        fields = [record.key, record.value, *(value for _, value in record.headers)]
        return self.accepts(record) and (not self.has_text or any(b"42" in field for field in fields if field))

    def needs_schema(self, record):
        return self.accepts(record) and not self.matches_bytes(record) and record.value in (AVRO_42, AVRO_7)

    def matches_decoded(self, record):
        return self.matches_bytes(record) or (self.needs_schema(record) and record.value == AVRO_42)


CONDITIONS = [
    Condition(record_filter(texts=["42"]), True),
    Condition(record_filter(key="ann"), False, lambda record: record.key == b"ann"),
    Condition(record_filter(key_expression="a.n"), False, lambda record: record.key == b"ann"),
    Condition(record_filter(headers=["source=web"]), False, lambda record: FROM_WEB in record.headers),
    Condition(record_filter(texts=["42"], headers=["source=web"]), True, lambda record: FROM_WEB in record.headers),
]


class VisibleBatch(NamedTuple):
    """A batch that a read_committed consumer gets. `records` is None if it has a valid CRC, but cannot be read."""

    base_offset: int
    end: int
    records: list[Record] | None


class RandomLog:
    """Has all codecs, gaps, empty batches, transactions, and if `is_damaged`, batches that are corrupt."""

    def __init__(self, rng, batch_count, *, is_damaged=False):
        self.batches, self.aborted, self.visible, self.end = [], [], [], 0
        self._rng = rng
        self._density = rng.choice([0.02, 0.2, 0.9])
        self._has_schemas = rng.random() < 0.5
        attributes = {}
        for number in range(batch_count):
            if not number or rng.random() < 0.04:
                attributes = rng.choice([{}, {}, {"timestamp_type": 1}, {"delete_horizon_ms": 1 << 41}])
                attributes |= {"codec": rng.randrange(len(CODECS)), "transactional": rng.random() < 0.3}
            self._append(attributes, is_damaged and rng.random() < 0.02)

    def chunks(self, start, end):
        """Return the chunks of a response that has the whole log. Batches with a wrong CRC are skipped."""
        fetched = FetchedPartition("t", 0, 0, -1, -1, 0, tuple(self.aborted), memoryview(b"".join(self.batches)))
        chunks = ChunkSplitter(fetched, start, BatchRules(committed=True, check_crcs=True, corrupt=[])).split()
        for chunk in chunks:
            chunk.end = min(chunk.end, end)
        return chunks

    def _append(self, attributes, is_corrupt):
        rng = self._rng
        records = [self._record() for _ in range(rng.choice([1, 1, 2, 5]))]
        data = build.build(records, base_offset=self.end, producer_id=1, producer_epoch=0, **attributes)
        if rng.random() < 0.15:
            data = build.rebuild(header(data), [record for record in body.of_batch(data) if rng.random() < 0.5])
        head = header(data)
        batch = VisibleBatch(self.end, head.next_offset, list(body.of_batch(data)))
        if is_corrupt and rng.random() < 0.5:
            data, batch = data[:-1] + bytes([data[-1] ^ 1]), None
        elif is_corrupt and head.count:
            data, batch = build.assemble(head, UNREADABLE), batch._replace(records=None)
        self.batches.append(data)
        self.end = head.next_offset
        if head.is_transactional:
            commits = rng.random() < 0.8
            marker = batch_of([EndTxn(commits, 0)], timestamp_ms=0, producer_id=1, producer_epoch=0)
            self.batches.append(self.end.to_bytes(8) + marker[8:])
            self.end += 1
            if not commits:
                self.aborted.append((1, head.base_offset))
                return
        if batch:
            self.visible.append(batch)

    def _record(self):
        rng = self._rng

        def pick(rare, common):
            return rng.choice(rare if rng.random() < self._density else common)

        framed = [AVRO_42, AVRO_7] if self._has_schemas else []
        return Record(
            0,
            rng.choice([-1, 1000 * rng.randrange(1 << 20)]),
            pick([b"ann", b"ann", b"anna", b"42"], [None, b"", b"bob"]),
            pick([b"42", b"v" * 200 + b"42", b"ann web", *framed], [None, b"", b"4", b"2" * 300]),
            pick([(FROM_WEB,), (("id", b"42"), FROM_WEB), (("target", b"web"),)], [(), (("null", None),)]),
        )
