"""Checks that, to a calling script, a failure of kcli under a Kafka script's name looks like that of Kafka's tool.

- Standard output has Kafka's lines. Once a line names the class of an exception, the rest of it may differ: it is a
  broker's message, or has details of Kafka's client.
- If Kafka's tool prints text, ERROR or the class of an exception on standard error, so does kcli.
- The exit code is Kafka's, or 1 where that is 0.

What Kafka's clients log by themselves does not count, except for failed authentication and records that were not sent.
"""

import re

from tests.support.golden_files.records import JAVA_NOTICE, Printed, Step

CLASS = re.compile(r"\b(?:[a-z]\w*\.)+[A-Z]\w*Exception\b")
WRAPPERS = re.compile(r"(?:java\.util\.concurrent\.ExecutionException|java\.lang\.RuntimeException): (?=\w+\.\w+\.)")
CLIENT_LOG = re.compile(
    r"^\[<date>\] (?:WARN .*|ERROR .*\(org\.apache\.kafka\.clients\.(?!NetworkClient|.*ErrorLoggingCallback).*)\n"
    rf"(?:{CLASS.pattern}.*\n(?=.|\Z))?",
    re.MULTILINE,
)


def _is_failure(kafka: Printed) -> bool:
    return kafka.exit != 0 or "ERROR" in _own_errors(kafka) or bool(CLASS.search(kafka.out + _own_errors(kafka)))


def complaints(step: Step, printed: Printed) -> list[str]:
    """Return the differences that a script would notice.

    If the step records an intended kcli output, compare with that instead.
    """
    kafka = step.kafka
    assert kafka, f"nothing is recorded for {step.words}"
    if step.ours:
        return [] if printed == step.ours else ["differs from the kcli part"]
    if not _is_failure(kafka):
        return [] if printed.exit == 0 or printed.out == kafka.out else ["fails, and Kafka's tool does not"]
    errors = _own_errors(kafka)
    classes = _classes(errors)
    differences = {
        "standard output differs": _essence(printed.out) != _essence(kafka.out),
        "standard error is empty": bool(errors.strip()) and not printed.err,
        "standard error has no ERROR": "ERROR" in errors and "ERROR" not in printed.err,
        f"standard error has none of {sorted(classes)}": bool(classes) and classes.isdisjoint(_classes(printed.err)),
        "the exit code differs": printed.exit not in (kafka.exit, kafka.exit or 1),
    }
    return [difference for difference, is_true in differences.items() if is_true]


def _own_errors(kafka: Printed) -> str:
    lines = CLIENT_LOG.sub("", kafka.err).splitlines()
    return "".join(f"{line}\n" for line in lines if not line.startswith(JAVA_NOTICE))


def _classes(text: str) -> set[str]:
    return set(CLASS.findall(WRAPPERS.sub("", text)))


def _essence(out: str) -> list[str]:
    """Return the lines of standard output without "Caused by" lines, each cut after its first exception class."""
    lines = [line for line in WRAPPERS.sub("", out).splitlines() if line and not line.startswith("Caused by: ")]
    return [line[: match.end()] if (match := CLASS.search(line)) else line for line in lines]
