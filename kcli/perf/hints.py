"""Advice for command lines that the performance tests reject."""

import re
from collections.abc import Sequence


def explain_record_count(words: Sequence[str]) -> str | None:
    return f"For the number of records: --num-records {words[1]}" if re.fullmatch(r"[\d.]+[kKM]?", words[1]) else None
