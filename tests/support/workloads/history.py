"""Checks whether a cluster kept its promises, from the events that clients recorded.

An event is one JSON object. Clients write `invoke` before a request. Afterwards they write `ok` only if the server
acknowledged it, `fail` only if it certainly had no effect, and `info` if the outcome is unknown (a timeout, a lost
connection). Each value is sent only once, so it identifies its send. Operations:

    send        value, and with `ok` its offset, or NO_OFFSET   (client, partition)
    poll        with `ok` records: (offset, value) in the order of arrival; `start`: the requested offset
    end         with `ok` offset: the partition's end offset, exclusive, from ListOffsets
    power-cut   `info` by the world: what was acknowledged before may be gone, except in `durable` partitions

The same checker is used for simulations and for real processes. The history is compared with a complete poll from the
log start by the client FINAL, after all activity has stopped.

Anomalies, in Jepsen's terms: lost-write (acknowledged, and a later record was read, but not this one), unseen
(acknowledged, and nothing at or after its offset was read), duplicate, inconsistent-offsets (one offset with two
values, or an acknowledged offset that has another value), aborted-read (a failed send was read), unwritten-read (no
client sent the value), nonmonotonic-send (one client's sends to one partition, out of order), nonmonotonic-poll,
poll-skip, end-offset-regression, and hole (a power cut lost a record and kept a later one).
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from typing import Literal

FINAL = "final"
# When a later batch succeeds, librdkafka's idempotent producer acknowledges the earlier ones too, without an offset.
NO_OFFSET = -1001
FOUND_AT = r"\(at (\d+\.\d+) s\)"  # matches the time in an anomaly's message
Partition = str
PolledRecord = tuple[int, str]


@dataclass(frozen=True, slots=True)
class Event:
    kind: Literal["invoke", "ok", "fail", "info"]
    operation: Literal["send", "poll", "end", "power-cut"]
    time_ns: int
    client: str = ""
    partition: Partition = ""
    value: str = ""
    offset: int = -1
    records: tuple[PolledRecord, ...] = ()
    start: int = -1

    def json(self) -> str:
        return json.dumps(asdict(self))

    @staticmethod
    def parse(line: str) -> Event:
        fields = json.loads(line)
        return Event(**fields | {"records": tuple((offset, value) for offset, value in fields["records"])})


@dataclass(frozen=True, slots=True, order=True)
class Anomaly:
    """A violation found in a history. `time_ns` is the time of the event that shows it, or of the broken promise."""

    name: str
    partition: Partition
    what: str
    time_ns: int = field(default=-1, compare=False)

    def __str__(self) -> str:
        when = f" (at {self.time_ns / 1e9:.6f} s)" if self.time_ns >= 0 else ""
        return f"{self.name} in {self.partition}: {self.what}{when}"


@dataclass
class _Seen:
    """What is known of one partition between two power cuts (an era), and of its final state."""

    at: dict[int, str] = field(default_factory=dict)  # offset -> value, as acknowledged or read
    acknowledged: dict[int, str] = field(default_factory=dict)
    times: dict[int, int] = field(default_factory=dict)  # offset -> when it was first seen


def check(events: Sequence[Event], durable: frozenset[Partition] = frozenset()) -> list[Anomaly]:
    """Return every anomaly in a history. `durable` lists the partitions that sync before they acknowledge."""
    events = sorted(events, key=lambda event: event.time_ns)
    anomalies: set[Anomaly] = set()
    partitions = sorted({event.partition for event in events if event.partition})
    for partition in partitions:
        own = [event for event in events if event.partition == partition or event.operation == "power-cut"]
        anomalies.update(_check_sends_without_offset(partition, own, survives=partition in durable))
        own = [event for event in own if event.offset != NO_OFFSET]
        anomalies.update(_check_offsets(partition, own, survives=partition in durable))
        anomalies.update(_check_values(partition, own))
        anomalies.update(_check_order(partition, own))
        anomalies.update(_check_ends(partition, own, survives=partition in durable))
    return sorted(anomalies)


def short(value: str) -> str:
    """Return a value's repr without its padding of dots."""
    return repr(value.rstrip("."))


def acknowledged(events: Iterable[Event]) -> int:
    return sum(event.operation == "send" and event.kind == "ok" for event in events)


def _eras(events: list[Event]) -> list[_Seen]:
    """Return the acknowledged records of each era between power cuts. A poll belongs to the era in which it ended."""
    eras = [_Seen()]
    for event in events:
        if event.operation == "power-cut":
            eras.append(_Seen())
        elif event.kind == "ok" and event.operation == "send":
            eras[-1].acknowledged[event.offset] = event.value
    return eras


def _check_sends_without_offset(partition: Partition, events: list[Event], *, survives: bool) -> Iterator[Anomaly]:
    final, start = _final(events)
    if start != 0:  # without an offset, a lost record cannot be told from a deleted one
        return
    final_values = set(final.values())
    for event in reversed(events):
        if event.operation == "power-cut" and not survives:
            return
        if event.offset == NO_OFFSET and event.value not in final_values:
            yield Anomaly("lost-write", partition, f"{short(event.value)}, acknowledged", event.time_ns)


def _check_offsets(partition: Partition, events: list[Event], *, survives: bool) -> Iterator[Anomaly]:
    eras = _eras(events)
    era = 0
    for event in events:
        if event.operation == "power-cut":
            era += 1
        records = ((event.offset, event.value),) if event.operation == "send" else event.records
        for offset, value in records if event.kind == "ok" else ():
            before = eras[era].at.setdefault(offset, value)
            eras[era].times.setdefault(offset, event.time_ns)
            if before != value:
                what = f"offset {offset} is {short(before)} and {short(value)}"
                yield Anomaly("inconsistent-offsets", partition, what, event.time_ns)
    final, start = _final(events)
    if start is None:
        return
    for number, seen in enumerate(eras):
        last = number == len(eras) - 1
        yield from _check_kept(partition, seen, final, start, must=last or survives)


def _check_kept(
    partition: Partition, seen: _Seen, final: dict[int, str], start: int, *, must: bool
) -> Iterator[Anomaly]:
    """Compare an era's records with the final log: with `must` all have to be there, otherwise only a prefix."""
    end = max(final, default=-1) + 1
    lost_from: int | None = None
    for offset, value in sorted({**seen.at, **seen.acknowledged}.items()):
        if offset < start:
            continue
        is_intact, time_ns = final.get(offset) == value, seen.times.get(offset, -1)
        if is_intact and lost_from is not None:
            yield Anomaly("hole", partition, f"offset {offset} {short(value)} outlived offset {lost_from}", time_ns)
        if is_intact or not must:
            lost_from = lost_from if is_intact or lost_from is not None else offset
            continue
        if offset in final:
            what = f"offset {offset} is {short(value)} and {short(final[offset])}"
            yield Anomaly("inconsistent-offsets", partition, what, time_ns)
        if value not in final.values():
            name = "lost-write" if end > offset else "unseen"
            yield Anomaly(name, partition, f"{short(value)}, acknowledged or read at offset {offset}", time_ns)


def _final(events: Iterable[Event]) -> tuple[dict[int, str], int | None]:
    """Return the final records of the partition and its log start offset; (empty, None) if no client read it."""
    polls = [event for event in events if event.client == FINAL and event.operation == "poll" and event.kind == "ok"]
    records = {offset: value for poll in polls for offset, value in poll.records}
    return records, polls[0].start if polls else None


def _check_values(partition: Partition, events: list[Event]) -> Iterator[Anomaly]:
    sent = {event.value for event in events if event.operation == "send" and event.kind == "invoke"}
    failed = {event.value for event in events if event.operation == "send" and event.kind == "fail"}
    era = 0
    places: dict[tuple[int, str], set[int]] = defaultdict(set)
    for event in events:
        era += event.operation == "power-cut"
        if event.operation == "poll" and event.kind == "ok":
            for offset, value in event.records:
                places[era, value].add(offset)
    for value in sorted({value for _, value in places}):
        if value not in sent:
            yield Anomaly("unwritten-read", partition, f"{short(value)} was read, and nobody sent it")
        if value in failed:
            yield Anomaly("aborted-read", partition, f"{short(value)} was read, and its send had failed")
    for (_, value), offsets in sorted(places.items()):
        if len(offsets) > 1:
            yield Anomaly("duplicate", partition, f"{short(value)} is at offsets {sorted(offsets)}")


def _check_order(partition: Partition, events: list[Event]) -> Iterator[Anomaly]:
    """Check that each client's sends get offsets in invocation order, and its polls are contiguous unless it seeks."""
    sent: dict[str, int] = {}
    highest: dict[str, tuple[int, int, str]] = {}
    acknowledged = {
        record[0] for event in events if event.kind == "ok" for record in (*event.records, (event.offset, ""))
    }
    expected: dict[str, int] = {}
    for number, event in enumerate(events):
        if event.operation == "power-cut":
            highest.clear()
            expected.clear()
        elif event.operation == "send" and event.kind == "invoke":
            sent[event.value] = number
        elif event.operation == "send" and event.kind == "ok":
            order, offset, value = highest.get(event.client, (-1, -1, ""))
            if (sent.get(event.value, number) > order) != (event.offset > offset):
                pair = f"{short(value)} at {offset} and {short(event.value)} at {event.offset}"
                yield Anomaly("nonmonotonic-send", partition, f"{event.client} sent {pair}", event.time_ns)
            if event.offset > offset:
                highest[event.client] = (sent.get(event.value, number), event.offset, event.value)
        elif event.operation == "poll" and event.kind == "ok":
            yield from _check_poll(event, expected, acknowledged)


def _check_poll(event: Event, expected: dict[str, int], known: set[int]) -> Iterator[Anomaly]:
    at = event.start if event.start >= 0 else expected.get(event.client, -1)
    for offset, _ in event.records:
        if at >= 0 and offset < at:
            what = f"{event.client} was at {at} and got {offset}"
            yield Anomaly("nonmonotonic-poll", event.partition, what, event.time_ns)
        elif at >= 0 and (skipped := [missed for missed in range(at, offset) if missed in known]):
            what = f"{event.client} was at {at} and got {offset}, past {skipped[:5]}"
            yield Anomaly("poll-skip", event.partition, what, event.time_ns)
        at = offset + 1
    expected[event.client] = at


def _check_ends(partition: Partition, events: list[Event], *, survives: bool) -> Iterator[Anomaly]:
    """Check that an end offset is never below what the same client knew before it sent the request.

    What other clients know does not count: a leader that does not know yet that it was deposed may return a stale end
    offset. A client that tracks leader epochs never goes back to such a leader, so its own end offsets only grow.
    """
    floors: dict[str, int] = defaultdict(int)
    sent: dict[str, int] = {}
    for event in events:
        if event.operation == "power-cut":
            if not survives:
                floors.clear()
            sent.clear()
        elif event.operation == "end" and event.kind == "invoke":
            sent[event.client] = floors[event.client]
        elif event.kind == "ok":
            if event.operation == "end" and event.offset < sent.get(event.client, 0):
                what = f"{event.client} was told {event.offset}, after {sent[event.client]} was known to it"
                yield Anomaly("end-offset-regression", partition, what, event.time_ns)
            end = event.offset if event.operation == "end" else event.offset + 1
            floors[event.client] = max([floors[event.client], end, *(offset + 1 for offset, _ in event.records)])
