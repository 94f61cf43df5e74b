"""The batches and records of a segment, as bin/kafka-dump-log.sh prints them."""

from collections.abc import Callable
from itertools import repeat
from typing import NamedTuple

from kcli.errors import Failure
from kcli.logs import checked_records, control_text, old_messages, record_spans
from kcli.logs.batches import NO_SEQUENCE, SegmentBatch, codec_name, last_sequence, sequence, time_type
from kcli.logs.checked_records import DumpedRecord
from kcli.logs.content_formats import ContentFormat, content_text
from kcli.logs.corruption import CorruptFile, UnreadableBatch
from kcli.text import utf8
from kcli_protocol.records.batch import CODEC_MASK, CODECS, MAGIC, Header


class TextOptions(NamedTuple):
    """What is printed of a segment.

    deep      whether records are printed, too
    metadata  whether their metadata is printed
    contents  the format of keys and values, or None
    """

    deep: bool
    metadata: bool
    contents: ContentFormat | None


class SegmentText:
    """Formats a log segment's record batches as kafka-dump-log.sh does, and passes the text to `write`.

    gaps  pairs of offsets between which offsets are missing; the first is -1
    """

    def __init__(self, path: str, options: TextOptions, write: Callable[[bytes], object]) -> None:
        self._path, self._options, self._output = path, options, write
        self._last = -1
        self.gaps: dict[int, int] = {}

    def add_batch(self, batch: SegmentBatch) -> None:
        """Print a batch, up to the first invalid record. Raises CorruptFile."""
        try:
            if batch.magic < MAGIC:
                self._message(batch)
            else:
                self._batch(batch)
        except (UnreadableBatch, Failure) as error:
            raise CorruptFile(str(error), self._path, batch.position) from error

    def _write(self, text: str) -> None:
        self._output(text.encode(errors="replace"))

    def _batch(self, batch: SegmentBatch) -> None:
        header = batch.head()
        horizon = f"OptionalLong[{header.base_timestamp}]" if header.has_delete_horizon else "OptionalLong.empty"
        text = (
            f"baseOffset: {header.base_offset} lastOffset: {header.last_offset} count: {header.count} baseSequence: "
            f"{header.base_sequence} lastSequence: {last_sequence(header)} producerId: {header.producer_id} "
            f"producerEpoch: {header.producer_epoch} partitionLeaderEpoch: {header.partition_leader_epoch} "
            f"isTransactional: {_java_bool(header.is_transactional)} isControl: {_java_bool(header.is_control)} "
            f"deleteHorizonMs: {horizon}"
        )
        if header.codec >= len(CODECS):
            self._write(text)
        self._write(
            f"{text} position: {batch.position} {time_type(header)}: {header.max_timestamp} size: {batch.size} magic: "
            f"{header.magic} compresscodec: {codec_name(header.attributes)} crc: {header.crc} isvalid: "
            f"{_java_bool(batch.is_sound)}\n"
        )
        if self._options.deep:
            self._records(batch, header)

    def _records(self, batch: SegmentBatch, head: Header) -> None:
        data, contents = checked_records.decompressed_records(batch, head), self._options.contents
        if not head.is_control and (contents is None or contents.is_text):
            try:
                self._output(self._fast_text(data, head))
            except record_spans.NeedsCheckedRead, IndexError, UnicodeDecodeError:
                pass  # the loop below handles unusual records
            else:
                return
        for record in checked_records.read_records(data, head):
            self._note_offset(record.offset)
            if self._options.metadata:
                names = ",".join(utf8.text(name) for name, _ in record.headers)
                self._write_metadata(record, time_type(head), f"sequence: {record.sequence} headerKeys: [{names}]")
            if not head.is_control:
                self._write_contents(record)
            elif self._options.metadata:
                self._write(control_text.control_text(record))
            self._write("\n")

    def _fast_text(self, data: bytes, head: Header) -> bytes:
        """Format all records of a batch as dump-log lines: the fast path for UTF-8 or unprinted keys and values.

        Raises NeedsCheckedRead, IndexError, UnicodeDecodeError: the records must be read one by one.
        """
        spans = record_spans.find_spans(data, head.count)
        # One character per byte, so that text can be cut out by byte positions.
        characters = data.decode("latin-1")
        base, first, kind = head.base_offset, head.base_timestamp, time_type(head)
        if head.has_append_time:
            spans = [(span[0], head.max_timestamp - first, *span[2:]) for span in spans]
        sequences = repeat(NO_SEQUENCE) if head.base_sequence < 0 else [sequence(head, span[0]) for span in spans]
        if not (self._options.contents or self._options.metadata):
            lines = len(spans) * ["\n"]
        elif not self._options.contents:
            lines = [
                f"| offset: {base + delta} {kind}: {first + when} keySize: {b - a} valueSize: {d - c} sequence: "
                f"{sequence} headerKeys: [{names}]\n"
                for (delta, when, a, b, c, d, names), sequence in zip(spans, sequences, strict=False)
            ]
        elif self._options.metadata:
            lines = [
                f"| offset: {base + delta} {kind}: {first + when} keySize: {b - a} valueSize: {d - c} sequence: "
                f"{sequence} headerKeys: [{names}] key: {characters[a:b]} payload: {characters[c:d]}\n"
                if b >= a and d >= c
                else f"| offset: {base + delta} {kind}: {first + when} keySize: {b - a} valueSize: {d - c} sequence: "
                f"{sequence} headerKeys: [{names}]{_contents_text(characters, a, b, c, d)}\n"
                for (delta, when, a, b, c, d, names), sequence in zip(spans, sequences, strict=False)
            ]
        else:
            contents = [_contents_text(characters, a, b, c, d) for _, _, a, b, c, d, _ in spans]
            lines = [f"|{content}\n" if content else "\n" for content in contents]
        text = _utf8("".join(lines).encode("latin-1"))
        self._note_offsets([base + span[0] for span in spans])
        return text

    def _note_offsets(self, offsets: list[int]) -> None:
        if offsets != list(range(self._last + 1, self._last + 1 + len(offsets))):
            for offset in offsets:
                self._note_offset(offset)
        elif offsets:
            self._last = offsets[-1]

    def _message(self, batch: SegmentBatch) -> None:
        """Print a message of format 0 or 1."""
        message = old_messages.read_message(bytes(batch.whole))
        if message.attributes & CODEC_MASK >= len(CODECS):
            self._write(f"offset: {message.offset}")
        self._write(
            f"offset: {message.offset} position: {batch.position} {message.time_type}: {message.timestamp_ms} size: "
            f"{batch.size} magic: {message.magic} compresscodec: {codec_name(message.attributes)} crc: {message.crc} "
            f"isvalid: {_java_bool(message.is_valid)}\n"
        )
        if not self._options.deep:
            return
        for record in old_messages.message_records(message):
            self._note_offset(record.offset)
            if self._options.metadata:
                self._write_metadata(
                    record, message.time_type, f"isValid: {_java_bool(record.is_valid)} crc: {record.crc}"
                )
            self._write_contents(record)
            self._write("\n")

    def _note_offset(self, offset: int) -> None:
        if offset != self._last + 1:
            self.gaps[self._last] = offset
        self._last = offset

    def _write_metadata(self, record: DumpedRecord, time_type: str, rest: str) -> None:
        sizes = (-1 if field is None else len(field) for field in (record.key, record.value))
        self._write(
            "| offset: {} {}: {} keySize: {} valueSize: {} {}".format(
                record.offset, time_type, record.timestamp_ms, *sizes, rest
            )
        )

    def _write_contents(self, record: DumpedRecord) -> None:
        if not self._options.contents:
            return
        prefix = " " if self._options.metadata else "| "
        key, value = self._options.contents.decode(record)
        if key is not None:
            self._write(f"{prefix}key: {content_text(key)}")
            prefix = " "
        if value is not None:
            self._write(f"{prefix}payload: {content_text(value)}")


def _contents_text(characters: str, key: int, key_end: int, value: int, value_end: int) -> str:
    """Format the key and the value of a record, omitting either if it is null."""
    text = f" key: {characters[key:key_end]}" if key_end >= key else ""
    return f"{text} payload: {characters[value:value_end]}" if value_end >= value else text


def _utf8(text: bytes) -> bytes:
    """Return the bytes if they are UTF-8. Raises UnicodeDecodeError for others, which Java prints differently."""
    if not text.isascii():
        text.decode()
    return text


def _java_bool(value: object) -> str:
    return "true" if value else "false"
