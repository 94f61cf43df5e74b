"""What the console producer reports at its end."""

from typing import NamedTuple

from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.units import count_of


class RecordCounts(NamedTuple):
    """How many records were acknowledged, are certainly not stored, and have an unknown outcome."""

    sent: int
    not_sent: int
    unconfirmed: int

    @property
    def failed(self) -> int:
        return self.not_sent + self.unconfirmed


def report(topic: str, counts: RecordCounts, presentation: Presentation) -> Report:
    data = {"topic": topic, "sent": counts.sent, "failed": counts.failed}
    if counts.unconfirmed:
        data["unconfirmed"] = counts.unconfirmed
    is_announced = presentation.is_terminal_view and not counts.failed
    text = f"Produced {count_of(counts.sent, 'record')} to {topic}.\n" if is_announced else ""
    # The error of a single rejected record needs no summary.
    summary = failure_summary(counts) if counts.unconfirmed or counts.not_sent > 1 else ()
    return Report(text, data, summary, failed=counts.failed > 0)


def failure_summary(counts: RecordCounts) -> tuple[str, ...]:
    total = count_of(counts.sent + counts.failed, "record")
    lines = []
    if counts.not_sent:
        lines.append(f"{counts.not_sent} of {total} could not be sent.")
    if counts.unconfirmed:
        verb = "was" if counts.unconfirmed == 1 else "were"
        lines.append(f"{counts.unconfirmed} of {total} {verb} not confirmed, and may or may not be stored.")
        lines.append("To avoid duplicates, check the topic before you produce again.")
    return tuple(lines)
