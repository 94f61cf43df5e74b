"""Golden records: what Apache Kafka's tools printed for a list of calls, and whether kcli prints the same.

A golden record is one text file. Its steps run in order, in one empty work directory, against one new broker:

    === # a comment on the step below
    === file NAME            the lines below are a file in the work directory
    === node NAME=VALUE      a config of the broker, in its server.properties
    === sh COMMAND           a shell command in the work directory; `"$PY" -m tests.support.NAME` is a program of the
                             tests
    === run TOOL ARGS        a call of kafka-TOOL; the lines before `--- out` are its standard input
    --- out                  what Kafka's tool printed on standard output
    --- err                  and on standard error (left out where that was empty)
    --- exit N
    --- kcli out             what kcli prints instead, where it differs on purpose; the comment says why
    --- kcli err
    --- kcli exit N

`$B` is the broker's address, `$C` the controller's, and at `$N` nothing listens. What differs from run to run is
replaced: <uuid>, <date>, <ms>, <work> and <top>, the directory above it, <salt and keys>; and what no record is for:
<option list>, <help text>.
`python -m tests.conformance --record NAME` plays a record with Kafka's tools and writes the Kafka parts anew;
`pytest tests/golden --rewrite` plays it with kcli and writes the kcli parts.

kcli has to print Kafka's standard output, and Kafka's message on standard error, without what only Java says: log
lines, stack frames, exception classes, option tables. It may add a line of advice. Its exit code is Kafka's.
"""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from tests.support import ROOT
from tests.support.servers.nodes import CLUSTER_ID

ADVICE_LINES = 2
KEPT_UUIDS = {CLUSTER_ID, "A" * 22}
PART = re.compile(r"--- ((?:kcli )?(?:out|err|exit))(?: (\S+))?$")
UUID = re.compile(r"(TopicId: |directory\.id=|directory id |^)([A-Za-z0-9_-]{22})(?=[\s,}]|$)", re.MULTILINE)
REPLICA = re.compile(r"^(\d+ +\t[\w-]{22}\t)\d+ *\t(\d+ *\t)\d[\w ]*\t\d[\w ]*\t", re.MULTILINE)
LOG_LINE = re.compile(r"\[<date>\] (?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL) ")
LOG_TAIL = re.compile(r" ?\((?:kafka|org\.apache\.kafka)\.[\w.$]+\)$")
EXCEPTION = re.compile(
    r'(?:Exception in thread "main" |Caused by: |\tSuppressed: )?'
    r"(?:[a-z_]\w*\.)+[A-Z]\w*(?:Exception|Error)\b(?:: (.*))?$"
)
# Salts that were drawn, and what follows from them; those that were given are short.
SCRAM = re.compile(r"salt=\[(?:-?\d+, ){9,}-?\d+\], storedKey=\[[^]]*\], serverKey=\[[^]]*\]")
# Values that performance tools measure, which are masked; the values that they count are kept.
RATES = r"[\d.]+ records/sec \([\d.]+ MB/sec\), "
LATENCIES = r"[\d.]+ ms avg latency, [\d.]+ ms max latency, \d+ ms 50th, \d+ ms 95th, \d+ ms 99th, \d+ ms 99\.9th"
PRODUCED = re.compile(rf"(?:{RATES})?{LATENCIES}")
MOMENT = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d:\d{3}"
CONSUMED = re.compile(rf"^{MOMENT}, {MOMENT}, ([\d.]+), [\d.]+, (\d+), .*", re.MULTILINE)
SHARE_CONSUMED = re.compile(rf"^{MOMENT}, {MOMENT}, .*", re.MULTILINE)
METRICS = re.compile(r"^Metric Name .*", re.MULTILINE | re.DOTALL)
ECHOED = re.compile(r"^(\d+\t)[\d.]+(?:E-?\d+)?$|^(Avg latency: |Percentiles: 50th = ).*", re.MULTILINE)
# Timestamps in the output of verifiable tools, and in tables of transactions, where a duration may follow.
TIMESTAMP, AVERAGE = (
    re.compile(r'(?<="timestamp":)\d{13}|(?<=\t)\d{13}(?=\t)'),
    re.compile(r'(?<="avg_throughput":)[\d.E-]+'),
)
# The JVM prints these three fields in varying order.
SENT = re.compile(r'("producer_send_success".*)' + 3 * r'(,"offset":\d+|,"partition":\d+|,"topic":"[^"]*")')
BEGAN = re.compile(r"\t\d{13} +\t\d+ *\t")
USAGE = re.compile(r"^usage: kafka-producer-perf-test\n(?: .*\n)+", re.MULTILINE)
HELP = re.compile(r"^(?:Usage: kcli .*|usage: .*?^optional arguments:.*)", re.MULTILINE | re.DOTALL)
OPTION_LIST = re.compile(r"^Option +(?:\(\* = required\) +)?Description.*", re.MULTILINE | re.DOTALL)
FEATURES_EPOCH = re.compile(r"^(Feature: .* Epoch: )\d+$", re.MULTILINE)
# An entry in the log of one of Kafka's clients, with its exception. Such entries repeat thousands of times.
CLIENT_LOG = re.compile(r"^\[<date>\] \w+ \[\w+ clientId=.*\n(?:org\.apache\.kafka\..*\n)?", re.MULTILINE)
JAVA_NOTICE = "The consumer rebalance protocol (KIP-848)"


@dataclass(frozen=True)
class Printed:
    out: str
    err: str
    exit: int | str


@dataclass(frozen=True)
class Step:
    comments: tuple[str, ...]
    kind: str  # file, node, sh, run
    words: str
    lines: tuple[str, ...] = ()
    kafka: Printed | None = None
    ours: Printed | None = None

    @property
    def stdin(self) -> bytes:
        return "".join(f"{line}\n" for line in self.lines).encode()


Run = Callable[[str, Sequence[str], bytes], "subprocess.CompletedProcess[bytes]"]
Complaints = Callable[[Step, Printed], list[str]]


def parse(text: str) -> list[Step]:
    steps: list[Step] = []
    comments: list[str] = []
    for block in re.split(r"^=== ", text, flags=re.MULTILINE)[1:]:
        head, *lines = block.splitlines()
        kind, _, words = head.partition(" ")
        if kind == "#":
            comments.append(words)
            continue
        parts: dict[str, list[str]] = {"in": []}
        part = parts["in"]
        for line in lines:
            if match := PART.match(line):
                part = parts.setdefault(match[1], [match[2]] if match[2] else [])
            else:
                part.append(line)
        ours, kafka = _printed(parts, "kcli "), _printed(parts, "")
        steps.append(Step(tuple(comments), kind, words, tuple(parts["in"]), kafka, ours))
        comments = []
    return steps


def _printed(parts: Mapping[str, list[str]], side: str) -> Printed | None:
    if f"{side}exit" not in parts:
        return None
    code = parts[f"{side}exit"][0]
    out, err = (_text(parts.get(f"{side}{name}", [])) for name in ("out", "err"))
    return Printed(out, err, int(code) if code.isdigit() else code)


def _text(lines: list[str]) -> str:
    return "".join(f"{line}\n" for line in lines)


def write(steps: Sequence[Step]) -> str:
    return "".join(line + "\n" for step in steps for line in _lines(step))


def _lines(step: Step) -> Iterator[str]:
    yield from (f"=== # {comment}" for comment in step.comments)
    yield f"=== {step.kind} {step.words}".rstrip()
    yield from step.lines
    for side, printed in (("", step.kafka), ("kcli ", step.ours)):
        if printed:
            yield f"--- {side}out"
            yield from printed.out.splitlines()
            if printed.err:
                yield f"--- {side}err"
                yield from printed.err.splitlines()
            yield f"--- {side}exit {printed.exit}"


@dataclass(frozen=True)
class Place:
    """The place where a record runs: a work directory, and the addresses for `$N`, `$B` and `$C`."""

    work: Path
    bootstrap: str = ""
    controller: str = ""
    nowhere: str = ""

    def environment(self) -> dict[str, str]:
        """The environment of a shell command: `$N`, `$B`, `$C`, and `$PY`, which can import the tests."""
        addresses = {"N": self.nowhere, "B": self.bootstrap, "C": self.controller}
        return os.environ | addresses | {"PY": sys.executable, "PYTHONPATH": str(ROOT)}

    def arguments(self, words: str) -> list[str]:
        return shlex.split(
            words.replace("$N", self.nowhere).replace("$B", self.bootstrap).replace("$C", self.controller)
        )

    def normal(self, text: str) -> str:
        """Return `text` with placeholders for everything that differs from run to run."""
        text = text.replace("\r\n", "\n")
        for name, value in (
            ("$N", self.nowhere),
            ("$B", self.bootstrap),
            ("$C", self.controller),
            ("<work>", str(self.work)),
            ("<top>", str(self.work.parent)),
        ):
            text = text.replace(value, name) if value else text
        text = re.sub(r"\[\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}\]", "[<date>]", text)
        text = re.sub(r"((?:Create|LogAppend)Time:)\d{13}", r"\1<ms>", text)
        text = re.sub(r"^((?:HighWatermark|LeaderEpoch):\s+)\d+", r"\1<n>", text, flags=re.MULTILINE)
        text = CONSUMED.sub(r"<moment>, <moment>, \1, <rate>, \2, <rates>", PRODUCED.sub("<rates>", text))
        text = SHARE_CONSUMED.sub("<moment>, <moment>, <rates>", text)
        text = ECHOED.sub(r"\1\2<ms>", text)
        text = USAGE.sub("<usage>\n", METRICS.sub("<metrics>\n", HELP.sub("<help text>\n", text)))
        text = TIMESTAMP.sub("<ms>", AVERAGE.sub("<rate>", text))
        text = REPLICA.sub(r"\1<n>\t\2<ms>\t<ms>\t", text)
        text = SENT.sub(lambda m: m[1] + "".join(sorted(m.groups()[1:])), BEGAN.sub("\t<ms>\t<ms>\t", text))
        text = FEATURES_EPOCH.sub(r"\1<n>", SCRAM.sub("<salt and keys>", text))
        text = UUID.sub(lambda m: m[0] if m[2] in KEPT_UUIDS else f"{m[1]}<uuid>", text)
        text = OPTION_LIST.sub("<option list>\n", text)
        text = HELP.sub("<help text>\n", text)
        return _without_repeated_logs(re.sub(r"^\tat .*\n|^\t?\.\.\. \d+ more\n", "", text, flags=re.MULTILINE))


def _without_repeated_logs(text: str) -> str:
    """Keep the first of the entries of a client's log that differ only in their numbers."""
    first_at: dict[str, int] = {}

    def keep_first(entry: re.Match[str]) -> str:
        return entry[0] if first_at.setdefault(re.sub(r"\d+", "", entry[0]), entry.start()) == entry.start() else ""

    return CLIENT_LOG.sub(keep_first, text)


def play(steps: Sequence[Step], place: Place, run: Run) -> Iterator[tuple[Step, Printed | None]]:
    """Run each step; yield it with the normalized output of its call (None if it has no call)."""
    for step in steps:
        if step.kind == "file":
            (place.work / step.words).write_bytes(step.stdin)
        elif step.kind == "sh":
            subprocess.run(step.words, shell=True, cwd=place.work, check=True, env=place.environment())
        elif step.kind == "run":
            tool, *args = place.arguments(step.words)
            try:
                result = run(tool, args, step.stdin)
            except subprocess.TimeoutExpired as e:
                yield step, Printed(_decode(place, e.stdout), _decode(place, e.stderr), "timeout")
                continue
            yield step, Printed(_decode(place, result.stdout), _decode(place, result.stderr), result.returncode)
            continue
        yield step, None


def _decode(place: Place, raw: bytes | None) -> str:
    text = (raw or b"").decode(errors="backslashreplace")
    return place.normal(text if not text or text.endswith("\n") else text + "\n")


def message_lines(printed: Printed) -> list[str]:
    """The lines of Kafka's standard error that kcli must print, too: messages without Java's log and stack lines."""
    stderr_lines: list[str] = []
    output = printed.out
    in_log = False
    for line in printed.err.splitlines():
        if in_log or LOG_LINE.match(line):
            in_log = not LOG_TAIL.search(line)
            continue
        while match := EXCEPTION.match(line):  # an exception may wrap another
            line = match[1] or ""
        if (
            line.strip()
            and line not in output
            and not line.startswith((JAVA_NOTICE, "<option list>", "<help text>", "SLF4J:"))
        ):
            stderr_lines.append(line)
            output += line
    return stderr_lines


def complaints(step: Step, got: Printed) -> list[str]:
    """List the differences between kcli's output and the output that the step requires."""
    if step.ours:
        return [] if got == step.ours else ["differs from the kcli part"]
    assert step.kafka, f"nothing is recorded for {step.words}"
    wrong = []
    if got.out != step.kafka.out:
        wrong.append("standard output differs from Kafka's")
    expected, actual = message_lines(step.kafka), got.err.splitlines()
    if actual[: len(expected)] != expected or len(actual) > len(expected) + ADVICE_LINES:
        wrong.append(f"standard error has to begin with {expected}")
    if got.exit != step.kafka.exit:
        wrong.append("the exit code differs from Kafka's")
    return wrong


def rewritten(step: Step, got: Printed | None, complaints: Complaints = complaints) -> Step:
    """Return the step with kcli's current output, or without a kcli part if that output matches Kafka's."""
    if got is None:
        return step
    plain = replace(step, ours=None)
    return plain if not complaints(plain, got) else replace(step, ours=got)
