"""The form that replays dead-letter records to the topics that they came from."""

from kcli.errors import UsageError
from kcli.monitor.forms.command import Fields, FormCommand, Words, number, option, text, topic_name
from kcli.monitor.forms.targets import Target
from kcli.monitor.forms.times import point_in_time
from kcli.records.plan.console import EARLIEST
from kcli.topics.plan.selection import LEGAL


def dead_letter_options(fields: Fields) -> Words:
    """Return the options that select dead-letter records, for their summary or a replay."""
    partition = number(fields, "partition")
    offset = number(fields, "offset")
    if bool(partition) != bool(offset):
        raise UsageError("Specify both a partition and an offset to select a single record")
    return (
        *option("--topic", topic_name(fields)),
        *option("--letter", offset and f"{partition}/{offset}"),
        *option("--origin", _origin(fields)),
        *option("--cause", text(fields, "cause")),
        *option("--reason", text(fields, "reason")),
        *option("--since", point_in_time(fields, "since", default=EARLIEST)),
        *option("--origin-header", text(fields, "originHeader")),
        *option("--reason-header", text(fields, "reasonHeader")),
    )


def _origin(fields: Fields) -> str:
    return text(fields, "origin", default="all topics")


def _replay(fields: Fields) -> FormCommand:
    flags = (f"--{name}" for name in ("again", "overwrite") if fields.get(name))
    words = (
        "dead-letters",
        "replay",
        *dead_letter_options(fields),
        *option("--max", number(fields, "max", default="all")),
        *flags,
    )
    topic = topic_name(fields)
    origin = _origin(fields)
    topics = (topic, origin) if LEGAL.fullmatch(origin) else (topic,)
    target = Target(f"topic {origin}" if origin else f"the original topics of the records in {topic}", topics)
    return FormCommand(words, target, can_undo=False)


FORMS = {"replay": _replay}
