"""kcli dead-letters: summarize the records of a dead-letter queue by their errors."""

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.dead_letters import plan, render
from kcli.dead_letters.dead_letter_topic import DeadLetterTopic
from kcli.dead_letters.selection_options import SelectionOptions, select_records
from kcli.printing import print_message
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli.records.serialization.decoder import Decoded, RecordDecoder, record_decoder
from kcli.records.serialization.formats import Format
from kcli.report import Report
from kcli_protocol.records.batch import Record


def summarize_queue(connection: Connection, typed: SelectionOptions, *, yes: bool) -> Report:
    decoder = record_decoder(connection, Format(typed.key_format))
    selection = select_records(typed, decoder)
    with ReadProgressBar() as bar, RangeSource(connection, committed=True, notice=print_message) as source:
        dead_letters = DeadLetterTopic(source, selection, bar, yes=yes)
        with options.open_admin(connection) as admin:
            journal = dead_letters.journal(admin)
        journal.load()
        groups = plan.group_dead_letters(
            (dead_letter, journal.is_replayed(*dead_letter.position)) for dead_letter in dead_letters
        )
    examples = [
        _example(group.example.record, group.example.cause.origin or selection.topic, decoder) for group in groups
    ]
    text = render.summary_text(selection.topic, groups, examples, is_filtered=selection.is_filtered)
    has_unknown = any(group.example.cause.origin is None for group in groups)
    failures = tuple(dead_letters.unreadable.values())
    notes = []
    if search := selection.search:
        failures += search.failure.lines if search.failure else ()
        notes = [] if groups else search.binary_notes()
    advice = "\n".join([*decoder.problems(), *notes, *([render.UNKNOWN_HEADERS] if has_unknown else [])])
    data = render.summary_data(selection.topic, groups, examples)
    return Report(text, data, failures, advice=advice or None)


def _example(record: Record, topic: str, decoder: RecordDecoder) -> render.Example:
    def text(data: bytes | None, decoded: Decoded | None) -> str | None:
        return None if data is None else (decoded.text if decoded else data).decode("utf-8", "backslashreplace")

    key = decoder.key(record.key, record.headers, topic)
    value = decoder.value(record.value, record.headers, topic)
    return render.Example(text(record.key, key), text(record.value, value))
