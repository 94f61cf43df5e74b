"""Turns the options of `kcli dead-letters` into a selection of records."""

from typing import NamedTuple

from kcli.dead_letters import plan
from kcli.dead_letters.dead_letter_topic import Selection
from kcli.errors import UsageError
from kcli.records.consoles import format_options
from kcli.records.plan.dead_letter_headers import HeaderReader
from kcli.records.plan.record_filter import record_filter
from kcli.records.ranges import options as range_options
from kcli.records.search import Search
from kcli.records.serialization.decoder import RecordDecoder


class SelectionOptions(NamedTuple):
    """The options that specify the dead letter topic and select its records."""

    topics: tuple[str, ...]
    topic: str | None
    reason: tuple[str, ...]
    origin: tuple[str, ...]
    cause: tuple[str, ...]
    letter: tuple[str, ...]
    key: str | None
    key_regex: str | None
    key_format: str
    grep: tuple[str, ...]
    ignore_case: bool
    header: tuple[str, ...]
    since: str | None
    until: str | None
    read_to_end: bool
    no_read_to_end: bool
    origin_header: str | None
    reason_header: str | None

    @property
    def is_filtered(self) -> bool:
        has_list = any((self.reason, self.origin, self.cause, self.letter, self.grep, self.header))
        return has_list or any(value is not None for value in (self.key, self.key_regex, self.since, self.until))


def select_records(typed: SelectionOptions, decoder: RecordDecoder, *, changes: bool = False) -> Selection:
    topics = [*typed.topics, *([] if typed.topic is None else [typed.topic])]
    if len(topics) != 1:
        advice = "replay must come before the topic and all options." if "replay" in topics else None
        raise UsageError("Specify one dead letter topic", advice)
    range_options.note_case_sensitive_filters(typed.key, typed.key_regex, typed.header, ignore_case=typed.ignore_case)
    conditions = record_filter(typed.key, typed.key_regex, typed.grep, typed.header, ignore_case=typed.ignore_case)
    conditions = format_options.with_binary_key(conditions, typed.key_format)
    search = Search(conditions, decoder, is_strict=changes, has_key_format=True)
    return Selection(
        topic=topics[0],
        bounds=range_options.parse_bounds(typed.since, typed.until, changes=changes),
        positions=plan.parse_positions(typed.letter),
        filter=plan.DeadLetterFilter(typed.reason, typed.origin, typed.cause),
        records=search.filter,
        headers=HeaderReader(typed.origin_header, typed.reason_header),
        is_filtered=typed.is_filtered,
        search=search,
        read_to_end=range_options.parse_read_to_end(read_to_end=typed.read_to_end, no_read_to_end=typed.no_read_to_end),
    )
