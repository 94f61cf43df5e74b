"""Generates programs for one partition. A program is a list of steps, such as `produce by=i1 records=a,b- time=-9000`.

Each step is a method of `Player`, which describes its arguments. Any step but the first may be removed from a program.
The generator avoids known differences after which the two logs would no longer be comparable.
"""

from random import Random

from kcli_protocol.records.batch import CODECS
from tests.campaigns.differential.batches import ODDITIES
from tests.campaigns.differential.player import IDEMPOTENT, SEQUENCE_ODDITIES, TRANSACTIONAL

DAY = 24 * 60  # in minutes, the unit of a program's times
PAST = -10 * DAY
FUTURE = 5 * DAY
LAST_STEPS = ("files", "read client=librdkafka", "read client=java")
# A program has at most this many of the steps that wait for the broker: all programs of a run wait together.
MAX_WAITING_STEPS = {"compact": 3, "expire": 1, "delete_records": 1, "recreate": 1, "restart": 1}
WEIGHTS = {
    "produce": 40,
    "end_transaction": 10,
    "init": 4,
    "fetch": 8,
    "list_offsets": 8,
    "epoch_end": 1,
    "producers": 2,
    "config": 3,
    "commit_offset": 2,
    "fetch_offset": 2,
    "compact": 7,
    "expire": 2,
    "delete_records": 2,
    "recreate": 0.5,
    "restart": 2,
}


def generate(seed: int) -> list[str]:
    return _Generator(Random(seed), Random(f"fetch {seed}")).program()


class _Generator:
    def __init__(self, rng: Random, fetch_rng: Random) -> None:
        self._rng = rng
        self._fetch_rng = fetch_rng  # the sizes of fetches do not affect which log a seed produces
        # Compressors differ in their output, so a program has either compression or limits in bytes.
        self._has_byte_limits = rng.random() < 0.3
        self._producers = rng.sample(["plain", *IDEMPOTENT, *TRANSACTIONAL], rng.randint(1, 4))
        self._is_compacted = rng.random() < 0.6
        # Markers have the current time: they roll a segment with past records, but not one with future records.
        self._first_time = self._time = rng.choice([PAST, FUTURE])
        self._record_count = 0
        self._batch_times: list[int] = []
        self._may_use_append_time = False

    def program(self) -> list[str]:
        rng = self._rng
        policy = rng.choice(["compact", "compact", "compact,delete"]) if self._is_compacted else "delete"
        configs = dict(self._config().split("=") for _ in range(rng.randint(0, 2))) | {"cleanup.policy": policy}
        steps = ["create " + " ".join(f"{name}={value}" for name, value in configs.items())]
        remaining = MAX_WAITING_STEPS | ({} if self._is_compacted else {"compact": 0})
        for verb in rng.choices(list(WEIGHTS), list(WEIGHTS.values()), k=rng.randint(10, 50)):
            if verb in remaining:
                remaining[verb] -= 1
            if remaining.get(verb, 0) >= 0 and (step := self._step(verb)):
                steps.append(step)
        return [*steps, *LAST_STEPS]

    def _step(self, verb: str) -> str | None:
        rng = self._rng
        transactional = [name for name in self._producers if name in TRANSACTIONAL]
        offset = rng.randint(0, self._record_count + 1)
        time = rng.randint(self._first_time - 1, self._time + 3)
        match verb:
            case "produce":
                return self._produce()
            case "end_transaction":
                return f"{rng.choice(['commit', 'abort'])} by={rng.choice(transactional)}" if transactional else None
            case "init":
                producer = rng.choice(self._producers)
                return None if producer == "plain" else f"init by={producer}"
            case "fetch":
                return self._fetch(offset)
            case "list_offsets":
                position = rng.choice(["earliest", "latest", "max", time, time])
                return f"list_offsets time={position} isolation={rng.randint(0, 1)}"
            case "epoch_end":
                return f"epoch_end epoch={rng.randint(0, 2)}"
            case "config":
                return f"config {self._config()}"
            case "commit_offset":
                return f"commit_offset offset={offset} by={rng.choice(['plain', *transactional])}"
            case "fetch_offset":
                return f"fetch_offset stable={rng.randint(0, 1)}"
            case "expire":
                by_size = self._has_byte_limits and rng.random() < 0.5
                limit = (
                    f"max_bytes={rng.choice([0, 100, 500, 6000])}" if by_size else f"before={self._retention_cutoff()}"
                )
                return f"expire {limit}"
            case "delete_records":
                return f"delete_records offset={rng.choice([-1, offset, offset, offset])}"
        return verb

    def _fetch(self, offset: int) -> str:
        step = f"fetch offset={offset} isolation={self._rng.randint(0, 1)}"
        max_bytes = self._rng.choice([1, 1 << 20])
        if self._fetch_rng.random() < 0.6:
            return f"{step} max_bytes={max_bytes}"
        # Compression and compaction give batches other sizes, so only a minimum below or above all sizes is comparable.
        has_same_sizes = self._has_byte_limits and not self._is_compacted
        min_bytes = self._fetch_rng.choice([1, 150, 300, 6000] if has_same_sizes else [1, 50, 1 << 20])
        return f"{step} max_bytes={self._fetch_rng.choice([max_bytes, min_bytes])} min_bytes={min_bytes}"

    def _produce(self) -> str:
        rng = self._rng
        producer = rng.choice(self._producers)
        oddity = rng.choice(self._oddities(producer)) if rng.random() < 0.15 else None
        self._time += rng.choice([0, 3, 3, 100, 100])  # a segment spans an hour
        time = self._time if rng.random() < 0.9 else rng.randint(self._first_time, self._time)
        if oddity in SEQUENCE_ODDITIES:
            time = PAST  # too old to roll a segment
        # Apache Kafka gives all records one timestamp if it recompresses a batch that is marked LogAppendTime.
        count = 1 if oddity == "append_time" else rng.choice([1, 1, 2, 3, 5])
        keys = rng.choices("abc_", [10, 10, 10, 0.3 if self._is_compacted else 10], k=count)
        records = [key + rng.choices(["", "-", "+"], [8, 2, 1])[0] for key in keys]
        self._record_count += len(records)
        self._batch_times.append(time)
        step = f"produce by={producer} records={','.join(records)} time={time}"
        if not self._has_byte_limits and rng.random() < 0.6:
            step += f" codec={rng.choice(CODECS[1:])}"
        return f"{step} odd={oddity}" if oddity else step

    def _retention_cutoff(self) -> int:
        """Return a past time with no record in the following hour.

        Retention uses the clock, which runs while a step waits.
        """
        candidates = [PAST - 100, *(min(time + 3, -DAY) for time in self._batch_times)]
        return self._rng.choice(
            [cutoff for cutoff in candidates if not any(-3 < time - cutoff < 60 for time in self._batch_times)]
        )

    def _oddities(self, producer: str) -> list[str]:
        oddities = [*ODDITIES, "twice"]
        if producer in TRANSACTIONAL:
            oddities.remove("two_batches")  # only kcli adds the partition to the transaction before it rejects them
        # Only Apache Kafka rolls a segment for a batch whose sequence it then rejects.
        if producer != "plain" and not self._has_byte_limits and not self._may_use_append_time:
            oddities += SEQUENCE_ODDITIES * 2
        return oddities

    def _config(self) -> str:
        choices = {
            "delete.retention.ms": [0, 0, 86_400_000],
            "message.timestamp.type": ["CreateTime", "CreateTime", "LogAppendTime"],
            "index.interval.bytes": [0, 100, 4096],
        }
        if self._has_byte_limits:
            choices["max.message.bytes"] = [150, 6000]
        else:
            choices["compression.type"] = ["producer", "uncompressed", *CODECS[1:]]
        if self._has_byte_limits and not self._is_compacted:  # kcli merges more of the segments that it compacts
            choices["internal.segment.bytes"] = [200, 1000, 6000]
        name = self._rng.choice(list(choices))
        value = self._rng.choice(choices[name])
        self._may_use_append_time |= value == "LogAppendTime"
        return f"{name}={value}"
