"""Forms that reset the offsets of a group, and delete it."""

import re

from kcli.errors import UsageError
from kcli.monitor.forms.command import (
    Fields,
    FormCommand,
    Words,
    exact_name,
    number,
    option,
    text,
    topic_name,
)
from kcli.monitor.forms.targets import Target
from kcli.monitor.forms.times import point_in_time
from kcli.text.parse_timestamps import parse_timestamp


def _reset(fields: Fields) -> FormCommand:
    group = _group_name(fields)
    topics = (topic_name(fields),) if text(fields, "topic") else ()
    target = Target(f"the offsets of group {group}", topics)
    if fields.get("to") == "time" and not _is_kafka_time(time := point_in_time(fields, "time", "Enter a time")):
        scope = _scope(fields) if topics else ()
        words = ("groups", "reset", *option("--group", group), *scope, *option("--to", time))
    else:
        selection = (*option("--group", group), *_scope(fields))
        words = ("consumer-groups", "--reset-offsets", *selection, *_position(fields), "--execute")
    return FormCommand(words, target, resets=group)


def _is_kafka_time(time: str) -> bool:
    """Whether --to-datetime takes this time. Only `groups reset` takes 09:00 or yesterday."""
    timestamp = parse_timestamp(time, 0)
    return timestamp is not None and not timestamp.is_informal


def _position(fields: Fields) -> Words:
    match fields.get("to"):
        case "beginning":
            return ("--to-earliest",)
        case "end":
            return ("--to-latest",)
        case "time":
            return option("--to-datetime", point_in_time(fields, "time", "Enter a time"))
        case "offset":
            return option("--to-offset", number(fields, "offset", "Enter an offset"))
        case "shift":
            return option("--shift-by", number(fields, "shift", "Enter a number of records; -100 rewinds by 100"))
    raise UsageError("Choose where to reset the offsets to. The latest offset skips all unconsumed records")


def _scope(fields: Fields) -> Words:
    if not text(fields, "topic"):
        return ("--all-topics",)
    partitions = re.findall(r"[^\s,]+", text(fields, "partitions", default="all"))
    if not all(map(str.isdecimal, partitions)):
        raise UsageError("Enter the numbers of the partitions: 3, or 0, 1")
    return option("--topic", topic_name(fields) + (f":{','.join(partitions)}" if partitions else ""))


def _delete(fields: Fields) -> FormCommand:
    group = _group_name(fields)
    words = ("consumer-groups", "--delete", *option("--group", group))
    return FormCommand(words, Target(f"group {group}", group=group), f"Delete {group} with its offsets?")


def _group_name(fields: Fields) -> str:
    return exact_name(fields, "group", "Choose a group")


FORMS = {"reset": _reset, "delete-group": _delete}
