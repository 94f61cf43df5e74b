"""What `python -m tests.conformance` checks: a table of names and functions; a check that returns has passed.

Each check takes a Bench, which starts brokers and creates directories on first use, and returns a few words for the
result table. An AssertionError means a difference from Apache Kafka.
"""

import re
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from functools import cached_property
from pathlib import Path

from tests.conformance.campaign.mixed import Arrangement, Mixed
from tests.conformance.campaign.recording import path_of
from tests.support.apache_kafka import kafka
from tests.support.golden_files import records
from tests.support.golden_files.places import place_for
from tests.support.servers.broker import Broker, kcli
from tests.support.servers.nodes import Node

Done = subprocess.CompletedProcess[bytes]


class Skipped(Exception):
    """A check needs something that this machine does not have; the message says what."""


class Bench:
    def __init__(self, directory: Path, disk: Path | None = None) -> None:
        self.directory, self.disk = directory, disk
        self.stack = ExitStack()
        self._mixed: dict[str, Mixed] = {}

    @cached_property
    def ours(self) -> Node:
        return self.stack.enter_context(Broker(self.directory / "ours"))

    @cached_property
    def theirs(self) -> Node:
        return self.stack.enter_context(kafka.KafkaBroker(self.directory / "theirs"))

    @cached_property
    def pair(self) -> tuple[Node, Node]:
        """A kcli broker and a Kafka broker that allow short sessions, for clients that must behave alike on both."""
        configs = {"group.min.session.timeout.ms": "1000", "num.partitions": "4"}
        directory = Path(tempfile.mkdtemp(dir=self.directory))  # a new one when the last try failed
        ours, theirs = (kind(directory / kind.__name__, configs) for kind in (Broker, kafka.KafkaBroker))
        return self.stack.enter_context(ours), self.stack.enter_context(theirs)

    def mixed(self, arrangement: Arrangement) -> Mixed:
        """Return the mixed cluster for an arrangement, which all steps of that arrangement share."""
        if arrangement.name not in self._mixed:
            directory = self.directory / f"mixed-{len(self._mixed)}"
            self._mixed[arrangement.name] = cluster = Mixed(directory, arrangement)
            self.stack.push(cluster.stack)
        return self._mixed[arrangement.name]

    def moved(self, kind: type[Node], name: str, data: Path) -> Node:
        """Start a node of `kind` on a copy of the data directory `data`."""
        node = kind(self.directory / name)
        shutil.copytree(data, node.data)
        node.start()
        self.stack.callback(node.stop)
        return node


def run_tool(tool: str, *args: str, node: Node, stdin: bytes = b"") -> str:
    """Run Kafka's tool against `node`; it must succeed. Returns its standard output."""
    result = kafka.tool(tool, "--bootstrap-server", node.bootstrap, *args, stdin=stdin)
    assert result.returncode == 0, f"kafka-{tool} {' '.join(args)}: exit {result.returncode}\n{_tail(result)}"
    return result.stdout.decode()


def same_as_recorded(name: str) -> Callable[[Bench], str]:
    """Return a check that Kafka's tool prints its recorded output against our broker, for each call of a recording."""

    def check(bench: Bench) -> str:
        return _replay(
            name, Broker, lambda work: lambda tool, args, stdin: kafka.tool(tool, *args, stdin=stdin, cwd=work), True
        )

    return check


def kcli_as_recorded(name: str) -> Callable[[Bench], str]:
    """Return a check that kcli prints, against Kafka's broker, what Kafka's tool was recorded to print there."""

    def check(bench: Bench) -> str:
        return _replay(
            name,
            kafka.KafkaBroker,
            lambda work: lambda tool, args, stdin: kcli(tool, *args, stdin=stdin, cwd=work),
            False,
        )

    return check


def _replay(name: str, kind: type[Node], runner: Callable[[Path], records.Run], javas: bool) -> str:
    text = path_of(name).read_text()
    steps = records.parse(text)
    wrong: list[str] = []
    with place_for(text, kind) as place:
        for step, got in records.play(steps, place, runner(place.work)):
            if got and step.kafka and (problems := _compare(step, got) if javas else records.complaints(step, got)):
                wrong.append(f"{step.words}: {'; '.join(problems)}\n{got.out}{got.err}(exit {got.exit})")
    assert not wrong, f"{len(wrong)} of {len(steps)} calls differ\n" + "\n".join(wrong)
    return f"{len(steps)} calls"


def _with_sorted_offsets(out: str) -> str:
    """Sort acknowledged offsets: Kafka's share consumer prints them from a `Set.copyOf`, whose order varies."""
    offsets = r'("offsets_acknowledged".*?"offsets":\[)([\d,]+)'
    return re.sub(offsets, lambda match: match[1] + ",".join(sorted(match[2].split(","), key=int)), out)


def _messages_with_sorted_options(printed: records.Printed) -> list[str]:
    """Sort the options of a rejected combination: Kafka's tools print them from a `Set.of`, whose order varies."""
    options = r'(?<=^Option combination "\[).*?(?=\]")'
    return [
        re.sub(options, lambda match: ", ".join(sorted(match[0].split(", "))), line)
        for line in records.message_lines(printed)
    ]


def _compare(step: records.Step, got: records.Printed) -> list[str]:
    assert step.kafka
    pairs = {
        "standard output": (_with_sorted_offsets(step.kafka.out), _with_sorted_offsets(got.out)),
        "messages": (_messages_with_sorted_options(step.kafka), _messages_with_sorted_options(got)),
        "exit code": (step.kafka.exit, got.exit),
    }
    return [f"{what} was {was!r}" for what, (was, now) in pairs.items() if was != now]


def perf_test(bench: Bench) -> str:
    run_tool("topics", "--create", "--topic", "perf", "--partitions", "2", node=bench.ours)
    result = kafka.tool(
        "producer-perf-test",
        *("--topic", "perf", "--num-records", "50000", "--record-size", "200", "--throughput", "-1"),
        *("--bootstrap-server", bench.ours.bootstrap),
    )
    out = result.stdout.decode()
    assert result.returncode == 0, _tail(result)
    assert "50000 records sent" in out, out
    ends = run_tool("get-offsets", "--topic", "perf", node=bench.ours).split()
    assert sum(int(line.rpartition(":")[2]) for line in ends) == 50_000, ends
    return out.strip().splitlines()[-1].split(",")[1].strip()


def configs(bench: Bench) -> str:
    node = bench.ours
    run_tool("topics", "--create", "--topic", "conf", node=node)
    entity = ("--entity-type", "topics", "--entity-name", "conf")
    out = run_tool("configs", "--alter", "--add-config", "retention.ms=1000,cleanup.policy=compact", *entity, node=node)
    assert out == "Completed updating config for topic conf.\n", out
    out = run_tool("configs", "--describe", *entity, node=node)
    assert "  retention.ms=1000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=1000}\n" in out, out
    run_tool("configs", "--alter", "--delete-config", "retention.ms", *entity, node=node)
    assert "retention.ms" not in run_tool("configs", "--describe", *entity, node=node)
    everything = run_tool("configs", "--describe", "--all", *entity, node=node)
    ours, theirs = _names(everything), _names(describe_on_kafka(bench))
    assert ours == theirs, f"missing {sorted(theirs - ours)}, more {sorted(ours - theirs)}"
    broker = run_tool("configs", "--describe", "--all", "--entity-type", "brokers", "--entity-name", "0", node=node)
    return f"{len(ours)} topic settings, {len(_names(broker))} of the broker"


def describe_on_kafka(bench: Bench) -> str:
    """Return the output of `kafka-configs --describe --all` for a topic on Apache Kafka."""
    run_tool("topics", "--create", "--if-not-exists", "--topic", "conf", node=bench.theirs)
    entity = ("--entity-type", "topics", "--entity-name", "conf")
    return run_tool("configs", "--describe", "--all", *entity, node=bench.theirs)


def _names(output: str) -> set[str]:
    return {line.strip().partition("=")[0] for line in output.splitlines() if line.startswith("  ")}


def other_tools(bench: Bench) -> str:
    node = bench.ours
    run_tool("topics", "--create", "--topic", "other", node=node)
    run_tool("console-producer", "--topic", "other", node=node, stdin=b"a\nb\nc\n")
    document = bench.directory / "delete.json"
    document.write_text('{"partitions": [{"topic": "other", "partition": 0, "offset": 2}], "version": 1}')
    deleted = run_tool("delete-records", "--offset-json-file", str(document), node=node)
    assert "partition: other-0\tlow_watermark: 2" in deleted, deleted
    assert run_tool("get-offsets", "--topic", "other", "--time", "earliest", node=node) == "other:0:2\n"
    directories = run_tool("log-dirs", "--describe", "--topic-list", "other", node=node)
    assert '"partition":"other-0"' in directories, directories
    status = kafka.tool("metadata-quorum", "--bootstrap-server", node.bootstrap, "describe", "--status")
    assert b"LeaderId:               0" in status.stdout, _tail(status)
    result = kafka.tool("cluster", "cluster-id", "--bootstrap-server", node.bootstrap)
    assert result.returncode == 0, _tail(result)
    return "delete-records, get-offsets, log-dirs, metadata-quorum, cluster"


def dump_log(bench: Bench) -> str:
    """Check that Kafka's dump tool reads every file that our broker wrote, and finds nothing wrong."""
    node = Broker(bench.directory / "dumped", {"log.segment.bytes": "1048576", "log.index.interval.bytes": "1024"})
    with node:
        for number in range(3):
            run_tool(
                "console-producer",
                *("--topic", "dumped", "--compression-codec", ("none", "zstd", "lz4")[number]),
                node=node,
                stdin=b"".join(b"%06d %s\n" % (line, b"x" * 200) for line in range(4000)),
            )
    counts: dict[str, int] = {}
    for path in sorted((node.data / "dumped-0").iterdir()):
        if path.suffix in (".log", ".index", ".timeindex", ".snapshot", ".txnindex"):
            out = _dumped(path, "--deep-iteration" if path.suffix == ".log" else "--index-sanity-check")
            counts[path.suffix] = counts.get(path.suffix, 0) + out.count("\n|" if path.suffix == ".log" else "\n")
    assert counts[".log"] == 12_000, counts
    metadata = node.data / "__cluster_metadata-0"
    for path in [*metadata.glob("*.log"), *metadata.glob("*.checkpoint")]:
        assert path.stat().st_size == 0 or _dumped(path, "--cluster-metadata-decoder").count("payload") >= 1
    return ", ".join(f"{count} in {suffix}" for suffix, count in counts.items())


def _dumped(path: Path, *options: str) -> str:
    result = kafka.tool("dump-log", "--files", str(path), *options)
    out, err = result.stdout.decode(), result.stderr.decode()
    assert result.returncode == 0, f"{path}: {_tail(result)}"
    assert not err.strip(), f"{path}: {err}"
    for bad in ("isvalid: false", "invalid bytes", "Mismatches", "mismatch", "Found timestamp", "corrupt"):
        assert bad not in out, f"{path}: {bad}\n{out[-1500:]}"
    return out


def unpacked(bench: Bench) -> Path:
    """Return the data directory given by --disk, extracting it first if it is an archive."""
    assert bench.disk
    if bench.disk.is_dir():
        return bench.disk
    target = bench.directory / "disk"
    extract(bench.disk, target)
    return next(path.parent for path in sorted(target.rglob("meta.properties")))


def extract(archive: Path, directory: Path) -> None:
    """Extract an archive. tarfile's default filter keeps the files inside the directory."""
    with tarfile.open(archive) as files:
        files.extractall(directory)


def _tail(done: Done) -> str:
    return (done.stdout + done.stderr).decode(errors="replace")[-2000:]
