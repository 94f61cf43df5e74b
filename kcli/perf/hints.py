"""Advice for command lines that the performance tests reject."""

from collections.abc import Sequence


def explain_record_count(words: Sequence[str]) -> str | None:
    return f"For the number of records: --num-records {words[1]}" if words[1].isdigit() else None
